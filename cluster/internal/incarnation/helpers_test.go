package incarnation

import (
	"context"
	"math/rand/v2"
	"slices"
	"testing"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/fake"
	"moniker/cluster/internal/outbox"
	"moniker/cluster/internal/replica"
	"moniker/cluster/internal/timing"
	"moniker/fsm"
	"moniker/fsm/id"
)

const inc = id.Incarnation(7)

// testNode is a Renewer with its seats and stream, but without raft. Tests apply entries to it directly.
type testNode struct {
	*fake.Log
	env     *base.Env
	clock   *fake.Clock
	machine *replica.Machine
	stream  *outbox.Stream
	seats   *Seats
	renewer *Renewer

	hasLeader bool
	urgent    []fsm.Command // commands that the fake leader has received through SendUrgent
}

// SendUrgent implements Sender.
func (n *testNode) SendUrgent(_ context.Context, _ id.Incarnation, c fsm.Command) error {
	if !n.hasLeader {
		return base.ErrNoLeader
	}
	n.urgent = append(n.urgent, c)
	return nil
}

func newTestNode(t *testing.T) *testNode {
	n := &testNode{clock: fake.NewClock()}
	n.env = fake.Env("me", n.clock)
	n.machine = replica.New(n.env)
	n.stream = outbox.New(n.clock, timing.New(), func() uint64 { return n.machine.Summary().Level })
	n.seats = NewSeats(n.env, n.machine, n.stream)
	n.renewer = NewRenewer(n.seats, timing.New(), n, rand.NewPCG(1, 2).Uint64, Hooks{IncarnationLive: func() {}})
	n.Log = fake.NewLog(t, n.machine, "me") // before the hooks are set, so that the Renewer has no pending notification
	n.machine.Hooks = replica.Hooks{Applied: n.renewer.OnApplied, Restored: n.renewer.OnRestored}
	return n
}

// drainStream applies all commands that are waiting to be sent in the node's stream.
func (s *testNode) drainStream() {
	for bundle := s.stream.NextBundle(); len(bundle) > 0; bundle = s.stream.NextBundle() {
		for some := range slices.Chunk(bundle, fsm.MaxBatch) {
			s.Commit(some...)
		}
	}
}

func contextWithCancel(t *testing.T) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(t.Context())
	t.Cleanup(cancel)
	return ctx, cancel
}
