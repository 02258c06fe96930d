package moves

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/cmd/moniker/node/frontadapter"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront"
	"moniker/sshfront/chat/host"
	"moniker/test/sim"
	"moniker/test/support/testkey"
)

// laptop is the host of all clients.
const laptop = "laptop"

// nodes is a cluster with a front end on each node. The clients use the cluster's simulated network.
type nodes struct {
	*sim.Cluster
	t         *testing.T
	proposals atomic.Int64 // the commands that the front ends have proposed without a seat

	onlyListed atomic.Pointer[sim.Node] // if set, bots and bridges know no other node, and therefore stay
}

func startNodes(t *testing.T) *nodes {
	ns := &nodes{Cluster: sim.New(t, 3), t: t}
	t.Cleanup(ns.Close)
	ns.set(setting.RateBurst, 10_000)
	for _, n := range ns.Nodes {
		ns.startFront(n)
	}
	return ns
}

func (ns *nodes) must(err error) {
	ns.t.Helper()
	if err != nil {
		ns.t.Fatal(err)
	}
}

func (ns *nodes) set(name setting.Name, value int64) {
	ns.t.Helper()
	ns.must(ns.Leader().Do(fsm.SetSetting{Name: name, Value: value}))
}

func (ns *nodes) startFront(n *sim.Node) {
	server, err := sshfront.New(sshfront.Config{HostKeys: testkey.HostKeys, Config: host.Config{
		NodeName: n.Name, Cluster: proposalCounter{frontadapter.Cluster(n.Node), &ns.proposals}, Archive: n.Archive(), Now: n.Clock.Now,
		Health: func() host.Health { return frontadapter.Health(n.Node) },
	}})
	ns.must(err)
	listener, err := ns.Net.Host(n.Name).Listen(":22")
	ns.must(err)
	done := make(chan error)
	go func() { done <- server.Serve(ns.t.Context(), listener) }()
	ns.t.Cleanup(func() { <-done })
}

type proposalCounter struct {
	host.Cluster
	count *atomic.Int64
}

func (c proposalCounter) Propose(ctx context.Context, command fsm.Command) (fsm.Answer, error) {
	c.count.Add(1)
	return c.Cluster.Propose(ctx, command)
}

func (ns *nodes) names() (all []string) {
	for _, n := range ns.Nodes {
		all = append(all, n.Name)
	}
	return all
}

func (ns *nodes) listedNames() []string {
	if n := ns.onlyListed.Load(); n != nil {
		return []string{n.Name}
	}
	return ns.names()
}

// dial connects a user to a node.
func (ns *nodes) dial(ctx context.Context, nick, node string) (*ssh.Client, error) {
	conn, err := ns.Net.Host(laptop).Dial(ctx, node+":22")
	if err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	return testkey.Handshake(conn, testkey.Login(nick, nick))
}

// cutFromClients stalls the clients' connections to some nodes.
func (ns *nodes) cutFromClients(victims ...*sim.Node) {
	for _, n := range victims {
		ns.Net.Cut(laptop, n.Name)
		ns.Net.Cut(n.Name, laptop)
	}
}

// heal ends all faults, and lets the nodes propose what they still hold.
func (ns *nodes) heal() {
	ns.Net.HealAll()
	ns.Await("all nodes serve", func() bool {
		return !slices.ContainsFunc(ns.Nodes, func(n *sim.Node) bool { return !n.IsServing() })
	})
	synctest.Sleep(3 * time.Second)
}

// holds evaluates a condition on the newest state of any node.
func (ns *nodes) holds(condition func(*fsm.State) bool) bool {
	return fsm.Query(ns.newest().View, condition)
}

func (ns *nodes) newest() *sim.Node {
	applied := func(n *sim.Node) id.Index { return fsm.Query(n.View, (*fsm.State).Applied) }
	return slices.MaxFunc(ns.Nodes, func(a, b *sim.Node) int { return int(applied(a)) - int(applied(b)) })
}

// nodeOf returns the node of a user's newest session, or nil.
func (ns *nodes) nodeOf(nick string) (found *sim.Node) {
	ns.newest().View(func(st *fsm.State) {
		var newest id.Index
		for _, s := range st.Lease().SessionsOf(testkey.ID(nick)) {
			row, _ := st.Lease().Session(s)
			incarnation, _ := st.Lease().Incarnation(s.Incarnation)
			if row.Began > newest {
				newest = row.Began
				found = ns.Nodes[slices.IndexFunc(ns.Nodes, func(n *sim.Node) bool { return n.ID == incarnation.Node })]
			}
		}
	})
	return found
}
