package year

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/test/sim"
)

const (
	weeks        = 52
	weekTime     = 7 * 24 * time.Hour
	regularUsers = 24 // users who return throughout the year
	roomMessages = 20 // in-memory messages per place; low enough that most of the history is only in the archives
)

// simulation holds a simulated cluster, its users, and everything recorded about them.
type simulation struct {
	t              testing.TB
	c              *sim.Cluster
	rand           *rand.Rand
	actionsPerWeek int
	week           int
	weekStart      time.Time
	users          []*user
	conns          []*connection
	postCount      int
	mu             sync.Mutex // guards the responses stored in posts
	posts          []*postAttempt
	grants         []grant
	refusals       []refusal
	eventLog       *eventLog
	epochs         []epoch
	backup         *sim.Backup
	weekEndIndex   map[int]id.Index // the last entry of each week
	archives       *archiveChecker
	scenarioCounts map[string]int // how often each scenario has occurred
}

// newSimulation bootstraps a cluster of three nodes.
func newSimulation(t testing.TB, o Options) *simulation {
	y := &simulation{
		t: t, rand: rand.New(rand.NewPCG(o.Seed, 0)), actionsPerWeek: o.ActionsPerWeek, eventLog: newEventLog(),
		scenarioCounts: map[string]int{}, weekEndIndex: map[int]id.Index{},
		c: sim.NewWithOptions(t, 3, sim.Options{OnDisk: true, Logger: o.Logger, Tune: func(c *raft.Config) {
			// Compact aggressively, so that a node that is down for a few minutes needs a snapshot.
			c.SnapshotThreshold, c.TrailingLogs, c.SnapshotInterval = 16, 8, time.Second
		}}),
	}
	y.must(y.c.Nodes[0].Do(fsm.SetSetting{Name: setting.LimitRoomMessages, Value: roomMessages}))
	y.archives = newArchiveChecker(y)
	for i := range regularUsers {
		y.addUser(i%2 == 0)
	}
	return y
}

// Options configures a simulated year.
type Options struct {
	Seed           uint64
	Weeks          int                            // if not zero, only this many weeks are simulated
	ActionsPerWeek int                            // user actions per week, not counting those during calendar events
	Logger         func(node string) hclog.Logger // if nil, nothing is logged
}

// numFixedSeeds is the number of seeds, from 1, whose years must cover every scenario. Another seed can miss a scenario
// by chance.
const numFixedSeeds = 5

// Run simulates a year. It must be called in a synctest bubble.
func Run(t testing.TB, o Options) {
	y := newSimulation(t, o)
	defer y.c.Close()
	for y.week = 1; y.week <= cmp.Or(o.Weeks, weeks); y.week++ {
		y.runWeek()
		y.failOnViolations(y.checkInvariants())
		y.skipRestOfWeek()
	}
	if o.Weeks == 0 && o.Seed <= numFixedSeeds {
		y.checkScenarioCoverage()
	}
}

// runWeek runs a few minutes of traffic and the week's calendar events.
func (y *simulation) runWeek() {
	y.weekStart = time.Now()
	oneTimeUser := y.addUser(false)
	defer func() { oneTimeUser.awayUntil = weeks + 1 }()
	for _, p := range y.users {
		if y.rand.IntN(30) == 0 {
			p.awayUntil = y.week + 1 + y.rand.IntN(20)
		}
	}
	y.runTraffic(y.actionsPerWeek / 2)
	for _, e := range calendar {
		if e.isDue(y.week) {
			y.scenarioCounts[e.name]++
			e.run(y)
			y.runTraffic(y.actionsPerWeek / 10)
		}
	}
	y.runTraffic(y.actionsPerWeek / 2)
}

// skipRestOfWeek stops all nodes, fast-forwards to the end of the week, and restarts them.
func (y *simulation) skipRestOfWeek() {
	y.stopAll()
	for _, n := range y.c.Nodes {
		y.weekEndIndex[y.week] = max(y.weekEndIndex[y.week], appliedIndex(n))
	}
	y.archives.allowExpiry(y.week + 1)
	y.c.FastForward(weekTime - time.Since(y.weekStart))
	y.startAll()
}

// stopAll stops all nodes in a random order, some of them gracefully.
func (y *simulation) stopAll() {
	nodes := slices.Clone(y.c.Nodes)
	y.rand.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	for _, n := range nodes {
		y.stop(n, y.rand.IntN(2) == 0)
	}
}

func (y *simulation) startAll() {
	for _, n := range y.c.Nodes {
		if !n.Running() {
			n.Start()
		}
	}
	for _, n := range y.c.Nodes {
		y.c.Await(n.Name+" serves", n.IsServing)
	}
}

// stop stops a node. Its users lose their connections.
func (y *simulation) stop(n *sim.Node, gracefully bool) {
	if gracefully {
		n.Stop()
	} else {
		n.Crash()
	}
	y.eventLog.drainFeed(n.Node)
	y.archives.maxAppliedIndex() // record the applied index, because the restarted process begins at a lower one
	y.conns = slices.DeleteFunc(y.conns, func(v *connection) bool { return v.node == n })
}

// start starts a node if it is not running, and waits until it is serving.
func (y *simulation) start(n *sim.Node) {
	if !n.Running() {
		n.Start()
	}
	y.c.Await(n.Name+" serves", n.IsServing)
}

// collectEvents records the events that the running nodes have applied.
func (y *simulation) collectEvents() {
	for _, n := range y.c.Nodes {
		if n.Running() {
			y.eventLog.readFeed(n.Node)
		}
	}
}

// randomServingNode returns a random serving node other than the given ones, or nil if there is none.
func (y *simulation) randomServingNode(except ...*sim.Node) *sim.Node {
	serving := slices.DeleteFunc(y.c.Others(except...), func(n *sim.Node) bool { return !n.Running() || !n.IsServing() })
	if len(serving) == 0 {
		return nil
	}
	return serving[y.rand.IntN(len(serving))]
}

func (y *simulation) must(err error) {
	y.t.Helper()
	if err != nil {
		y.t.Fatalf("week %d: %v", y.week, err)
	}
}

// failOnViolations reports the violations and stops the test if there are any.
func (y *simulation) failOnViolations(violations []string) {
	y.t.Helper()
	for i, b := range violations {
		if i == 10 {
			y.t.Fatalf("week %d: and %d more", y.week, len(violations)-i)
		}
		y.t.Errorf("week %d: %s", y.week, b)
	}
	if len(violations) > 0 {
		y.t.FailNow()
	}
}
