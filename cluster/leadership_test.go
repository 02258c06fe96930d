package cluster

import (
	"testing"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/wire"
)

// leadershipWithDueTick returns a leadership without raft. Its state has something that
// expires at 100.
func leadershipWithDueTick() *leadership {
	m := newMachine(newFeed(), newFakeClock())
	m.sum.Store(&summary{due: 100, hasDue: true})
	l := newTestLeadership(m)
	return l
}

func newTestLeadership(m *machine) *leadership {
	return &leadership{machine: m, clock: newFakeClock(), changed: make(chan struct{}), wake: make(chan struct{}, 1)}
}

func proposal(n uint64, size int) []byte {
	return fsm.Proposal{From: inc, Number: n, Command: fsm.Post{Text: string(make([]byte, size))}}.Encode(nil)
}

func unnumbered(c fsm.Command) []byte { return fsm.Proposal{Command: c}.Encode(nil) }

// kinds decodes the next entry.
func kinds(t *testing.T, l *leadership, now id.Time) (ks []fsm.Kind, tick bool) {
	t.Helper()
	count, body, tick, _ := l.nextEntry(now)
	if len(body) > bundleBytes+fsm.MaxCommand {
		t.Errorf("an entry of %d bytes", len(body))
	}
	e, err := fsm.DecodeEntry(fsm.EncodeEntry(nil, fsm.Stamp{}, count, body))
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range e.Proposals {
		ks = append(ks, p.Command.Kind())
	}
	return ks, tick
}

func TestTickIsLastAndOneAtATime(t *testing.T) {
	l := leadershipWithDueTick()
	l.enqueue([][]byte{proposal(1, 10)}, false, false)
	ks, tick := kinds(t, l, 100)
	if !tick || len(ks) != 2 || ks[1] != fsm.KindTick {
		t.Errorf("an entry at the deadline: %v", ks)
	}
	l.enqueue([][]byte{proposal(2, 10)}, false, false)
	if ks, tick := kinds(t, l, 200); tick || len(ks) != 1 {
		t.Errorf("while a Tick is under way: %v", ks)
	}
	if l.hasWork(200) {
		t.Error("there is work, while a Tick is under way")
	}
	l.inFlight = []time.Duration{0}
	l.entryFinished(true)
	if !l.hasWork(200) {
		t.Error("after the Tick nothing is left to do, though something is due")
	}
	if ks, _ := kinds(t, leadershipWithDueTick(), 99); len(ks) != 0 {
		t.Errorf("before the deadline: %v", ks)
	}
}

func TestNoTickWhileARenewWaits(t *testing.T) {
	l := leadershipWithDueTick()
	many := make([][]byte, 300)
	for i := range many {
		many[i] = unnumbered(fsm.Exit{Incarnation: id.Incarnation(i + 1)})
	}
	l.enqueue(many, true, false)
	l.enqueue([][]byte{unnumbered(fsm.Renew{Incarnation: inc, Counter: 1})}, true, true)
	if ks, tick := kinds(t, l, 100); tick {
		t.Errorf("a Tick before the Renew, in an entry of %d", len(ks))
	}
	ks, tick := kinds(t, l, 100)
	if !tick || ks[len(ks)-2] != fsm.KindRenew || ks[len(ks)-1] != fsm.KindTick {
		t.Errorf("then: %v", ks)
	}
}

func TestEntryIsBoundedAndUrgentCommandsGoFirst(t *testing.T) {
	l := leadershipWithDueTick()
	l.machine.sum.Store(&summary{})
	for n := range uint64(600) {
		l.enqueue([][]byte{proposal(n+1, 10)}, false, false)
	}
	l.enqueue([][]byte{unnumbered(fsm.Renew{Incarnation: inc, Counter: 1})}, true, true)
	ks, _ := kinds(t, l, 0)
	if len(ks) > fsm.MaxBatch || len(ks) < fsm.MaxBatch-1 || ks[0] != fsm.KindRenew {
		t.Errorf("an entry of %d, first %d", len(ks), ks[0])
	}
	l = leadershipWithDueTick()
	for n := range uint64(10) {
		l.enqueue([][]byte{proposal(n+1, 15<<10)}, false, false)
	}
	if ks, tick := kinds(t, l, 100); len(ks) != 5 || !tick { // 4 x 15 KiB, and the Tick
		t.Errorf("an entry of large commands has %d", len(ks))
	}
}

func TestBacklogDropsNoRenewal(t *testing.T) {
	l := leadershipWithDueTick()
	big := make([]byte, 1<<20)
	for range 10 {
		l.enqueue([][]byte{big}, false, false)
	}
	if l.queueBytes > maxQueueBytes {
		t.Errorf("%d bytes wait", l.queueBytes)
	}
	l.enqueue([][]byte{unnumbered(fsm.Renew{Incarnation: inc, Counter: 1})}, true, true)
	if len(l.urgent) != 1 || !l.renewWaits {
		t.Error("the renewal was dropped")
	}
	for range 10 {
		l.enqueue([][]byte{big[:300<<10]}, true, false)
	}
	if l.urgentBytes > maxUrgentBytes {
		t.Errorf("%d urgent bytes wait", l.urgentBytes)
	}
}

func TestStalledEntryStopsTheClock(t *testing.T) {
	l := leadershipWithDueTick()
	clock := l.clock.(*fakeClock)
	l.clusterTime = clusterClock{last: clock.read()}
	l.inFlight = []time.Duration{clock.read()}
	clock.advance(stallTime)
	if l.stalled() {
		t.Error("stalled after a second")
	}
	clock.advance(time.Millisecond)
	if !l.stalled() {
		t.Error("not stalled after more than a second")
	}
	l.entryFinished(false)
	if l.stalled() {
		t.Error("stalled with nothing in flight")
	}
}

func TestOldestEntryInFlightDecidesWhetherTimeStalls(t *testing.T) {
	l := leadershipWithDueTick()
	clock := l.clock.(*fakeClock)
	l.inFlight = []time.Duration{clock.read()}
	clock.advance(stallTime)
	l.inFlight = append(l.inFlight, clock.read())
	clock.advance(time.Millisecond)
	if !l.stalled() {
		t.Error("not stalled, though the first of two entries has waited for over a second")
	}
}

// The next Tick must not wait for the batcher's timer. When a node with thousands of
// sessions dies, many Ticks in a row end them.
func TestAppliedEntryWakesTheBatcher(t *testing.T) {
	l := leadershipWithDueTick()
	l.inFlight = []time.Duration{0}
	l.entryFinished(true)
	select {
	case <-l.wake:
	default:
		t.Error("the batcher was not woken")
	}
}

func TestAwaitAppliedWaitsForAllSubmittedEntries(t *testing.T) {
	l := leadershipWithDueTick()
	if err := l.awaitApplied(t.Context()); err != ErrNoLeader {
		t.Errorf("before it opened: %v", err)
	}
	l.opened, l.submitted, l.inFlight = true, 2, []time.Duration{0, 0}
	done := make(chan error)
	go func() { done <- l.awaitApplied(t.Context()) }()
	l.entryFinished(false)
	l.entryFinished(false)
	if err := <-done; err != nil {
		t.Error(err)
	}
	l.submitted++
	go func() { done <- l.awaitApplied(t.Context()) }()
	_ = l.end(nil)
	if err := <-done; err != ErrNoLeader {
		t.Errorf("after the end: %v", err)
	}
}

func TestNodesForwardOnlyTheirOwnProposals(t *testing.T) {
	n := newTestNode(t)
	const mine, other = id.Incarnation(11), id.Incarnation(12)
	n.serve(t, mine)
	n.serveOther(t, mine, "other", other)
	l := newTestLeadership(n.machine)
	n.leadership.Store(l)
	stream := func(from id.Incarnation, c fsm.Command) []byte {
		return fsm.Proposal{From: from, Number: 1, Command: c}.Encode(nil)
	}
	for _, c := range []struct {
		name string
		kind byte
		p    []byte
		want int
	}{
		{"its own stream", msgStream, stream(mine, fsm.Detach{}), 1},
		{"two of its own", msgStream, append(stream(mine, fsm.Detach{}), stream(mine, fsm.Detach{})...), 2},
		{"another's stream", msgStream, stream(other, fsm.Detach{}), 0},
		{"another's behind its own", msgStream, append(stream(mine, fsm.Detach{}), stream(other, fsm.Detach{})...), 0},
		{"its renewal", msgUrgent, unnumbered(fsm.Renew{Incarnation: mine, Counter: 1}), 1},
		{"another's renewal", msgUrgent, unnumbered(fsm.Renew{Incarnation: other, Counter: 1}), 0},
		{"its exit", msgUrgent, unnumbered(fsm.Exit{Incarnation: mine}), 1},
		{"another's exit", msgUrgent, unnumbered(fsm.Exit{Incarnation: other}), 0},
		{"its registration", msgUrgent, unnumbered(fsm.Register{Node: "me", Incarnation: 13}), 1},
		{"another's registration", msgUrgent, unnumbered(fsm.Register{Node: "other", Incarnation: 13}), 0},
		{"a tick", msgUrgent, unnumbered(fsm.Tick{}), 0},
		{"a leader's start", msgUrgent, unnumbered(fsm.LeaderStart{Node: "me"}), 0},
		{"a founding", msgUrgent, unnumbered(fsm.Found{Cluster: "c", Node: "me", Name: "me"}), 0},
		{"a renewal as a stream", msgStream, unnumbered(fsm.Renew{Incarnation: mine, Counter: 1}), 0},
		{"a stream as urgent", msgUrgent, stream(mine, fsm.Detach{}), 0},
		{"cut short", msgStream, stream(mine, fsm.Detach{})[:5], 0},
		{"of an unknown kind", msgStream, append([]byte{250}, stream(mine, fsm.Detach{})[1:]...), 0},
		{"a message of another kind", msgRead, stream(mine, fsm.Detach{}), 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			l.urgent, l.queue = nil, nil
			n.handleOneway(t.Context(), "me", c.kind, c.p)
			if got := len(l.urgent) + len(l.queue); got != c.want {
				t.Errorf("%d were taken, want %d", got, c.want)
			}
		})
	}
}

func FuzzForwardedProposals(f *testing.F) {
	f.Add(proposal(1, 10))
	f.Add(append(proposal(1, 10), proposal(2, 10)...))
	f.Fuzz(func(t *testing.T, b []byte) {
		n := newTestNode(t)
		l := newTestLeadership(n.machine)
		n.leadership.Store(l)
		n.handleOneway(t.Context(), "me", msgStream, b)
		for _, p := range l.queue {
			d := wire.NewDecoder(p)
			if fsm.DecodeProposal(d); d.Done() != nil {
				t.Fatalf("took %x", p)
			}
		}
	})
}
