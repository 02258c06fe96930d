package replica

import (
	"io"
	"testing"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/member"
)

// timeSinceSeen returns how long ago a node last appeared in the log, or -1 if that is unknown.
func (s *testMachine) timeSinceSeen(node id.Node) time.Duration {
	if ago, ok := s.machine.TimeSinceLastSeen()[node]; ok {
		return ago
	}
	return -1
}

// advanceAndApply advances the clock and cluster time by d, and then applies cs.
func (s *testMachine) advanceAndApply(t *testing.T, d time.Duration, from id.Incarnation, cs ...fsm.Command) {
	t.Helper()
	s.clock.Advance(d)
	s.Now = s.Now.Add(id.Duration(d / time.Microsecond))
	s.Apply(from, cs...)
}

// applyUrgent applies a command that a node sent outside of its stream.
func (s *testMachine) applyUrgent(from id.Incarnation, c fsm.Command) {
	s.Commit(fsm.Proposal{From: from, Command: c}.Encode(nil))
}

// The state machine deletes the record of an ended incarnation, but the Machine still knows when that incarnation's
// node was last seen.
func TestLastSeenTimeIsRetainedAfterIncarnationEnds(t *testing.T) {
	for _, c := range []struct {
		name string
		end  func(*testing.T, *testMachine)
		want time.Duration
	}{
		{"killed", func(t *testing.T, n *testMachine) {
			n.advanceAndApply(t, 6*time.Second, inc, fsm.RevokeToken{ID: "x"})
			n.advanceAndApply(t, 6*time.Second, 0, fsm.Tick{})
		}, 12 * time.Second},
		{"killed after a command", func(t *testing.T, n *testMachine) {
			n.advanceAndApply(t, time.Second, 8, fsm.RevokeToken{ID: "x"})
			n.advanceAndApply(t, 6*time.Second, inc, fsm.RevokeToken{ID: "x"})
			n.advanceAndApply(t, 6*time.Second, 0, fsm.Tick{})
		}, 12 * time.Second},
		{"stopped", func(t *testing.T, n *testMachine) {
			n.clock.Advance(2 * time.Second)
			n.Now = n.Now.Add(id.Duration(2 * time.Second / time.Microsecond))
			n.applyUrgent(8, fsm.Exit{Incarnation: 8})
		}, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			n := newTestMachine(t)
			n.Register("me", inc)
			n.AddMember(inc, "other", member.Voter)
			n.Register("other", 8)
			n.advanceAndApply(t, 2*time.Minute, inc, fsm.RevokeToken{ID: "x"})
			n.applyUrgent(8, fsm.Renew{Incarnation: 8, Counter: 1})
			c.end(t, n)
			n.machine.View(func(s *fsm.State) {
				if _, there := s.Lease().Incarnation(8); there {
					t.Fatal("its row is still there")
				}
			})
			for range 2 { // check immediately, and again a minute later
				if got := n.timeSinceSeen("other"); got != c.want {
					t.Errorf("silent for %v, want %v", got, c.want)
				}
				n.clock.Advance(time.Minute)
				c.want += time.Minute
			}
			taken, err := n.machine.Snapshot()
			if err != nil {
				t.Fatal(err)
			}
			var s fakeSnapshotSink
			if err := taken.Persist(&s); err != nil {
				t.Fatal(err)
			}
			if err := n.machine.Restore(io.NopCloser(&s.Buffer)); err != nil {
				t.Fatal(err)
			}
			if got := n.timeSinceSeen("other"); got != c.want {
				t.Errorf("after a snapshot: silent for %v, want %v", got, c.want)
			}
			n.Apply(inc, fsm.RemoveMember{Node: "other"})
			if got := len(n.machine.lastSeen.at); got != 1 {
				t.Errorf("%d nodes are remembered, and one is a member", got)
			}
		})
	}
}
