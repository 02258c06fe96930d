package fronttest

import (
	"strconv"
	"sync"
	"testing"
	"time"

	"moniker/fsm/id"
	"moniker/sshfront"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/session"
)

// Moody is a node whose health the test sets.
type Moody struct {
	*Watched
	Mu sync.Mutex
	H  session.Health
}

// NewMoody starts a server on a node whose health the test sets.
func NewMoody(t *testing.T) (*Moody, *Server) { return NewMoodyOf(t, func(*session.Limits) {}) }

// NewMoodyOf starts a server with changed limits on a node whose health the test sets.
func NewMoodyOf(t *testing.T, limit func(*session.Limits)) (*Moody, *Server) {
	w := fakecluster.New(t)
	m := &Moody{Watched: &Watched{Node: w.N1}, H: session.Health{Standing: session.Serving}}
	return m, StartServer(t, w.N1, func(c *sshfront.Config) {
		c.Cluster, c.Health = m.Watched, m.health
		limit(&c.Limits)
	})
}

func (m *Moody) health() session.Health {
	m.Mu.Lock()
	defer m.Mu.Unlock()
	return m.H
}

// Is sets the node's health and wakes all seats.
func (m *Moody) Is(s session.Standing, since time.Duration) {
	m.Mu.Lock()
	m.H = session.Health{Standing: s, For: since}
	m.Mu.Unlock()
	seats := m.World.Seats()
	for _, s := range seats {
		s.Wake()
	}
}

// KeepsUnsent cuts the node off and ends the session in the log, while its user types on.
func (m *Moody) KeepsUnsent(p *User, lines ...string) {
	m.Seat().Lose(nil)
	m.Is(session.ReadOnly, 12*time.Second)
	p.Sees("Read-only.")
	for i, text := range lines {
		p.Types(text + "\r")
		p.Sees(" " + strconv.Itoa(i+1) + " unsent | ")
	}
}

// ComesBack reconnects the node and gives the user a new session.
func (m *Moody) ComesBack(p *User) {
	m.Is(session.Serving, 0)
	p.Sees("has a majority again")
	m.Seat().Regain()
}

// Watched returns the newest seat of a node.
type Watched struct {
	*fakecluster.Node
	last *fakecluster.Seat
}

// Open opens a seat and records it.
func (n *Watched) Open(who id.Identity, key id.Fingerprint, wake func()) session.Seat {
	s := n.Node.Open(who, key, wake).(*fakecluster.Seat)
	n.World.Mu.Lock()
	n.last = s
	n.World.Mu.Unlock()
	return s
}

// Seat returns the newest seat.
func (n *Watched) Seat() *fakecluster.Seat {
	n.World.Mu.Lock()
	defer n.World.Mu.Unlock()
	return n.last
}
