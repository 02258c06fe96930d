package sshfront

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/member"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
	"moniker/sshfront/fake"
	"moniker/sshfront/session"
	"moniker/test/memarchive"
)

// world is a cluster whose nodes n1 and n2 share one replica of a real state, and implement
// session.Cluster. The replica applies every command at once, unless it has fallen behind.
type world struct {
	t     testing.TB
	n1    *worldNode
	n2    *worldNode
	mu    sync.RWMutex
	st    *fsm.State
	index id.Index
	now   id.Time
	next  map[id.Incarnation]uint64
	held  []func() // proposals while the world is paused
	pause bool
	feed  fake.Feed
	seats []*worldSeat

	loseAnswer atomic.Bool // the next command of a seat is committed, and its result is unknown

	archive      memarchive.Archive // of the replica
	beforeSelect func()             // runs before a node reads a page of the archive; may be nil

	leader  *fsm.State // has applied all entries; nil unless the replica can fall behind
	behind  bool
	missed  []worldEntry                   // what the replica has not applied
	observe func(*fsm.State, []turn.Event) // gets each state that the nodes show, under mu; may be nil
}

// worldEntry is an entry of the log, with one command.
type worldEntry struct {
	index   id.Index
	data    []byte
	command fsm.Command
	seat    *worldSeat       // that proposed it; may be nil
	done    func(fsm.Answer) // called when the replica has applied it; may be nil
	outcome fsm.Outcome      // on the replica
}

// recovery is how a replica gets the entries that it has missed.
type recovery byte

const (
	byEntries  recovery = iota // all their events are in the feed
	byHalf                     // the first half of the events has fallen off the feed's ring
	bySnapshot                 // no event is in the feed
)

type worldNode struct {
	w    *world
	id   id.Node
	inc  id.Incarnation
	last uint64
}

func newWorld(t testing.TB) *world { return foundWorld(t, nil, fsm.Newest) }

// newLaggingWorld returns a world whose replica can fall behind.
func newLaggingWorld(t testing.TB) *world { return foundWorld(t, fsm.New(), fsm.Newest) }

func foundWorld(t testing.TB, leader *fsm.State, level uint64) *world {
	w := &world{t: t, st: fsm.New(), leader: leader, next: map[id.Incarnation]uint64{}}
	w.archive.PageWork = 50
	w.n1 = &worldNode{w: w, id: "SHA256:n1", inc: 0xa100000000000001}
	w.n2 = &worldNode{w: w, id: "SHA256:n2", inc: 0xb200000000000002}
	w.ok(0, fsm.Found{Cluster: "c", Node: w.n1.id, Name: "n1", Peer: "a:1", SSH: "127.0.0.1:2201"})
	w.ok(0, fsm.Register{Node: w.n1.id, Incarnation: w.n1.inc, SSH: "127.0.0.1:2201", Version: fsm.Newest})
	w.ok(w.n1.inc, fsm.MakeToken{ID: "t", Role: member.Voter, TTL: id.Hour})
	w.ok(w.n1.inc, fsm.AddMember{Token: "t", Node: w.n2.id, Name: "n2", Peer: "b:1", SSH: "127.0.0.1:2202"})
	w.ok(0, fsm.Register{Node: w.n2.id, Incarnation: w.n2.inc, SSH: "127.0.0.1:2202", Version: fsm.Newest})
	w.ok(0, fsm.RaiseLevel{Level: level})
	w.set(setting.RateBurst, 10_000) // the tests type faster than people
	w.set(setting.RateLines, 600_000)
	return w
}

// Select implements the archive of the nodes.
func (w *world) Select(ctx context.Context, q archival.Query) (archival.Page, error) {
	if w.beforeSelect != nil {
		w.beforeSelect()
	}
	return w.archive.Select(ctx, q)
}

// wall returns the wall clock of the world.
func (w *world) wall() time.Time {
	w.mu.RLock()
	defer w.mu.RUnlock()
	return w.wallLocked()
}

func (w *world) wallLocked() time.Time { return born.Add(time.Duration(w.now) * time.Microsecond) }

func (w *world) ok(from id.Incarnation, c fsm.Command) fsm.Answer {
	w.t.Helper()
	a := w.apply(from, c)
	if a.Code != fsm.OK {
		w.t.Fatalf("%T was refused with %d", c, a.Code)
	}
	return a
}

// apply commits a command and returns the leader's answer.
func (w *world) apply(from id.Incarnation, c fsm.Command) fsm.Answer {
	return w.commit(from, worldEntry{command: c})
}

// commit appends an entry to the log and returns the leader's answer.
func (w *world) commit(from id.Incarnation, e worldEntry) (a fsm.Answer) {
	w.mu.Lock()
	p := fsm.Proposal{From: from, Command: e.command}
	switch e.command.Kind() {
	case fsm.KindFound, fsm.KindRegister, fsm.KindRenew, fsm.KindTick, fsm.KindExit, fsm.KindRaiseLevel:
	default:
		w.next[from]++
		p.Number = w.next[from]
	}
	w.index++
	stamp := fsm.Stamp{Term: 1, Now: w.now, Wall: id.Wall(w.wallLocked().UnixMicro())}
	e.index, e.data = w.index, fsm.EncodeEntry(nil, stamp, 1, p.Encode(nil))
	w.missed = append(w.missed, e)
	if w.leader != nil {
		a = e.applyTo(w.leader).Answers[0]
	}
	if w.behind {
		w.mu.Unlock()
		return a
	}
	applied, seats := w.applyMissedLocked(byEntries), slices.Clone(w.seats)
	w.mu.Unlock()
	w.announce(applied, seats)
	return applied[0].outcome.Answers[0]
}

func (e worldEntry) applyTo(st *fsm.State) fsm.Outcome {
	out, err := st.Apply(e.index, 1, e.data)
	if err != nil {
		panic(err)
	}
	return out
}

// fallBehind stops the replica of a lagging world until catchUp. The leader continues to commit.
func (w *world) fallBehind() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.behind = true
}

// catchUp applies all missed entries under one lock, as a node does with a batch.
func (w *world) catchUp(how recovery) {
	w.mu.Lock()
	w.behind = false
	applied, seats := w.applyMissedLocked(how), slices.Clone(w.seats)
	w.mu.Unlock()
	w.announce(applied, seats)
}

func (w *world) applyMissedLocked(how recovery) (applied []worldEntry) {
	applied, w.missed = w.missed, nil
	var events []turn.Event
	for i, e := range applied {
		applied[i].outcome = e.applyTo(w.st)
		w.archive.Apply(e.index, applied[i].outcome.Archive)
		events = append(events, applied[i].outcome.Events...)
		if how == bySnapshot {
			applied[i].outcome.Answers[0].Refusal = nil // a snapshot does not keep it
		}
	}
	switch how {
	case byEntries:
		w.feed.Publish(events)
	case byHalf:
		w.feed.Skip(uint64(len(events) / 2))
		w.feed.Publish(events[len(events)/2:])
	case bySnapshot:
		w.feed.Skip(uint64(len(events) + 1))
	}
	if w.observe != nil {
		w.observe(w.st, events)
	}
	return applied
}

// announce passes what the replica has applied to seats, to readers of the feed and to proposers.
func (w *world) announce(applied []worldEntry, seats []*worldSeat) {
	for _, entry := range applied {
		for _, e := range entry.outcome.Events {
			if e.Kind == turn.Detached || e.Kind == turn.Renamed {
				for _, s := range seats {
					s.follow(e)
				}
			}
		}
		for _, s := range seats {
			if slices.Contains(entry.outcome.Overtaken, s.Holds().Session) {
				s.wake()
			}
		}
		w.feed.Wake()
		if entry.done != nil {
			entry.done(entry.outcome.Answers[0])
		}
	}
	if len(applied) == 0 {
		w.feed.Wake()
	}
}

// pass advances cluster time, while both nodes stay alive.
func (w *world) pass(d id.Duration) {
	w.mu.Lock()
	w.now = w.now.Add(d)
	w.mu.Unlock()
	w.apply(0, fsm.Renew{Incarnation: w.n1.inc, Counter: uint64(w.now)})
	w.apply(0, fsm.Renew{Incarnation: w.n2.inc, Counter: uint64(w.now)})
	w.apply(0, fsm.Tick{})
}

// hold stops commits. release commits what was proposed meanwhile, in order, and ends the
// hold.
func (w *world) hold() {
	w.mu.Lock()
	w.pause = true
	w.mu.Unlock()
}

func (w *world) release() {
	for {
		w.mu.Lock()
		held := w.held
		w.held = nil
		if len(held) == 0 {
			w.pause = false
			w.mu.Unlock()
			return
		}
		w.mu.Unlock()
		for _, f := range held {
			f()
		}
	}
}

// waiting returns how many proposals are held.
func (w *world) waiting() int {
	w.mu.RLock()
	defer w.mu.RUnlock()
	return len(w.held)
}

func (w *world) propose(f func()) {
	w.mu.Lock()
	if w.pause {
		w.held = append(w.held, f)
		w.mu.Unlock()
		return
	}
	w.mu.Unlock()
	f()
}

func (w *world) set(name setting.Name, value int64) {
	w.t.Helper()
	w.ok(w.n1.inc, fsm.SetSetting{Name: name, Value: value})
}

// state returns a name's present state.
func (w *world) state(key string) (s lease.Status) {
	w.n1.View(func(st *fsm.State) { s = st.Lease().Name(key) })
	return s
}

func (n *worldNode) Feed() session.Feed { return &n.w.feed }

func (n *worldNode) View(f func(*fsm.State)) {
	n.w.mu.RLock()
	defer n.w.mu.RUnlock()
	f(n.w.st)
}

func (n *worldNode) Propose(ctx context.Context, c fsm.Command) (fsm.Answer, error) {
	answer := make(chan fsm.Answer, 1)
	n.w.propose(func() { n.w.commit(n.inc, worldEntry{command: c, done: func(a fsm.Answer) { answer <- a }}) })
	select {
	case a := <-answer:
		return a, nil
	case <-ctx.Done():
		return fsm.Answer{}, session.ErrUnknown
	}
}

func (n *worldNode) Open(who id.Identity, key id.Fingerprint, wake func()) session.Seat {
	n.w.mu.Lock()
	defer n.w.mu.Unlock()
	n.last++
	s := &worldSeat{node: n, who: who, key: key, wake: wake, reads: map[string]id.Event{},
		holding: session.Holding{Session: id.Session{Incarnation: n.inc, Number: n.last}}}
	n.w.seats = append(n.w.seats, s)
	return s
}

type worldSeat struct {
	node *worldNode
	who  id.Identity
	key  id.Fingerprint
	wake func()

	mu       sync.Mutex
	holding  session.Holding
	from     string
	proposed bool
	left     bool
	purpose  fsm.Purpose
	reads    map[string]id.Event
}

func (s *worldSeat) From(address string) { s.from = address }

func (s *worldSeat) ForCommand() { s.purpose = fsm.ForCommand }

func (s *worldSeat) ForBot() { s.purpose = fsm.ForBot }

func (s *worldSeat) ForPipe() { s.purpose = fsm.ForPipe }

func (s *worldSeat) Holds() session.Holding {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.holding
}

func (s *worldSeat) Take(ctx context.Context, n lease.Nick) (fsm.Answer, error) {
	s.mu.Lock()
	h := s.holding
	s.proposed = true
	s.mu.Unlock()
	answer := make(chan fsm.Answer, 1)
	s.node.w.propose(func() {
		var c fsm.Command = fsm.Claim{Session: h.Session, Nick: n}
		if !h.Attached {
			c = fsm.Attach{Session: h.Session, Identity: s.who, Nick: n, By: s.key, Address: s.from, For: s.purpose}
		}
		s.commit(c, func(a fsm.Answer) {
			s.mu.Lock()
			if a.Code == fsm.OK && !s.left {
				s.holding.Attached, s.holding.Nick, s.holding.Token, s.holding.Refused = true, n, a.Token, nil
			}
			s.mu.Unlock()
			answer <- a
			s.wake() // the caller may have stopped waiting
		})
	})
	select {
	case a := <-answer:
		if !s.node.w.loseAnswer.Swap(false) {
			return a, nil
		}
	case <-ctx.Done():
	}
	return fsm.Answer{}, session.ErrUnknown
}

func (s *worldSeat) Do(build func(id.Session, id.Token) fsm.Command, done func(fsm.Answer, error)) {
	h := s.Holds()
	if !h.Attached {
		done(fsm.Answer{}, session.ErrUnsent)
		return
	}
	c := build(h.Session, h.Token)
	if s.node.w.loseAnswer.Swap(false) {
		s.commit(c, func(fsm.Answer) { done(fsm.Answer{}, session.ErrUnknown) })
		return
	}
	s.node.w.propose(func() { s.commit(c, func(a fsm.Answer) { done(a, nil) }) })
}

func (s *worldSeat) Leave(ctx context.Context, how fsm.Parting) (fsm.Answer, error) {
	s.mu.Lock()
	h, proposed := s.holding, s.proposed
	s.holding.Attached, s.left = false, true
	var reads []fsm.Position
	for place, at := range s.reads {
		reads = append(reads, fsm.Position{Session: h.Session.Number, Place: place, At: at})
	}
	s.mu.Unlock()
	if !proposed {
		return fsm.Answer{Code: fsm.NoSession}, nil
	}
	var level uint64
	s.node.View(func(st *fsm.State) { level = st.Level() })
	c := how.Leave(h.Session, reads, level)
	answer := make(chan fsm.Answer, 1)
	s.node.w.propose(func() { s.commit(c, func(a fsm.Answer) { answer <- a }) })
	select {
	case a := <-answer:
		return a, nil
	case <-ctx.Done():
		return fsm.Answer{}, session.ErrUnknown
	}
}

func (s *worldSeat) Read(place string, at id.Event) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if at.After(s.reads[place]) {
		s.reads[place] = at
	}
}

// commit commits a command of the seat. done gets the answer when the replica has applied it.
func (s *worldSeat) commit(c fsm.Command, done func(fsm.Answer)) {
	s.node.w.commit(s.node.inc, worldEntry{command: c, seat: s, done: done})
}

// follow updates the seat if an event has ended or renamed its session, as package cluster does.
func (s *worldSeat) follow(e turn.Event) {
	if s.Holds().Session != e.Session {
		return
	}
	switch e.Why {
	case turn.GaveWay, turn.ByOperator, turn.KeyMoved, turn.KeyGone, turn.Barred, turn.Erased:
		if e.Kind == turn.Detached {
			s.lose(&fsm.Answer{Code: fsm.NoSession})
		}
	case turn.Moved:
		if e.Kind == turn.Renamed {
			name := s.node.w.state(e.Key)
			s.mu.Lock()
			if name.Token == e.Token { // else a later entry of the batch has changed it again
				s.holding.Nick, s.holding.Token = name.Nick, e.Token
			}
			s.mu.Unlock()
			s.wake()
		}
	}
}

// lose detaches the seat, as if its node had lost its incarnation.
func (s *worldSeat) lose(refused *fsm.Answer) {
	s.mu.Lock()
	s.holding.Attached, s.holding.Refused = false, refused
	s.mu.Unlock()
	s.wake()
}
