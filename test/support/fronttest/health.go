package fronttest

import (
	"strconv"
	"sync"
	"testing"
	"time"

	"moniker/fsm/id"
	"moniker/sshfront"
	"moniker/sshfront/chat/host"
	"moniker/test/support/fakecluster"
)

// FakeHealthNode is a node whose health the test sets.
type FakeHealthNode struct {
	*SeatTrackingNode
	Mu sync.Mutex
	H  host.Health
}

// NewFakeHealthNode starts a server on a node whose health the test sets.
func NewFakeHealthNode(t *testing.T) (*FakeHealthNode, *Server) {
	return NewFakeHealthNodeWithLimits(t, func(*host.Limits) {})
}

// NewFakeHealthNodeWithLimits starts a server with changed limits on a node whose health the test sets.
func NewFakeHealthNodeWithLimits(t *testing.T, limit func(*host.Limits)) (*FakeHealthNode, *Server) {
	w := fakecluster.New(t)
	m := &FakeHealthNode{SeatTrackingNode: &SeatTrackingNode{Node: w.N1}, H: host.Health{State: host.Serving}}
	return m, StartServer(t, w.N1, func(c *sshfront.Config) {
		c.Cluster, c.Health = m.SeatTrackingNode, m.health
		limit(&c.Limits)
	})
}

func (n *FakeHealthNode) health() host.Health {
	n.Mu.Lock()
	defer n.Mu.Unlock()
	return n.H
}

// SetHealth sets the node's health and wakes all seats.
func (n *FakeHealthNode) SetHealth(s host.HealthState, since time.Duration) {
	n.setHealth(host.Health{State: s, For: since})
}

// StallDisk makes the node wait for its disk until SetHealth is called.
func (n *FakeHealthNode) StallDisk(since time.Duration) {
	n.setHealth(host.Health{State: host.Waiting, For: since, DiskStalled: true})
}

func (n *FakeHealthNode) setHealth(h host.Health) {
	n.Mu.Lock()
	n.H = h
	n.Mu.Unlock()
	seats := n.Cluster.Seats()
	for _, s := range seats {
		s.Wake()
	}
}

// PartitionAndSendInput makes the node read-only and detaches the user's seat. It then types the lines and waits until
// each is shown as unsent.
func (n *FakeHealthNode) PartitionAndSendInput(p *User, lines ...string) {
	n.Seat().ForceDetach(nil)
	n.SetHealth(host.ReadOnly, 12*time.Second)
	p.WaitForText("Read-only.")
	for i, text := range lines {
		p.Type(text + "\r")
		p.WaitForText(" " + strconv.Itoa(i+1) + " unsent | ")
	}
}

// HealPartition reconnects the node and gives the user a new session.
func (n *FakeHealthNode) HealPartition(p *User) {
	n.SetHealth(host.Serving, 0)
	p.WaitForText("has a majority again")
	n.Seat().Reattach()
}

// SeatTrackingNode is a node that records its most recently opened seat.
type SeatTrackingNode struct {
	*fakecluster.Node
	last *fakecluster.Seat
}

// Open opens a seat and records it.
func (n *SeatTrackingNode) Open(who id.Identity, key id.Fingerprint, wake func()) host.Seat {
	s := n.Node.Open(who, key, wake).(*fakecluster.Seat)
	n.Cluster.Mu.Lock()
	n.last = s
	n.Cluster.Mu.Unlock()
	return s
}

// Seat returns the newest seat.
func (n *SeatTrackingNode) Seat() *fakecluster.Seat {
	n.Cluster.Mu.Lock()
	defer n.Cluster.Mu.Unlock()
	return n.last
}
