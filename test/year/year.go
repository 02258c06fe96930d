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
	regulars     = 24  // people who come again
	roomMessages = 200 // that a room keeps, so that a year has more
)

// year is a cluster with its users, and all that is known of them.
type year struct {
	t        testing.TB
	c        *sim.Cluster
	rand     *rand.Rand
	acts     int // of users in a week
	week     int
	monday   time.Time // when the week began
	people   []*person
	visits   []*visit
	said     int
	mu       sync.Mutex // guards the lines' answers
	lines    []*line
	grants   []grant
	refusals []refusal
	record   *record
	epochs   []epoch
	backup   *sim.Backup
	keeps    int              // messages that the state keeps of a room
	ends     map[int]id.Index // the last entry of each week
	archives *archives        // nil below feature level 3
	did      map[string]int   // how often something happened that a year must have
}

// found starts a cluster whose nodes know only feature level 1.
func found(t testing.TB, o Options) *year {
	y := &year{
		t: t, rand: rand.New(rand.NewPCG(o.Seed, 0)), acts: o.Acts, record: newRecord(), did: map[string]int{}, keeps: roomMessages, ends: map[int]id.Index{},
		c: sim.NewWith(t, 3, sim.Options{OnDisk: true, Level: 1, Logger: o.Logger, Tune: func(c *raft.Config) {
			// A node that is away for some minutes needs a snapshot.
			c.SnapshotThreshold, c.TrailingLogs, c.SnapshotInterval = 16, 8, time.Second
		}}),
	}
	y.must(y.c.Nodes[0].Do(fsm.SetSetting{Name: setting.LimitRoomMessages, Value: roomMessages}))
	for i := range regulars {
		y.meet(i%2 == 0)
	}
	return y
}

// Options are the settings of a year.
type Options struct {
	Seed   uint64
	Weeks  int                            // if not zero, only the first weeks are simulated
	Acts   int                            // how often users act in a week, beside what they do during events
	Logger func(node string) hclog.Logger // if nil, nothing is logged
}

// Play simulates a year. It must be called in a synctest bubble.
func Play(t testing.TB, o Options) {
	y := found(t, o)
	defer y.c.Close()
	for y.week = 1; y.week <= cmp.Or(o.Weeks, weeks); y.week++ {
		y.playWeek()
		y.report(y.check())
		y.rest()
	}
	if o.Weeks == 0 {
		y.checkEffort()
	}
}

// playWeek has some minutes of traffic, with the events of the week.
func (y *year) playWeek() {
	y.monday = time.Now()
	stranger := y.meet(false)
	defer func() { stranger.away = weeks + 1 }()
	for _, p := range y.people {
		if y.rand.IntN(30) == 0 {
			p.away = y.week + 1 + y.rand.IntN(20)
		}
	}
	y.live(y.acts / 2)
	for _, e := range calendar {
		if e.in(y.week) {
			y.did[e.name]++
			e.run(y)
			y.live(y.acts / 10)
		}
	}
	y.live(y.acts / 2)
}

// rest stops all nodes, lets the rest of the week pass at once, and starts them again.
func (y *year) rest() {
	y.stopAll()
	for _, n := range y.c.Nodes {
		y.ends[y.week] = max(y.ends[y.week], applied(n))
	}
	if y.archives != nil {
		y.archives.allowExpiry(y.week + 1)
	}
	y.c.Idle(weekTime - time.Since(y.monday))
	y.startAll()
}

// stopAll stops all nodes in a random order, some of them gracefully.
func (y *year) stopAll() {
	nodes := slices.Clone(y.c.Nodes)
	y.rand.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	for _, n := range nodes {
		y.stop(n, y.rand.IntN(2) == 0)
	}
}

func (y *year) startAll() {
	for _, n := range y.c.Nodes {
		if !n.Running() {
			n.Start()
		}
	}
	for _, n := range y.c.Nodes {
		y.c.Await(n.Name+" serves", n.Serves)
	}
}

// stop stops a node. Its users lose their connections.
func (y *year) stop(n *sim.Node, gracefully bool) {
	if gracefully {
		n.Stop()
	} else {
		n.Crash()
	}
	y.record.close(n.Node)
	if y.archives != nil {
		y.archives.newest() // the next process begins further back
	}
	y.visits = slices.DeleteFunc(y.visits, func(v *visit) bool { return v.at == n })
}

// start starts a node, unless it runs, and waits until it serves.
func (y *year) start(n *sim.Node) {
	if !n.Running() {
		n.Start()
	}
	y.c.Await(n.Name+" serves", n.Serves)
}

// listen reads what the nodes have applied.
func (y *year) listen() {
	for _, n := range y.c.Nodes {
		if n.Running() {
			y.record.read(n.Node)
		}
	}
}

// node returns a random node that serves, except the given ones. It is nil if there is none.
func (y *year) node(but ...*sim.Node) *sim.Node {
	serving := slices.DeleteFunc(y.c.Others(but...), func(n *sim.Node) bool { return !n.Running() || !n.Serves() })
	if len(serving) == 0 {
		return nil
	}
	return serving[y.rand.IntN(len(serving))]
}

func (y *year) must(err error) {
	y.t.Helper()
	if err != nil {
		y.t.Fatalf("week %d: %v", y.week, err)
	}
}

// report fails the test for each broken law.
func (y *year) report(broken []string) {
	y.t.Helper()
	for i, b := range broken {
		if i == 10 {
			y.t.Fatalf("week %d: and %d more", y.week, len(broken)-i)
		}
		y.t.Errorf("week %d: %s", y.week, b)
	}
	if len(broken) > 0 {
		y.t.FailNow()
	}
}
