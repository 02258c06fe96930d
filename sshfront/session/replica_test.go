package session

import (
	"context"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/member"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
	"moniker/sshfront/fake"
	"moniker/sshfront/resume"
	"moniker/test/memarchive"
)

// lagging is a cluster with a leader and one other replica, which the sessions under
// test are connected to. The replica can fall behind. It then applies what it has missed
// all at once, or takes a snapshot in its place.
type lagging struct {
	mu     sync.Mutex
	leader *fsm.State
	index  id.Index
	now    id.Time
	next   map[id.Incarnation]uint64
	missed []missed
	behind bool
	seats  []*lagSeat
	last   uint64 // session number given out

	view    sync.RWMutex
	replica *fsm.State
	feed    fake.Feed
	archive memarchive.Archive
	shown   func(*fsm.State) // called with every state that sessions can see
}

// missed is an entry that the replica has not applied.
type missed struct {
	index id.Index
	data  []byte
	done  func(fsm.Answer)
}

// catchUp says how a replica learns what it has missed.
type catchUp byte

const (
	byEntries  catchUp = iota // it applies them, and all events are in the feed
	byHalf                    // the first half of the events has fallen off the feed's ring
	bySnapshot                // no event is in the feed
)

const (
	leaderNode  = id.Incarnation(0xa100000000000001)
	replicaNode = id.Incarnation(0xb200000000000002)
)

func newLagging() *lagging {
	l := &lagging{leader: fsm.New(), replica: fsm.New(), next: map[id.Incarnation]uint64{}, shown: func(*fsm.State) {}}
	l.archive.PageWork = 50
	l.do(0, fsm.Found{Cluster: "c", Node: "SHA256:n1", Name: "n1", Peer: "a:1", SSH: "127.0.0.1:2201"})
	l.do(0, fsm.Register{Node: "SHA256:n1", Incarnation: leaderNode, Version: fsm.Newest})
	l.do(leaderNode, fsm.MakeToken{ID: "t", Role: member.Voter, TTL: id.Hour})
	l.do(leaderNode, fsm.AddMember{Token: "t", Node: "SHA256:n2", Name: "n2", Peer: "b:1", SSH: "127.0.0.1:2202"})
	l.do(0, fsm.Register{Node: "SHA256:n2", Incarnation: replicaNode, Version: fsm.Newest})
	l.do(leaderNode, fsm.SetSetting{Name: setting.RateBurst, Value: 10_000})
	return l
}

// do proposes a command and returns the leader's answer.
func (l *lagging) do(from id.Incarnation, c fsm.Command) fsm.Answer {
	return l.propose(from, c, func(fsm.Answer) {})
}

// propose is do for a proposer on the replica. done is called with the answer once the
// replica has applied the entry.
func (l *lagging) propose(from id.Incarnation, c fsm.Command, done func(fsm.Answer)) fsm.Answer {
	l.mu.Lock()
	p := fsm.Proposal{From: from, Command: c}
	switch c.Kind() {
	case fsm.KindFound, fsm.KindRegister, fsm.KindRenew, fsm.KindTick, fsm.KindRaiseLevel:
	default:
		l.next[from]++
		p.Number = l.next[from]
	}
	l.index++
	data := fsm.EncodeEntry(nil, fsm.Stamp{Term: 1, Now: l.now, Wall: id.Wall(fake.Born().UnixMicro())}, 1, p.Encode(nil))
	out, err := l.leader.Apply(l.index, 1, data)
	if err != nil {
		panic(err)
	}
	l.missed = append(l.missed, missed{l.index, data, done})
	behind := l.behind
	l.mu.Unlock()
	if !behind {
		l.catchUp(byEntries)
	}
	return out.Answers[0]
}

func (l *lagging) fallBehind() { l.locked(func() { l.behind = true }) }

// locked runs f while nothing is applied.
func (l *lagging) locked(f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f()
}

// catchUp applies all missed entries under one lock, as a node does with a batch.
func (l *lagging) catchUp(how catchUp) {
	l.mu.Lock()
	all := l.missed
	l.missed, l.behind = nil, false
	seats := slices.Clone(l.seats)
	l.view.Lock()
	var events []turn.Event
	answers := make([]fsm.Answer, len(all))
	for i, m := range all {
		out, err := l.replica.Apply(m.index, 1, m.data)
		if err != nil {
			panic(err)
		}
		l.archive.Apply(m.index, out.Archive)
		events, answers[i] = append(events, out.Events...), out.Answers[0]
		if how == bySnapshot {
			answers[i].Refusal = nil // the state does not keep it
		}
	}
	switch how {
	case byEntries:
		l.feed.Publish(events)
	case byHalf:
		l.feed.Skip(uint64(len(events) / 2))
		l.feed.Publish(events[len(events)/2:])
	case bySnapshot:
		l.feed.Skip(uint64(len(events) + 1))
	}
	l.shown(l.replica)
	l.view.Unlock()
	l.mu.Unlock()
	for i, m := range all {
		m.done(answers[i])
	}
	for _, s := range seats {
		s.compare()
	}
	l.feed.Wake()
}

func (l *lagging) Feed() Feed { return &l.feed }

func (l *lagging) View(f func(*fsm.State)) {
	l.view.RLock()
	defer l.view.RUnlock()
	f(l.replica)
}

func (l *lagging) Propose(ctx context.Context, c fsm.Command) (fsm.Answer, error) {
	return l.wait(ctx, c)
}

func (l *lagging) wait(ctx context.Context, c fsm.Command) (fsm.Answer, error) {
	answer := make(chan fsm.Answer, 1)
	l.propose(replicaNode, c, func(a fsm.Answer) { answer <- a })
	select {
	case a := <-answer:
		return a, nil
	case <-ctx.Done():
		return fsm.Answer{}, ErrUnknown
	}
}

func (l *lagging) Open(who id.Identity, key id.Fingerprint, wake func()) Seat {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.last++
	s := &lagSeat{in: l, who: who, key: key, wake: wake, holding: Holding{Session: id.Session{Incarnation: replicaNode, Number: l.last}}}
	l.seats = append(l.seats, s)
	return s
}

// lagSeat is a Seat on the replica. It knows what the replica has applied.
type lagSeat struct {
	in   *lagging
	who  id.Identity
	key  id.Fingerprint
	wake func()

	mu      sync.Mutex
	holding Holding
	reads   int // calls of Read
}

func (s *lagSeat) ForCommand() {}

func (s *lagSeat) Holds() Holding {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.holding
}

// compare brings the seat in line with the replica's state.
func (s *lagSeat) compare() {
	var name lease.Status
	live, ended := false, false
	session := s.Holds().Session
	s.in.View(func(st *fsm.State) {
		ended = st.Lease().Live(session.Incarnation)
		var row lease.Session
		if row, live = st.Lease().Session(session); live {
			name = st.Lease().Name(row.Nick)
		}
	})
	s.mu.Lock()
	h := &s.holding
	was := *h
	switch {
	case live:
		h.Attached, h.Refused, h.Nick, h.Token = true, nil, name.Nick, name.Token
	case h.Attached && ended:
		h.Attached, h.Refused = false, &fsm.Answer{Code: fsm.NoSession}
	default: // the node has lost its lease, and attaches the session again
		h.Attached = false
	}
	changed := was.Attached != h.Attached || was.Token != h.Token
	s.mu.Unlock()
	if changed {
		s.wake()
	}
}

func (s *lagSeat) Take(ctx context.Context, n lease.Nick) (fsm.Answer, error) {
	h := s.Holds()
	if h.Attached {
		return s.in.wait(ctx, fsm.Claim{Session: h.Session, Nick: n})
	}
	return s.in.wait(ctx, fsm.Attach{Session: h.Session, Identity: s.who, Nick: n, By: s.key})
}

func (s *lagSeat) Do(build func(id.Session, id.Token) fsm.Command, done func(fsm.Answer, error)) {
	h := s.Holds()
	if !h.Attached {
		done(fsm.Answer{}, ErrUnsent)
		return
	}
	s.in.propose(replicaNode, build(h.Session, h.Token), func(a fsm.Answer) { done(a, nil) })
}

func (s *lagSeat) Leave(ctx context.Context, how fsm.Parting) (fsm.Answer, error) {
	return s.in.wait(ctx, how.Leave(s.Holds().Session, nil, 1))
}

func (*lagSeat) From(string) {}

func (s *lagSeat) Read(string, id.Event) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reads++
}

// client is the other end of a session, without SSH between them.
type client struct {
	talk   *Session
	out    fake.Tape
	keys   chan []byte
	gone   chan struct{} // closed when the session has ended
	hangUp func()        // ends the connection and waits for the session
	stop   func()        // tells the session that the server stops
	err    fake.Tape     // what a program is shown on stderr
	status int           // the exit status, once gone is closed

	hold atomic.Pointer[chan struct{}] // writes wait until it is closed; may be nil
}

func (c *client) Write(b []byte) (int, error) {
	if hold := c.hold.Load(); hold != nil {
		<-*hold
	}
	return c.out.Write(b)
}

// connect begins a session with a terminal.
func connect(host *Host, user string, key id.Fingerprint) *client {
	term := &Terminal{PTY: true, Term: "xterm", Env: map[string]string{"NO_COLOR": "1"}}
	term.Resize(250, 60)
	return connectWith(host, user, key, term)
}

// connectWith begins a session with a terminal, or with a program if term has no PTY.
func connectWith(host *Host, user string, key id.Fingerprint, term *Terminal) *client {
	return connectFrom(host, user, key, term, nil)
}

// connectFrom is connectWith for moniker chat, which brings a state.
func connectFrom(host *Host, user string, key id.Fingerprint, term *Terminal, was *resume.State) *client {
	c := &client{keys: make(chan []byte), gone: make(chan struct{})}
	ctx, cancel := context.WithCancel(context.Background())
	server, stop := context.WithCancel(context.Background())
	c.stop = stop
	var wg sync.WaitGroup
	c.hangUp = func() {
		cancel()
		<-c.gone
		close(c.keys)
		wg.Wait()
	}
	from := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1}
	c.talk = New(host, host.NewClient(key, user, from), liveConn{}, Channel{
		Terminal: term, Resume: was, Input: clientKeys{c}, Output: c, Errors: &c.err,
		Context: ctx, ServerContext: server, HangUp: cancel, Go: wg.Go,
	})
	go func() {
		defer close(c.gone)
		defer stop()
		c.status = c.talk.Run()
	}()
	return c
}

// types sends input; "" is its end.
func (c *client) types(s string) {
	select {
	case c.keys <- []byte(s):
	case <-c.gone:
	}
}

// ended reports whether the session has.
func (c *client) ended() bool {
	select {
	case <-c.gone:
		return true
	default:
		return false
	}
}

type clientKeys struct{ *client }

func (c clientKeys) Read(b []byte) (int, error) {
	p, ok := <-c.keys
	if !ok || len(p) == 0 {
		return 0, io.EOF
	}
	return copy(b, p), nil
}

// liveConn is a connection whose client always answers.
type liveConn struct{}

func (liveConn) Heard()                     {}
func (liveConn) Answers(time.Duration) bool { return true }
func (liveConn) Stuck()                     {}

// attachAgain gives the seat a new session, under an incarnation of its node, as a node
// does that had lost its lease. The replica applies all of that at once.
func (s *lagSeat) attachAgain(inc id.Incarnation) {
	l, was := s.in, s.Holds()
	l.fallBehind()
	l.do(was.Session.Incarnation, fsm.Detach{Session: was.Session})
	l.mu.Lock()
	l.last++
	next := id.Session{Incarnation: inc, Number: l.last}
	l.mu.Unlock()
	s.mu.Lock()
	s.holding = Holding{Session: next}
	s.mu.Unlock()
	l.do(inc, fsm.Attach{Session: next, Identity: s.who, Nick: was.Nick, By: s.key})
	l.catchUp(byEntries)
}
