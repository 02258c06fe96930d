package push

import (
	"context"
	"crypto/ed25519"
	"slices"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"golang.org/x/crypto/ssh"

	"moniker/cmd/moniker/node/frontadapter"
	"moniker/sshfront"
	"moniker/sshfront/chat/host"
	"moniker/test/sim"
	"moniker/transport/memnet"
)

// raftTimeout is longer than in production, because heartbeats take most of a run's CPU time.
const raftTimeout = 3 * time.Second

// stepDown is how long an isolated leader may believe that it has a majority. It waits 5 s for slow followers before
// its lease begins to run out.
const stepDown = 5*time.Second + raftTimeout + poll

// leader identifies a node in one term. The zero value means that there is no leader.
type leader struct {
	node string
	term uint64
}

// nodes is a cluster with a front end on each running node.
type nodes struct {
	*run
	cluster   *sim.Cluster
	server    *ntfy
	stopFront map[*sim.Node]func()
	isolated  []*sim.Node
	leaders   timeline[leader] // the result of serving
}

func startNodes(r *run, server *ntfy) *nodes {
	ns := &nodes{run: r, server: server, stopFront: map[*sim.Node]func(){}}
	ns.cluster = sim.NewWithRaftTuning(r.T, 3, func(c *raft.Config) {
		c.HeartbeatTimeout, c.ElectionTimeout, c.LeaderLeaseTimeout = raftTimeout, raftTimeout, raftTimeout
		c.CommitTimeout = raftTimeout
	})
	for _, n := range ns.cluster.Nodes {
		ns.startFront(n)
	}
	return ns
}

func (ns *nodes) startFront(n *sim.Node) {
	key, err := ssh.NewSignerFromKey(ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)))
	ns.must(err)
	process := n.Node
	front, err := sshfront.New(sshfront.Config{
		HostKeys: func() []ssh.Signer { return []ssh.Signer{key} },
		Config: host.Config{
			NodeName: n.Name, Cluster: frontadapter.Cluster(process), Archive: n.Archive(), Now: n.Clock.Now,
			Health:  func() host.Health { return frontadapter.Health(process) },
			PushURL: "http://ntfy.invalid", PushTransport: link{ns.server, func() leader { return inCurrentTerm(n) }},
		},
	})
	ns.must(err)
	ln, err := memnet.New().Host(n.Name).Listen(n.Name + ":22")
	ns.must(err)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error)
	go func() { done <- front.Serve(ctx, ln) }()
	ns.stopFront[n] = func() {
		cancel()
		<-done
		delete(ns.stopFront, n)
	}
}

func inCurrentTerm(n *sim.Node) leader { return leader{n.Name, n.Inspector().Raft.CurrentTerm()} }

func (ns *nodes) close() {
	for _, stop := range ns.stopFront {
		stop()
	}
	ns.cluster.Close()
}

// serving returns the leader if it serves and the faults leave it a majority, or else nil.
func (ns *nodes) serving() *sim.Node {
	connected := slices.DeleteFunc(ns.cluster.Others(ns.isolated...), func(n *sim.Node) bool { return !n.Running() })
	for _, n := range connected {
		if len(connected) >= 2 && n.Inspector().Raft.State() == raft.Leader && n.IsServing() {
			ns.leaders.set(inCurrentTerm(n))
			return n
		}
	}
	ns.leaders.set(leader{})
	return nil
}

// wait lets time pass, and records the leaders.
func (ns *nodes) wait(d time.Duration) {
	for ; d > 0; d -= time.Second {
		ns.serving()
		synctest.Sleep(min(d, time.Second))
	}
}

func (ns *nodes) awaitLeader() *sim.Node {
	var n *sim.Node
	ns.cluster.Await("a leader serves", func() bool {
		n = ns.serving()
		return n != nil
	})
	return n
}

func (ns *nodes) killLeader()    { ns.kill(ns.awaitLeader()) }
func (ns *nodes) killFollowers() { ns.kill(ns.cluster.Others(ns.awaitLeader())...) }
func (ns *nodes) isolateLeader() { ns.isolate(ns.awaitLeader()) }
func (ns *nodes) isolateAll()    { ns.isolate(ns.cluster.Nodes...) }

// restartLeader stops the leader gracefully, so that it hands over.
func (ns *nodes) restartLeader() {
	n := ns.awaitLeader()
	ns.record("restart %s", n.Name)
	ns.leaders.set(leader{})
	ns.stopFront[n]()
	n.Stop()
	ns.heal()
}

func (ns *nodes) kill(victims ...*sim.Node) {
	ns.leaders.set(leader{})
	for _, n := range victims {
		if n.Running() {
			ns.record("kill %s", n.Name)
			ns.stopFront[n]()
			n.Crash()
		}
	}
}

func (ns *nodes) isolate(victims ...*sim.Node) {
	for _, n := range victims {
		ns.record("isolate %s", n.Name)
		ns.cluster.Isolate(n)
		ns.isolated = append(ns.isolated, n)
	}
	ns.wait(stepDown)
}

func (ns *nodes) heal() {
	ns.record("heal")
	ns.cluster.Net.HealAll()
	ns.isolated = nil
	for _, n := range ns.cluster.Nodes {
		if !n.Running() {
			n.Start()
			ns.startFront(n)
		}
	}
	ns.wait(stepDown) // the returning nodes may cause an election
}
