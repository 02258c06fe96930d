package year

import (
	"context"
	"errors"
	"slices"
	"time"

	"moniker/cluster"
	"moniker/fsm"
	"moniker/test/sim"
)

// event is something that operators or machines do in some weeks. It leaves all nodes
// running.
type event struct {
	name string
	in   func(week int) bool
	run  func(*year)
}

// calendar holds the events of a year, in their order within a week.
var calendar = []event{
	{"a node fell behind", every(1, 0), fallBehind},
	{"a node was replaced", every(4, 2), replaceNode},
	{"a node moved", every(9, 5), moveNode},
	{"a disk was full", every(6, 3), fillDisk},
	{"graces ended while nodes ran", every(26, 7), waitForGraces},
	{"messages expired while nodes ran", withArchive(every(lateWeeks+1, 0)), waitForExpiry},
	{"a backup was taken", every(26, 10), backUp},
	{"a backup was restored", every(26, 11), restoreBackup},
	{"a survivor was recovered", every(26, 17), recoverSurvivor},
	{"a user registered and never came back", between(18, 18), abandonName},
	{"a program was upgraded", between(20, 23), upgradeProgram},
	{"a program went back", between(21, 21), downgradeProgram},
	{"the feature level was raised", between(24, 24), raiseLevel},
	{"the archive began", between(archiveWeek, archiveWeek), beginArchive},
	{"the newest level was reached", between(38, 38), func(y *year) { y.upgradeAll(fsm.Newest) }},
	{"an archive was deleted", withArchive(every(6, 2)), harmArchive(deleteArchive)},
	{"an archive was damaged", withArchive(every(6, 4)), harmArchive(damageArchive)},
	{"an older archive was put back", withArchive(every(6, 5)), harmArchive(putArchiveBack)},
	{"an archive could not be written", withArchive(every(6, 0)), harmArchive(failArchive)},
	{"the CA was rotated", between(32, 33), rotateCA},
	{"removed nodes were forgotten", between(35, 35), awaitForgetting},
}

func every(n, first int) func(int) bool { return func(week int) bool { return week%n == first%n } }

func between(first, last int) func(int) bool {
	return func(week int) bool { return week >= first && week <= last }
}

func withArchive(in func(int) bool) func(int) bool {
	return func(week int) bool { return week > archiveWeek && in(week) }
}

// maxCompactionWait is how long fallBehind waits for the leader to delete entries, in virtual time.
const maxCompactionWait = 5 * time.Minute

// fallBehind stops a node until the others have deleted log entries that it lacks, and starts
// it again.
func fallBehind(y *year) {
	n := y.node()
	has := applied(n)
	y.stop(n, y.rand.IntN(2) == 0)
	stopped := time.Now()
	for leader := y.c.Leader(); leader.FirstIndex() <= has; leader = y.c.Leader() {
		if time.Since(stopped) > maxCompactionWait {
			y.t.Fatalf("week %d: %s does not compact its log: after %v of traffic it has applied entry %d, and still has the entries from %d on, "+
				"although %s stopped at entry %d. Check that it takes snapshots, and that their terms do not fall",
				y.week, leader.Name, maxCompactionWait, applied(leader), leader.FirstIndex(), n.Name, has)
		}
		y.live(max(1, y.acts/3))
	}
	y.start(n)
	y.did["a snapshot was installed"] += int(n.Counts().SnapshotsInstalled)
}

// abandonName registers a name whose owner never comes back. A new epoch begins all registrations
// anew, so the calendar must have none in the next 90 days.
func abandonName(y *year) {
	p, at := y.meet(true), y.c.Leader()
	p.away = weeks + 1
	v := y.connect(p, at)
	own := p.names[len(p.names)-1]
	y.c.Await(own+" is taken", func() bool { return y.take(v, own) })
	v.register()
	y.c.Await(own+" is registered", func() bool { return at.Of(own).Registered })
	y.leave(len(y.visits)-1, false)
}

// replaceNode removes a node, whose disk is lost, and lets its machine join anew.
func replaceNode(y *year) {
	old := y.node()
	through := y.node(old)
	if y.rand.IntN(2) == 0 { // it is dead already
		y.stop(old, false)
	}
	y.must(through.Do(fsm.RemoveMember{Node: old.ID}))
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	y.must(through.AwaitNoVote(ctx, old.ID))
	y.live(y.acts / 10)
	y.stop(old, false)
	y.start(y.c.Replace(old))
	y.c.AwaitVoters(len(y.c.Nodes))
}

// moveNode restarts a node with another address, which the others do not know.
func moveNode(y *year) {
	n := y.node()
	y.stop(n, y.rand.IntN(2) == 0)
	n.Port++
	y.start(n)
	y.c.AwaitVoters(len(y.c.Nodes))
}

// rotateCA gives the cluster a new CA while a node is down.
func rotateCA(y *year) {
	down := y.node()
	y.stop(down, false)
	leader := y.c.Leader()
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	ca, _, err := leader.RotateCA(ctx)
	y.must(err)
	y.start(down)
	y.c.Await("all nodes have the new CA", func() bool {
		return !slices.ContainsFunc(leader.Status(context.Background()).Nodes, func(s cluster.NodeStatus) bool { return s.CA.Fingerprint != ca })
	})
}

// awaitForgetting runs a week after a replacement, when the earlier ones are over 30 days ago.
func awaitForgetting(y *year) {
	y.c.Await("one removed node is remembered", func() (ok bool) {
		y.c.Leader().View(func(s *fsm.State) { ok = s.Members().Len() == len(y.c.Nodes)+1 })
		return ok
	})
}

// fillDisk ends a node because its disk is full, and starts it again with free space.
func fillDisk(y *year) {
	n := y.c.Leader()
	if y.rand.IntN(2) == 0 {
		n = y.node(n)
	}
	n.FillDisk()
	y.live(y.acts / 2)
	y.c.Await(n.Name+" has stopped, because its disk is full", func() bool { return !n.Running() })
	n.Full = false
	y.stop(n, false)
	y.start(n)
}

// waitForGraces lets the graces of people who lost their connections end while nodes run and
// others talk.
func waitForGraces(y *year) {
	for range 11 {
		time.Sleep(time.Minute) // virtual time
		y.live(1)
	}
}

// upgradeProgram restarts one node with a program of the next feature level. The level cannot
// be raised before all nodes have it.
func upgradeProgram(y *year) {
	for _, n := range y.c.Nodes {
		if n.Level > 1 {
			continue
		}
		if err := y.raise(2); !errors.Is(err, cluster.ErrHeldBack) {
			y.t.Errorf("week %d: %s does not know level 2, and raising it ends with: %v", y.week, n.Name, err)
		}
		y.stop(n, true)
		n.Level = 2
		y.start(n)
		return
	}
}

// downgradeProgram restarts one of the upgraded nodes with the program that it had before.
func downgradeProgram(y *year) {
	i := slices.IndexFunc(y.c.Nodes, func(n *sim.Node) bool { return n.Level == 2 })
	y.stop(y.c.Nodes[i], true)
	y.c.Nodes[i].Level = 1
	y.start(y.c.Nodes[i])
}

// raiseLevel switches the cluster to the feature level that all nodes have now.
func raiseLevel(y *year) {
	y.must(y.raise(2))
	y.c.Level = 2
}

// upgradeAll restarts each node with a program of a feature level, and switches the cluster to that level.
func (y *year) upgradeAll(level uint64) {
	for _, n := range y.c.Nodes {
		y.stop(n, true)
		n.Level = level
		y.start(n)
	}
	y.must(y.raise(level))
	y.c.Level = level
}

func (y *year) raise(level uint64) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	return y.node().RaiseLevel(ctx, level, "")
}
