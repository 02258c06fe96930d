package year

import (
	"context"
	"slices"
	"time"

	"moniker/cluster"
	"moniker/fsm"
)

// calendarEvent is an operator action or a machine failure that occurs in certain weeks. It must leave all nodes
// running.
type calendarEvent struct {
	name  string
	isDue func(week int) bool
	run   func(*simulation)
}

// calendar holds the events of a year, in their order within a week.
var calendar = []calendarEvent{
	{"a node fell behind", everyNWeeks(1, 0), stopNodeUntilLogCompacted},
	{"a node was replaced", everyNWeeks(4, 2), replaceNode},
	{"a node moved", everyNWeeks(9, 5), changeNodeAddress},
	{"a disk was full", everyNWeeks(6, 3), fillDisk},
	{"graces ended while nodes ran", everyNWeeks(26, 7), waitForGracePeriods},
	{"messages expired while nodes ran", everyNWeeks(expiryDelayWeeks+1, 0), waitForExpiry},
	{"a backup was taken", everyNWeeks(26, 10), backUp},
	{"a backup was restored", everyNWeeks(26, 11), restoreBackup},
	{"a survivor was recovered", everyNWeeks(26, 17), recoverFromSurvivingNode},
	{"a user registered and never came back", betweenWeeks(18, 18), abandonNickname},
	{"all nodes were restarted in turn", everyNWeeks(13, 12), restartNodesInTurn},
	{"an archive was deleted", everyNWeeks(6, 2), archiveFaultEvent(deleteArchive)},
	{"an archive was damaged", everyNWeeks(6, 4), archiveFaultEvent(damageArchive)},
	{"an older archive was put back", everyNWeeks(6, 5), archiveFaultEvent(rollBackArchive)},
	{"an archive could not be written", everyNWeeks(6, 0), archiveFaultEvent(failArchiveWrites)},
	{"the CA was rotated", betweenWeeks(32, 33), rotateCA},
	{"removed nodes were forgotten", betweenWeeks(35, 35), awaitRemovedNodesPruned},
}

func everyNWeeks(n, first int) func(int) bool {
	return func(week int) bool { return week%n == first%n }
}

func betweenWeeks(first, last int) func(int) bool {
	return func(week int) bool { return week >= first && week <= last }
}

// maxCompactionWait is how long stopNodeUntilLogCompacted waits for the leader to delete entries, in virtual time.
const maxCompactionWait = 5 * time.Minute

// stopNodeUntilLogCompacted stops a node and restarts it once the other nodes have compacted away log entries that
// the stopped node still needs.
func stopNodeUntilLogCompacted(y *simulation) {
	n := y.randomServingNode()
	has := appliedIndex(n)
	y.stop(n, y.rand.IntN(2) == 0)
	stopped := time.Now()
	for leader := y.c.Leader(); leader.FirstIndex() <= has; leader = y.c.Leader() {
		if time.Since(stopped) > maxCompactionWait {
			y.t.Fatalf("week %d: %s does not compact its log: after %v of traffic it has applied entry %d, and still has the entries from %d on, "+
				"although %s stopped at entry %d. Check that it takes snapshots, and that their terms do not fall",
				y.week, leader.Name, maxCompactionWait, appliedIndex(leader), leader.FirstIndex(), n.Name, has)
		}
		y.runTraffic(max(1, y.actionsPerWeek/3))
	}
	y.start(n)
	y.scenarioCounts["a snapshot was installed"] += int(n.Counts().SnapshotsInstalled)
}

// abandonNickname registers a nickname whose owner never returns, so that the registration expires after 90 days. The
// calendar must not start a new epoch during those days, because a new epoch restarts all registration periods.
func abandonNickname(y *simulation) {
	p, at := y.addUser(true), y.c.Leader()
	p.awayUntil = weeks + 1
	v := y.connect(p, at)
	own := p.names[len(p.names)-1]
	y.c.Await(own+" is taken", func() bool { return y.claimNick(v, own) })
	v.register()
	y.c.Await(own+" is registered", func() bool { return at.NickStatus(own).Registered })
	y.disconnect(len(y.conns)-1, false)
}

// replaceNode removes a node whose disk is lost, and rejoins its machine as a new node.
func replaceNode(y *simulation) {
	old := y.randomServingNode()
	through := y.randomServingNode(old)
	if y.rand.IntN(2) == 0 { // sometimes the node is already down when it is removed
		y.stop(old, false)
	}
	y.must(through.Do(fsm.RemoveMember{Node: old.ID}))
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	y.must(through.AwaitNoVote(ctx, old.ID))
	y.runTraffic(y.actionsPerWeek / 10)
	y.stop(old, false)
	y.start(y.c.Replace(old))
	y.c.AwaitVoters(len(y.c.Nodes))
}

// changeNodeAddress restarts a node with another address, which the others do not know.
func changeNodeAddress(y *simulation) {
	n := y.randomServingNode()
	y.stop(n, y.rand.IntN(2) == 0)
	n.Port++
	y.start(n)
	y.c.AwaitVoters(len(y.c.Nodes))
}

// rotateCA gives the cluster a new CA while a node is down.
func rotateCA(y *simulation) {
	down := y.randomServingNode()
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

// awaitRemovedNodesPruned waits until the cluster has pruned all removed nodes but one from its member list. The
// calendar runs it a week after a node was replaced, when every other removal is over 30 days old.
func awaitRemovedNodesPruned(y *simulation) {
	y.c.Await("one removed node is remembered", func() (ok bool) {
		y.c.Leader().View(func(s *fsm.State) { ok = s.Members().Len() == len(y.c.Nodes)+1 })
		return ok
	})
}

// fillDisk fills a node's disk until the node halts, and then restarts it with free space.
func fillDisk(y *simulation) {
	n := y.c.Leader()
	if y.rand.IntN(2) == 0 {
		n = y.randomServingNode(n)
	}
	n.FillDisk()
	y.runTraffic(y.actionsPerWeek / 2)
	y.c.Await(n.Name+" has stopped, because its disk is full", func() bool { return !n.Running() })
	n.DiskFull = false
	y.stop(n, false)
	y.start(n)
}

// waitForGracePeriods runs the cluster under light traffic until the grace periods of disconnected users have
// expired.
func waitForGracePeriods(y *simulation) {
	for range 11 {
		time.Sleep(time.Minute) // virtual time
		y.runTraffic(1)
	}
}

// restartNodesInTurn restarts one node after the other while users chat, as a rolling upgrade does.
func restartNodesInTurn(y *simulation) {
	for _, n := range y.c.Nodes {
		y.stop(n, true)
		y.runTraffic(y.actionsPerWeek / 10)
		y.start(n)
	}
}
