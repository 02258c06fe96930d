package incarnation

import (
	"testing"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
)

// newServingNode returns a node whose Renewer has registered an incarnation.
func newServingNode(t *testing.T) *testNode {
	t.Helper()
	n := newTestNode(t)
	n.renewer.registerOrRenew(t.Context())
	n.Register("me", n.renewer.incarnation)
	n.renewer.registerOrRenew(t.Context())
	if n.stream.Incarnation() != n.renewer.incarnation {
		t.Fatal("its stream did not open")
	}
	return n
}

func TestEndedIncarnationIsNeverReused(t *testing.T) {
	n := newServingNode(t)
	seen := map[id.Incarnation]bool{}
	for range 3 {
		first := n.renewer.incarnation
		if seen[first] {
			t.Fatalf("%x was registered twice", first)
		}
		seen[first] = true
		n.Apply(0, fsm.Exit{Incarnation: first})
		if got := n.stream.Incarnation(); got != 0 {
			t.Errorf("after the end the stream of %x is open", got)
		}
		n.renewer.registerOrRenew(t.Context())
		second := n.renewer.incarnation
		if second == first || n.renewer.replaces != first {
			t.Errorf("after %x it tries %x in place of %x", first, second, n.renewer.replaces)
		}
		n.Register("me", second)
		n.renewer.registerOrRenew(t.Context())
		if n.stream.Incarnation() != second {
			t.Errorf("the stream of %x did not open", second)
		}
	}
}

// Another process registers as this node. The node then registers a new incarnation, even if the state no longer
// lists its previous incarnation.
func TestNodeReregistersWhenReplacedByAnotherProcess(t *testing.T) {
	n := newServingNode(t)
	mine := n.renewer.incarnation
	n.Register("me", 99)
	n.renewer.registerOrRenew(t.Context())
	if n.renewer.incarnation == mine || n.renewer.replaces != 99 {
		t.Errorf("it tries %x (was %x) in place of %x", n.renewer.incarnation, mine, n.renewer.replaces)
	}
	tried := n.renewer.incarnation
	n.Register("me", 100)
	n.renewer.registerOrRenew(t.Context())
	if n.renewer.incarnation == tried || n.renewer.replaces != 100 {
		t.Errorf("it tries %x (was %x) in place of %x", n.renewer.incarnation, tried, n.renewer.replaces)
	}
}

// The incarnation ends after the Renewer has seen it as live but before its stream is opened.
func TestStreamOfAnEndedIncarnationStaysClosed(t *testing.T) {
	n := newTestNode(t)
	n.Register("me", inc)
	n.Apply(0, fsm.Exit{Incarnation: inc})
	n.renewer.onIncarnationLive(inc)
	if got := n.stream.Incarnation(); got != 0 {
		t.Errorf("the stream of %x is open", got)
	}
	select {
	case <-n.env.Ready.Done():
		t.Error("it says it is ready")
	default:
	}
}

func TestLeaseIsMeasuredFromWhenCommandWasFirstSent(t *testing.T) {
	n := newServingNode(t)
	at := n.clock.Boot()
	n.clock.Advance(time.Second)
	sent := n.clock.Boot()
	n.stream.Propose(n.renewer.incarnation, fsm.RevokeToken{ID: "x"}, false, func(fsm.Answer, error) {})
	n.stream.NextBundle()
	n.clock.Advance(5 * time.Second)
	n.stream.Rewind()
	if n.renewer.confirmedAt != at {
		t.Errorf("confirmed at %v, registered at %v", n.renewer.confirmedAt, at)
	}
	n.drainStream()
	if n.renewer.confirmedAt != sent {
		t.Errorf("confirmed at %v, first sent at %v", n.renewer.confirmedAt, sent)
	}
}

func TestPendingRenewalsAreBounded(t *testing.T) {
	n := newServingNode(t)
	k := n.renewer
	start := n.clock.Boot()
	for range 10 * maxPendingRenewals {
		n.clock.Advance(4 * time.Second)
		k.renewIfDue(t.Context(), k.readLease(), n.clock.Boot())
	}
	if got := len(k.sentAt); got != maxPendingRenewals {
		t.Errorf("%d are remembered", got)
	}
	if got := k.sentAt[1]; got != start+4*time.Second {
		t.Errorf("the oldest was sent at %v", got)
	}
	newest := k.sentAt[k.counter]
	n.Apply(0, fsm.Renew{Incarnation: k.incarnation, Counter: k.counter})
	if k.confirmedAt != newest || len(k.sentAt) != 0 {
		t.Errorf("confirmed at %v, sent at %v; %d left", k.confirmedAt, newest, len(k.sentAt))
	}
}

func TestChangingTTLDoesNotAffectCurrentLease(t *testing.T) {
	n := newServingNode(t)
	if got := n.renewer.readLease().lease; got != 10*time.Second {
		t.Errorf("a lease of %v", got)
	}
	n.stream.Propose(n.renewer.incarnation, fsm.SetSetting{Name: setting.LeaseTTL, Value: int64(id.Duration(time.Minute / time.Microsecond))},
		false, func(a fsm.Answer, err error) {
			if err != nil || a.Code != fsm.OK {
				t.Fatalf("the answer is %+v, %v, want OK", a, err)
			}
		})
	n.drainStream() // renews the lease with the old TTL
	if f := n.renewer.readLease(); f.ttl != time.Minute || f.lease != 10*time.Second {
		t.Errorf("ttl %v, lease %v", f.ttl, f.lease)
	}
}

// The node counts its first lease from the moment it sent the Register command. The state machine counts the lease
// from the command's log entry, which is later. The node therefore never relies on a lease that the state machine has
// expired.
func TestFirstLeaseStartsWhenRegisterCommandIsSent(t *testing.T) {
	n := newTestNode(t)
	sent := n.clock.Boot()
	n.renewer.registerOrRenew(t.Context())
	n.clock.Advance(3 * time.Second)
	n.Register("me", n.renewer.incarnation)
	n.renewer.registerOrRenew(t.Context())
	if n.renewer.confirmedAt != sent {
		t.Errorf("the lease is believed from %v after the Register was sent", n.renewer.confirmedAt-sent)
	}
}

// When a command's callback runs, View already shows the write and no lock is held.
func TestCallersReadTheirOwnWrites(t *testing.T) {
	n := newServingNode(t)
	seen := false
	n.stream.Propose(n.renewer.incarnation, fsm.MakeToken{ID: "k", Role: 1, TTL: id.Day}, false, func(fsm.Answer, error) {
		n.machine.View(func(s *fsm.State) { _, seen = s.Members().Token("k") })
		n.machine.Image() // would block if the machine still held its lock
	})
	n.drainStream()
	if !seen {
		t.Error("it does not")
	}
}
