package incarnation

import (
	"testing"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
)

// servingNode returns a node whose keeper has registered an incarnation.
func servingNode(t *testing.T) *testNode {
	t.Helper()
	n := newTestNode(t)
	n.keeper.step(t.Context())
	n.Register("me", n.keeper.incarnation)
	n.keeper.step(t.Context())
	if n.stream.Incarnation() != n.keeper.incarnation {
		t.Fatal("its stream did not open")
	}
	return n
}

func TestEndOfAnIncarnationIsFinal(t *testing.T) {
	n := servingNode(t)
	seen := map[id.Incarnation]bool{}
	for range 3 {
		first := n.keeper.incarnation
		if seen[first] {
			t.Fatalf("%x was registered twice", first)
		}
		seen[first] = true
		n.Apply(0, fsm.Exit{Incarnation: first})
		if got := n.stream.Incarnation(); got != 0 {
			t.Errorf("after the end the stream of %x is open", got)
		}
		n.keeper.step(t.Context())
		second := n.keeper.incarnation
		if second == first || n.keeper.replaces != first {
			t.Errorf("after %x it tries %x in place of %x", first, second, n.keeper.replaces)
		}
		n.Register("me", second)
		n.keeper.step(t.Context())
		if n.stream.Incarnation() != second {
			t.Errorf("the stream of %x did not open", second)
		}
	}
}

// Another process has registered for this node. The node registers a new incarnation, even
// if the state no longer has its last one.
func TestNodeRegistersAgainAfterAnotherProcess(t *testing.T) {
	n := servingNode(t)
	mine := n.keeper.incarnation
	n.Register("me", 99)
	n.keeper.step(t.Context())
	if n.keeper.incarnation == mine || n.keeper.replaces != 99 {
		t.Errorf("it tries %x (was %x) in place of %x", n.keeper.incarnation, mine, n.keeper.replaces)
	}
	tried := n.keeper.incarnation
	n.Register("me", 100)
	n.keeper.step(t.Context())
	if n.keeper.incarnation == tried || n.keeper.replaces != 100 {
		t.Errorf("it tries %x (was %x) in place of %x", n.keeper.incarnation, tried, n.keeper.replaces)
	}
}

// The incarnation ends after the keeper has seen it live, and before its stream is
// opened.
func TestStreamOfAnEndedIncarnationStaysClosed(t *testing.T) {
	n := newTestNode(t)
	n.Register("me", inc)
	n.Apply(0, fsm.Exit{Incarnation: inc})
	n.keeper.began(inc)
	if got := n.stream.Incarnation(); got != 0 {
		t.Errorf("the stream of %x is open", got)
	}
	select {
	case <-n.env.Ready.Done():
		t.Error("it says it is ready")
	default:
	}
}

func TestAppliedCommandRenewsFromItsFirstSending(t *testing.T) {
	n := servingNode(t)
	at := n.clock.Boot()
	n.clock.Advance(time.Second)
	sent := n.clock.Boot()
	n.stream.Propose(n.keeper.incarnation, fsm.RevokeToken{ID: "x"}, false, func(fsm.Answer, error) {})
	n.stream.NextBundle()
	n.clock.Advance(5 * time.Second)
	n.stream.Rewind()
	if n.keeper.confirmed != at {
		t.Errorf("confirmed at %v, registered at %v", n.keeper.confirmed, at)
	}
	n.drain()
	if n.keeper.confirmed != sent {
		t.Errorf("confirmed at %v, first sent at %v", n.keeper.confirmed, sent)
	}
}

func TestPendingRenewalsAreBounded(t *testing.T) {
	n := servingNode(t)
	k := n.keeper
	start := n.clock.Boot()
	for range 10 * maxPendingRenewals {
		n.clock.Advance(4 * time.Second)
		k.renew(t.Context(), k.readLease(), n.clock.Boot())
	}
	if got := len(k.sentAt); got != maxPendingRenewals {
		t.Errorf("%d are remembered", got)
	}
	if got := k.sentAt[1]; got != start+4*time.Second {
		t.Errorf("the oldest was sent at %v", got)
	}
	newest := k.sentAt[k.counter]
	n.Apply(0, fsm.Renew{Incarnation: k.incarnation, Counter: k.counter})
	if k.confirmed != newest || len(k.sentAt) != 0 {
		t.Errorf("confirmed at %v, sent at %v; %d left", k.confirmed, newest, len(k.sentAt))
	}
}

func TestFactsHaveTheCurrentLease(t *testing.T) {
	n := servingNode(t)
	if got := n.keeper.readLease().lease; got != 10*time.Second {
		t.Errorf("a lease of %v", got)
	}
	n.stream.Propose(n.keeper.incarnation, fsm.SetSetting{Name: setting.LeaseTTL, Value: int64(id.Duration(time.Minute / time.Microsecond))}, false, func(a fsm.Answer, err error) {
		if err != nil || a.Code != fsm.OK {
			t.Fatalf("%+v, %v", a, err)
		}
	})
	n.drain() // this renews with the old ttl
	if f := n.keeper.readLease(); f.ttl != time.Minute || f.lease != 10*time.Second {
		t.Errorf("ttl %v, lease %v", f.ttl, f.lease)
	}
}

// The state counts a lease from the entry with the Register, which is later than its
// sending. The node counts from the sending, so it never trusts its lease for too long.
func TestFirstLeaseCountsFromTheSendingOfRegister(t *testing.T) {
	n := newTestNode(t)
	sent := n.clock.Boot()
	n.keeper.step(t.Context())
	n.clock.Advance(3 * time.Second)
	n.Register("me", n.keeper.incarnation)
	n.keeper.step(t.Context())
	if n.keeper.confirmed != sent {
		t.Errorf("the lease is believed from %v after the Register was sent", n.keeper.confirmed-sent)
	}
}

// When a caller completes, View shows its write, and no lock is held.
func TestCallersReadTheirOwnWrites(t *testing.T) {
	n := servingNode(t)
	seen := false
	n.stream.Propose(n.keeper.incarnation, fsm.MakeToken{ID: "k", Role: 1, TTL: id.Day}, false, func(fsm.Answer, error) {
		n.machine.View(func(s *fsm.State) { _, seen = s.Members().Token("k") })
		n.machine.Image() // would block if the machine still held its lock
	})
	n.drain()
	if !seen {
		t.Error("it does not")
	}
}
