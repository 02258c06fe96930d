package fakecluster

import (
	"context"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/internal/host"
)

// Node is a node of a World. It implements host.Cluster.
type Node struct {
	World *World
	ID    id.Node
	Inc   id.Incarnation
	Last  uint64
}

// Feed returns the events of the replica.
func (n *Node) Feed() host.Feed { return &n.World.Events }

// View calls f with the state of the replica.
func (n *Node) View(f func(*fsm.State)) {
	n.World.Mu.RLock()
	defer n.World.Mu.RUnlock()
	f(n.World.Log.State)
}

// Propose commits a command, and waits until the replica has applied it.
func (n *Node) Propose(ctx context.Context, c fsm.Command) (fsm.Answer, error) {
	answer := make(chan fsm.Answer, 1)
	n.World.propose(func() { n.World.commit(n.Inc, worldEntry{command: c, done: func(a fsm.Answer) { answer <- a }}) })
	select {
	case a := <-answer:
		return a, nil
	case <-ctx.Done():
		return fsm.Answer{}, host.ErrUnknown
	}
}

// Open returns a new *Seat.
func (n *Node) Open(who id.Identity, key id.Fingerprint, wake func()) host.Seat {
	n.World.Mu.Lock()
	defer n.World.Mu.Unlock()
	n.Last++
	s := &Seat{Node: n, Who: who, key: key, Wake: wake, Reads: map[string]id.Event{},
		holding: host.Holding{Session: id.Session{Incarnation: n.Inc, Number: n.Last}}}
	n.World.seats = append(n.World.seats, s)
	return s
}
