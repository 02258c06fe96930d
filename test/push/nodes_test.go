package push

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"moniker/cmd/moniker/node/frontadapter"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront"
	"moniker/sshfront/chat/calls/push"
	"moniker/sshfront/chat/host"
	"moniker/test/sim"
	"moniker/test/support/fake"
	"moniker/test/support/testkey"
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

// A node that runs without a push URL has one of these in place of ntfy's behaviour.
const (
	noURL   behaviour = "no --push"
	pushOff behaviour = "--push off"
)

// voter is the true state of a node, which the node itself may not know yet.
type voter struct {
	name      string
	process   int       // zero while the node is down
	connected bool      // it runs and is not isolated
	reach     behaviour // what becomes of its pushes
}

// situation is the true state of the cluster.
type situation struct {
	leader leader
	voters [3]voter
}

func (s situation) of(node string) voter {
	for _, v := range s.voters {
		if v.name == node {
			return v
		}
	}
	return voter{}
}

// majority returns the voters that run and are not isolated. They are a majority if there is a leader.
func (s situation) majority() []voter {
	return filter(s.voters[:], func(v voter) bool { return v.connected })
}

// canRing reports whether the leader reaches ntfy, or a voter that does can stand in. A 429 calls for no stand-in.
func (s situation) canRing() bool {
	anyVoter := func(b behaviour) bool {
		return slices.ContainsFunc(s.majority(), func(v voter) bool { return v.reach == b })
	}
	return s.of(s.leader.node).reach == accepts || anyVoter(accepts) && !anyVoter(limits)
}

// isOutage reports whether a majority that is meant to push cannot ring phones.
func (s situation) isOutage() bool {
	isMeantToPush := slices.ContainsFunc(s.majority(), func(v voter) bool { return v.reach != pushOff })
	return s.leader != leader{} && isMeantToPush && !s.canRing()
}

// replica holds a node's applied index, and whether it serves.
type replica struct {
	serves  bool
	applied id.Index
}

// front is the front end of a running node.
type front struct {
	process  int
	listener *fake.Listener
	stop     func()
}

// nodes is a cluster with a front end on each running node.
type nodes struct {
	*run
	cluster    *sim.Cluster
	server     *ntfy
	fronts     map[*sim.Node]front
	processes  int
	withoutURL map[*sim.Node]behaviour // takes effect when the node starts
	isolated   []*sim.Node
	leaders    timeline[leader] // the result of serving
	situations timeline[situation]
	upheavals  []time.Time                   // when nodes were stopped, isolated or brought back
	replicas   map[string]*timeline[replica] // by node

	stalledUntil atomic.Pointer[time.Time]
}

func startNodes(r *run) *nodes {
	ns := &nodes{run: r, server: &ntfy{}, fronts: map[*sim.Node]front{}, withoutURL: map[*sim.Node]behaviour{}}
	ns.cluster = sim.NewWithRaftTuning(r.T, 3, func(c *raft.Config) {
		c.HeartbeatTimeout, c.ElectionTimeout, c.LeaderLeaseTimeout = raftTimeout, raftTimeout, raftTimeout
		c.CommitTimeout = raftTimeout
	})
	ns.replicas = map[string]*timeline[replica]{}
	for _, n := range ns.cluster.Nodes {
		ns.replicas[n.Name] = &timeline[replica]{}
		ns.startFront(n)
	}
	return ns
}

func (ns *nodes) startFront(n *sim.Node) {
	ns.processes++
	process := n.Node
	config := host.Config{
		NodeName: n.Name, Cluster: frontadapter.Cluster(process), Archive: n.Archive(), Now: n.Clock.Now,
		Health: func() host.Health { return frontadapter.Health(process) },
		Push: push.Options{
			Reports:   frontadapter.PushReports(process),
			Transport: link{ns.server, ns.processes, func() leader { return inCurrentTerm(n) }},
			Off:       ns.withoutURL[n] == pushOff,
			CallText:  ns.pushText,
		},
	}
	if ns.withoutURL[n] == "" {
		config.Push.URL, config.Push.Token = serverURL, token
	}
	if ns.plant != nil {
		ns.plant(&config, ns.cluster, n)
	}
	config.Cluster = ns.withStall(config.Cluster)
	server, err := sshfront.New(sshfront.Config{HostKeys: testkey.HostKeys, Config: config})
	ns.must(err)
	listener := fake.Listen()
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error)
	go func() { done <- server.Serve(ctx, listener) }()
	ns.fronts[n] = front{ns.processes, listener, func() {
		cancel()
		<-done
		delete(ns.fronts, n)
	}}
}

// tapInterceptor hands each tap to a function. Other commands pass unchanged.
type tapInterceptor struct {
	host.Cluster
	propose func(context.Context, fsm.Tap) (fsm.Answer, error)
}

func (i tapInterceptor) Propose(ctx context.Context, command fsm.Command) (fsm.Answer, error) {
	if tap, isTap := command.(fsm.Tap); isTap {
		return i.propose(ctx, tap)
	}
	return i.Cluster.Propose(ctx, command)
}

// withStall holds each tap until stalledUntil, after its node has checked it. Only the state machine can then refuse it.
func (ns *nodes) withStall(next host.Cluster) host.Cluster {
	return tapInterceptor{next, func(ctx context.Context, tap fsm.Tap) (fsm.Answer, error) {
		if until := ns.stalledUntil.Load(); until != nil {
			time.Sleep(time.Until(*until))
		}
		return next.Propose(ctx, tap)
	}}
}

// observe records the situation under the given leader.
func (ns *nodes) observe(l leader) {
	s := situation{leader: l}
	for i, n := range ns.cluster.Nodes {
		s.voters[i] = voter{
			name: n.Name, process: ns.fronts[n].process, connected: n.Running() && !slices.Contains(ns.isolated, n),
			reach: cmp.Or(ns.withoutURL[n], ns.server.behaviourTo(n.Name)),
		}
		var r replica
		if n.Running() {
			r = replica{n.IsServing(), fsm.Query(n.View, (*fsm.State).Applied)}
		}
		ns.replicas[n.Name].set(r)
	}
	ns.leaders.set(l)
	ns.situations.set(s)
}

// upheave records an act that may cause an election.
func (ns *nodes) upheave(format string, args ...any) {
	ns.record(format, args...)
	ns.upheavals = append(ns.upheavals, time.Now())
}

func inCurrentTerm(n *sim.Node) leader { return leader{n.Name, n.Inspector().Raft.CurrentTerm()} }

func (ns *nodes) stopFronts() {
	for _, f := range ns.fronts {
		f.stop()
	}
}

func (ns *nodes) close() {
	ns.stopFronts()
	ns.cluster.Close()
}

// serving returns the leader if it serves and the faults leave it a majority, or else nil.
func (ns *nodes) serving() *sim.Node {
	connected := slices.DeleteFunc(ns.cluster.Others(ns.isolated...), func(n *sim.Node) bool { return !n.Running() })
	for _, n := range connected {
		if len(connected) >= 2 && n.Inspector().Raft.State() == raft.Leader && n.IsServing() {
			ns.observe(inCurrentTerm(n))
			return n
		}
	}
	ns.observe(leader{})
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

func (ns *nodes) restartLeader() { ns.restart(ns.awaitLeader(), ns.withoutURL[ns.awaitLeader()]) }

// restart stops a node gracefully, so that a leader hands over. The node then runs as noURL or pushOff says, or with a
// URL if the option is empty.
func (ns *nodes) restart(n *sim.Node, option behaviour) {
	ns.upheave("restart %s %s", n.Name, option)
	ns.observe(leader{})
	if n.Running() {
		ns.fronts[n].stop()
		n.Stop()
	}
	ns.withoutURL[n] = option
	ns.heal()
}

func (ns *nodes) kill(victims ...*sim.Node) {
	ns.observe(leader{})
	for _, n := range victims {
		if n.Running() {
			ns.upheave("kill %s", n.Name)
			ns.fronts[n].stop()
			n.Crash()
		}
	}
}

func (ns *nodes) isolate(victims ...*sim.Node) {
	for _, n := range victims {
		ns.upheave("isolate %s", n.Name)
		ns.cluster.Isolate(n)
		ns.isolated = append(ns.isolated, n)
	}
	ns.wait(stepDown)
}

// heal brings back the nodes that are down or isolated.
func (ns *nodes) heal() {
	if len(ns.isolated) == 0 && len(ns.fronts) == len(ns.cluster.Nodes) {
		return
	}
	ns.upheave("heal")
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

// sleep lets a long time pass with all nodes down, which takes no CPU time. The nodes then find that time in their log.
func (ns *nodes) sleep(d time.Duration) {
	ns.kill(ns.cluster.Nodes...)
	ns.serving()
	synctest.Sleep(d)
	ns.upheave("wake up after %v", d)
	for _, n := range ns.cluster.Nodes {
		n.Clock.Skew(-d) // FastForward adds d again
	}
	ns.cluster.FastForward(d)
	for _, n := range filter(ns.cluster.Nodes, (*sim.Node).Running) {
		ns.startFront(n)
	}
	ns.heal()
	ns.awaitLeader()
}

// setNtfy changes how ntfy treats some nodes.
func (ns *nodes) setNtfy(b behaviour, affected ...*sim.Node) {
	for _, n := range affected {
		ns.record("ntfy to %s: %s", n.Name, b)
		ns.server.behave(n.Name, b)
	}
	ns.serving()
}
