package fakecluster

import (
	"context"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/chat/fanout"
	"moniker/sshfront/chat/host"
	"moniker/sshfront/chat/propose"
)

// Node is one node of a fake Cluster. It implements host.Cluster.
type Node struct {
	Cluster     *Cluster
	ID          id.Node
	Inc         id.Incarnation
	LastSession uint64
}

// Feed returns the events of the replica.
func (n *Node) Feed() fanout.Feed { return &n.Cluster.Events }

// View calls f with the state of the replica.
func (n *Node) View(f func(*fsm.State)) {
	n.Cluster.Mu.RLock()
	defer n.Cluster.Mu.RUnlock()
	f(n.Cluster.Log.State)
}

// Propose commits a command, and waits until the replica has applied it.
func (n *Node) Propose(ctx context.Context, c fsm.Command) (fsm.Answer, error) {
	answer := make(chan fsm.Answer, 1)
	n.Cluster.propose(func() { n.Cluster.commit(n.Inc, logEntry{command: c, done: func(a fsm.Answer) { answer <- a }}) })
	select {
	case a := <-answer:
		return a, nil
	case <-ctx.Done():
		return fsm.Answer{}, propose.ErrUnknown
	}
}

// Read waits until the replica has caught up and commits are not paused.
func (n *Node) Read(ctx context.Context) error {
	for {
		var waits bool
		n.Cluster.WithLock(func() { waits = n.Cluster.Behind || n.Cluster.pause })
		if !waits {
			return nil
		}
		select {
		case <-time.After(time.Millisecond):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Open returns a new *Seat.
func (n *Node) Open(who id.Identity, key id.Fingerprint, wake func()) host.Seat {
	n.Cluster.Mu.Lock()
	defer n.Cluster.Mu.Unlock()
	n.LastSession++
	s := &Seat{Node: n, Who: who, key: key, Wake: wake, Reads: map[string]id.Event{},
		holding: host.Holding{Session: id.Session{Incarnation: n.Inc, Number: n.LastSession}}}
	n.Cluster.seats = append(n.Cluster.seats, s)
	return s
}
