package fakecluster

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
	"moniker/test/memlog"
)

// World is a cluster whose nodes n1 and n2 share one replica of a real state, and implement
// host.Cluster. The replica applies every command at once, unless it has fallen behind.
type World struct {
	t      testing.TB
	N1     *Node
	N2     *Node
	Mu     sync.RWMutex // guards the log and the list of seats
	Log    *memlog.Log  // with the state and the archive of the replica
	held   []func()     // proposals while the world is paused
	pause  bool
	Events fake.Feed
	seats  []*Seat

	clock sync.Mutex // Log.Now changes under this lock and Mu, so either is enough to read it

	// SeatsFollowState makes each seat compare itself with the state after each batch, so that it also
	// notices that its node has lost its lease. Otherwise the test decides when, with Seat.Lose.
	SeatsFollowState bool

	LoseAnswer atomic.Bool // the next command of a seat is committed, and its result is unknown

	DeclinePosts atomic.Pointer[error] // the error with which seats decline messages; nil if they do not

	BeforeSelect func()          // runs before a node reads a page of the archive; may be nil
	Lost         archival.Ranges // of which an operator has accepted the loss

	Leader  *fsm.State // has applied all entries; nil unless the replica can fall behind
	Behind  bool
	missed  []worldEntry                   // what the replica has not applied
	Observe func(*fsm.State, []turn.Event) // gets each state that the nodes show, under Mu; may be nil
}

// worldEntry is an entry of the log, with one command.
type worldEntry struct {
	memlog.Entry
	command fsm.Command
	seat    *Seat            // that proposed it; may be nil
	done    func(fsm.Answer) // called when the replica has applied it; may be nil
	outcome fsm.Outcome      // on the replica
}

func (e worldEntry) answer() {
	if e.done != nil {
		e.done(e.outcome.Answers[0])
	}
}

// Recovery is how a replica gets the entries that it has missed.
type Recovery byte

const (
	ByEntries  Recovery = iota // all their events are in the feed
	ByHalf                     // the first half of the events has fallen off the feed's ring
	BySnapshot                 // no event is in the feed
)

// New returns a world at the newest level, whose replica applies every command at once.
func New(t testing.TB) *World { return NewAtLevel(t, nil, fsm.Newest) }

// NewLagging returns a world whose replica can fall behind.
func NewLagging(t testing.TB) *World { return NewAtLevel(t, fsm.New(), fsm.Newest) }

// The first incarnations of n1 and n2.
const (
	Incarnation1 id.Incarnation = 0xa100000000000001
	Incarnation2 id.Incarnation = 0xb200000000000002
)

// NewAtLevel returns a world at a feature level, with high rate limits. leader is as for Bootstrap.
func NewAtLevel(t testing.TB, leader *fsm.State, level uint64) *World {
	w := Bootstrap(t, leader)
	w.OK(0, fsm.RaiseLevel{Level: level})
	w.Set(setting.RateBurst, 10_000) // the tests type faster than people
	w.Set(setting.RateLines, 600_000)
	return w
}

// Bootstrap returns a world at level 1 with the default settings. leader is an empty state if the
// replica must be able to fall behind, and nil otherwise.
func Bootstrap(t testing.TB, leader *fsm.State) *World {
	w := &World{t: t, Log: memlog.New(fake.Born()), Leader: leader}
	w.Log.Archive.PageWork = 50
	w.N1 = &Node{World: w, ID: "SHA256:n1", Inc: Incarnation1}
	w.N2 = &Node{World: w, ID: "SHA256:n2", Inc: Incarnation2}
	w.OK(0, fsm.Found{Cluster: "c", Node: w.N1.ID, Name: "n1", Peer: "a:1", SSH: "127.0.0.1:2201"})
	w.OK(0, fsm.Register{Node: w.N1.ID, Incarnation: w.N1.Inc, SSH: "127.0.0.1:2201", Version: fsm.Newest})
	w.OK(w.N1.Inc, fsm.MakeToken{ID: "t", Role: member.Voter, TTL: id.Hour})
	w.OK(w.N1.Inc, fsm.AddMember{Token: "t", Node: w.N2.ID, Name: "n2", Peer: "b:1", SSH: "127.0.0.1:2202"})
	w.OK(0, fsm.Register{Node: w.N2.ID, Incarnation: w.N2.Inc, SSH: "127.0.0.1:2202", Version: fsm.Newest})
	return w
}

// Select implements the archive of the nodes.
func (w *World) Select(ctx context.Context, q archival.Query) (archival.Page, error) {
	if w.BeforeSelect != nil {
		w.BeforeSelect()
	}
	p, err := w.Log.Archive.Select(ctx, q)
	p.Floors = append(p.Floors, q.Losses(w.Lost)...)
	return p, err
}

// Wall returns the wall clock of the world. Like a real clock, it may be read inside View.
func (w *World) Wall() time.Time {
	w.clock.Lock()
	defer w.clock.Unlock()
	return w.Log.Wall()
}

// OK commits a command that must be accepted.
func (w *World) OK(from id.Incarnation, c fsm.Command) fsm.Answer {
	w.t.Helper()
	a := w.Apply(from, c)
	if a.Code != fsm.OK {
		w.t.Fatalf("%T was refused with %d", c, a.Code)
	}
	return a
}

// Apply commits a command and returns the leader's answer.
func (w *World) Apply(from id.Incarnation, c fsm.Command) fsm.Answer {
	return w.commit(from, worldEntry{command: c})
}

// commit appends an entry to the log and returns the leader's answer.
func (w *World) commit(from id.Incarnation, e worldEntry) (a fsm.Answer) {
	w.Mu.Lock()
	e.Entry = w.Log.Append(from, e.command)
	w.missed = append(w.missed, e)
	if w.Leader != nil {
		a = e.ApplyTo(w.Leader).Answers[0]
	}
	if w.Behind {
		w.Mu.Unlock()
		return a
	}
	applied, seats := w.applyMissedLocked(ByEntries), slices.Clone(w.seats)
	w.Mu.Unlock()
	w.announce(applied, seats)
	return applied[0].outcome.Answers[0]
}

// FallBehind stops the replica of a lagging world until CatchUp. The leader continues to commit.
func (w *World) FallBehind() {
	w.Mu.Lock()
	defer w.Mu.Unlock()
	w.Behind = true
}

// CatchUp applies all missed entries under one lock, as a node does with a batch.
func (w *World) CatchUp(how Recovery) {
	w.Mu.Lock()
	w.Behind = false
	applied, seats := w.applyMissedLocked(how), slices.Clone(w.seats)
	w.Mu.Unlock()
	w.announce(applied, seats)
}

func (w *World) applyMissedLocked(how Recovery) (applied []worldEntry) {
	applied, w.missed = w.missed, nil
	var events []turn.Event
	for i, e := range applied {
		applied[i].outcome = w.Log.Apply(e.Entry)
		events = append(events, applied[i].outcome.Events...)
		if how == BySnapshot {
			applied[i].outcome.Answers[0].Refusal = nil // a snapshot does not keep it
		}
	}
	switch how {
	case ByEntries:
		w.Events.Publish(events)
	case ByHalf:
		w.Events.Skip(uint64(len(events) / 2))
		w.Events.Publish(events[len(events)/2:])
	case BySnapshot:
		w.Events.Skip(uint64(len(events) + 1))
	}
	if w.Observe != nil {
		w.Observe(w.Log.State, events)
	}
	return applied
}

// announce passes what the replica has applied to seats, to readers of the feed and to proposers.
func (w *World) announce(applied []worldEntry, seats []*Seat) {
	if w.SeatsFollowState {
		for _, entry := range applied {
			entry.answer()
		}
		for _, s := range seats {
			s.compare()
		}
		w.Events.Wake()
		return
	}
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
				s.Wake()
			}
		}
		w.Events.Wake()
		entry.answer()
	}
	if len(applied) == 0 {
		w.Events.Wake()
	}
}

// Pass advances cluster time, while both nodes stay alive.
func (w *World) Pass(d id.Duration) {
	w.Advance(d)
	w.Apply(0, fsm.Renew{Incarnation: w.N1.Inc, Counter: uint64(w.Log.Now)})
	w.Apply(0, fsm.Renew{Incarnation: w.N2.Inc, Counter: uint64(w.Log.Now)})
	w.Apply(0, fsm.Tick{})
}

// Hold stops commits until Release.
func (w *World) Hold() {
	w.Mu.Lock()
	w.pause = true
	w.Mu.Unlock()
}

// Release commits the held proposals in order, and ends the hold.
func (w *World) Release() {
	for {
		w.Mu.Lock()
		held := w.held
		w.held = nil
		if len(held) == 0 {
			w.pause = false
			w.Mu.Unlock()
			return
		}
		w.Mu.Unlock()
		for _, f := range held {
			f()
		}
	}
}

// Waiting returns how many proposals are held.
func (w *World) Waiting() int {
	w.Mu.RLock()
	defer w.Mu.RUnlock()
	return len(w.held)
}

func (w *World) propose(f func()) {
	w.Mu.Lock()
	if w.pause {
		w.held = append(w.held, f)
		w.Mu.Unlock()
		return
	}
	w.Mu.Unlock()
	f()
}

// Set changes a setting.
func (w *World) Set(name setting.Name, value int64) {
	w.t.Helper()
	w.OK(w.N1.Inc, fsm.SetSetting{Name: name, Value: value})
}

// State returns a name's present state.
func (w *World) State(key string) lease.Status {
	return fsm.Query(w.N1.View, func(st *fsm.State) lease.Status { return st.Lease().Name(key) })
}

// Seats returns the seats of both nodes, oldest first.
func (w *World) Seats() []*Seat {
	w.Mu.RLock()
	defer w.Mu.RUnlock()
	return slices.Clone(w.seats)
}

// ForgetSeats stops updating the seats that exist, so that a benchmark does not measure that work.
func (w *World) ForgetSeats() { w.Locked(func() { w.seats = nil }) }

// Advance advances cluster time, and renews no lease.
func (w *World) Advance(d id.Duration) {
	w.Mu.Lock()
	defer w.Mu.Unlock()
	w.clock.Lock()
	defer w.clock.Unlock()
	w.Log.Now = w.Log.Now.Add(d)
}

// Locked runs f while nothing is applied.
func (w *World) Locked(f func()) {
	w.Mu.Lock()
	defer w.Mu.Unlock()
	f()
}
