package compat

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"moniker/fsm"
	"moniker/fsm/room"
	"moniker/test/chaos/autopsy"
	"moniker/test/support/rig"
)

// TestRollingUpgrade upgrades a cluster of the previous release to the current binary one node at a time, rolls back,
// and upgrades again in a different order. Old nodes follow a new leader and new nodes follow an old leader, and some
// leaders are killed. Finally, `admin upgrade` raises the feature level if there is a newer one. Users post
// throughout. No message may be lost or duplicated, and all nicknames must keep their fencing tokens.
func TestRollingUpgrade(t *testing.T) {
	requireReleaseBinaries(t)
	t.Parallel()
	r := previousRelease()
	released := buildRelease(t, r)
	nodes := startNodesFromRecordedData(t, r, released)
	n1, n2, n3 := nodes[0], nodes[1], nodes[2]
	before := nickOwnersAndTokens(t, n1)
	rig.Eventually(t, waitTimeout, "the state keeps all lines of a slow run", func() bool {
		return n1.Admin(t, "setting", "set", "limit.history.messages", "100000").Exit == 0
	})
	users := startChatWorkload(t, nodes, "alice", "bob", "erin")
	for _, step := range []struct {
		node    *node
		program string
		leader  *node // the leader before the node is replaced
		killed  bool  // whether the leader is killed first
	}{
		{n1, program, n1, false},
		{n2, program, n1, false}, // Afterwards n3 on the old release follows the upgraded leader n1.
		{n1, released, n3, true}, // Two upgraded nodes elect a successor to n3. The upgraded n2 also follows n3 on the old release.
		{n2, released, n2, false},
		{n3, program, n1, false},
		{n1, program, n2, false},
		{n2, program, n3, true}, // One node on the old release and one upgraded node elect a successor to n3.
	} {
		makeLeader(t, step.leader)
		users.awaitProgress(t)
		if step.killed {
			step.leader.Stop(t, syscall.SIGKILL)
			users.awaitProgress(t)
			step.leader.start(t, step.leader.Program)
			users.awaitProgress(t)
		}
		if r.level < fsm.Newest && step.node.Program == released && step.leader.Program == program {
			if r := step.leader.Admin(t, "upgrade"); r.Exit != 1 || !strings.Contains(r.Err, step.node.Name+" runs ") {
				t.Errorf("%s holds the upgrade back, and the answer is %s", step.node.Name, r)
			}
		}
		step.node.Stop(t, syscall.SIGTERM)
		step.node.start(t, step.program)
		users.awaitProgress(t)
	}
	if r := n2.Admin(t, "upgrade"); r.Exit != 0 {
		t.Fatalf("upgrade: %s", r)
	}
	rig.Eventually(t, waitTimeout, "n3 is at the newest feature level", func() bool { return featureLevel(t, n3) == fsm.Newest })
	users.awaitProgress(t)
	n3.Stop(t, syscall.SIGTERM)
	if r.level < fsm.Newest {
		assertReleaseRejectsDataDir(t, n3, r, released)
		n3.start(t, program)
	} else {
		n3.start(t, released) // The feature level is unchanged, so a rollback is still possible.
	}
	users.awaitProgress(t)
	users.stop()
	for _, n := range nodes {
		checkRecordedHistory(t, r, n)
	}
	if after := nickOwnersAndTokens(t, n1); !isJSONSuperset("", before, after) {
		t.Errorf("names and tokens were\n%v\nand are\n%v", before, after)
	}
	index := awaitAllApplied(t, n1)
	for _, n := range nodes {
		n.Stop(t, syscall.SIGTERM)
		users.checkStoredHistory(t, n, index)
	}
}

// assertReleaseRejectsDataDir checks that an old release refuses to start on the upgraded data directory of a stopped
// node.
func assertReleaseRejectsDataDir(t *testing.T, n *node, r release, released string) {
	t.Helper()
	want := fmt.Sprintf("it is at feature level %d, and this version knows up to level %d", fsm.Newest, r.level)
	n.launch(t, released)
	rig.Eventually(t, waitTimeout, "the release refuses the folder", n.Ended)
	if exit := n.ExitCode(); exit != 1 || !strings.Contains(n.Err.String(), want) {
		t.Errorf("exit status %d: %s", exit, n.Err.String())
	}
}

// TestNodesOfTwoReleasesJoinEachOther bootstraps a cluster with the previous release. A current node joins through an
// old node and an old node joins through a current one, and then the cluster is upgraded. If the upgrade raises the
// feature level, an old node can no longer join, but its join token stays valid.
func TestNodesOfTwoReleasesJoinEachOther(t *testing.T) {
	requireReleaseBinaries(t)
	t.Parallel()
	r := previousRelease()
	released, base := buildRelease(t, r), t.TempDir()
	n1, n2, n3, n4 := newNode(t, base, "n1"), newNode(t, base, "n2"), newNode(t, base, "n3"), newNode(t, base, "n4")
	n1.start(t, released, "--init")
	n2.join(t, program, n1)
	n3.join(t, released, n2)
	awaitAllVotersUp(t, n2)
	for _, old := range []*node{n1, n3} {
		makeLeader(t, n2)
		old.Stop(t, syscall.SIGTERM)
		old.start(t, program)
	}
	rig.Eventually(t, waitTimeout, "the cluster is upgraded", func() bool { return n1.Admin(t, "upgrade").Exit == 0 })
	if r.level == fsm.Newest {
		n4.join(t, released, n1)
		return
	}
	token := rig.TokenFile(t, n1.CreateToken(t))
	n4.launch(t, released, "--join", n1.Peer, "--token", token)
	rig.Eventually(t, waitTimeout, "the release is refused", n4.Ended)
	if stderr := n4.Err.String(); !strings.Contains(stderr, "install the release of n1 there") {
		t.Errorf("it is refused with: %s", stderr)
	}
	n4.start(t, program, "--join", n1.Peer, "--token", token)
}

// The cluster is at fsm.Oldest, so only the failed dial can name the cause. The node can still return to its release.
func TestNodeThatSkipsPreviousReleaseNamesCause(t *testing.T) {
	requireReleaseBinaries(t)
	t.Parallel()
	older, base := buildRelease(t, releaseNamed("0.8.0")), t.TempDir()
	nodes := []*node{newNode(t, base, "n1"), newNode(t, base, "n2"), newNode(t, base, "n3")}
	bootstrapCluster(t, older, nodes)
	n1 := nodes[0]
	n1.shutDown(t)
	n1.launch(t, program)
	n1.Err.Await(t, "runs an older release")
	n1.shutDown(t)
	n1.start(t, older)
	awaitAllVotersUp(t, n1)
}

// awaitAllVotersUp waits until n reports that three voters are up and none is lagging.
func awaitAllVotersUp(t *testing.T, n *node) {
	t.Helper()
	rig.Eventually(t, waitTimeout, n.Name+" counts three voters as up", func() bool {
		_, metrics := n.get("/metrics")
		return strings.Contains(metrics, "\nmoniker_voters_up 3\n") && n.Admin(t, "status", "--strict").Exit == 0
	})
}

// nickOwnersAndTokens returns the owner and the fencing token of every nickname.
func nickOwnersAndTokens(t *testing.T, n *node) map[string]any {
	t.Helper()
	var names []struct{ Nick, Owner, Token string }
	r := n.Admin(t, "nick", "list", "-o", "json")
	if err := json.Unmarshal([]byte(r.Out), &names); err != nil {
		t.Fatalf("%v: %s", err, r)
	}
	all := map[string]any{}
	for _, name := range names {
		all[name.Nick] = name.Owner + " " + name.Token
	}
	return all
}

// makeLeader makes a node the leader.
func makeLeader(t *testing.T, n *node) {
	t.Helper()
	rig.Eventually(t, waitTimeout, n.Name+" leads", func() bool { return n.Admin(t, "node", "lead", n.Name).Exit == 0 })
}

// chatWorkload is a group of users who post continuously, using a new session for each message.
type chatWorkload struct {
	nodes []*node
	users []*workloadUser
	stop  func() // stops the users and waits for them
}

type workloadUser struct {
	name      string
	acked     atomic.Int64   // number of acknowledged messages
	minCounts map[string]int // minimum number of times each message must be stored: 1 if it was acknowledged, 0 if its outcome is unknown
}

func startChatWorkload(t *testing.T, nodes []*node, names ...string) *chatWorkload {
	ctx, cancel := context.WithCancel(context.Background())
	var all sync.WaitGroup
	s := &chatWorkload{nodes: nodes}
	for i, name := range names {
		u := &workloadUser{name: name, minCounts: map[string]int{}}
		s.users = append(s.users, u)
		all.Go(func() { u.run(ctx, nodes, i) })
	}
	s.stop = func() {
		cancel()
		all.Wait()
	}
	t.Cleanup(s.stop)
	return s
}

// run posts ten messages per second. It moves on to the next node whenever a node does not accept a message.
func (u *workloadUser) run(ctx context.Context, nodes []*node, at int) {
	pace := time.NewTicker(100 * time.Millisecond)
	defer pace.Stop()
	for n := 0; ; n++ {
		line := fmt.Sprintf("line %d of %s", n, u.name)
		for posted := false; !posted; {
			for range nodes {
				posted = u.tryPost(nodes[at%len(nodes)].SSH, line)
				if posted {
					break
				}
				at++
			}
			select {
			case <-pace.C:
			case <-ctx.Done():
				return
			}
		}
	}
}

// tryPost posts a message and reports whether it may have been committed. It returns false if the node is unreachable
// or rejects the message. It records the message as acknowledged only if the node echoes it. Exit status 0 is no
// proof, because a node that is shutting down can end the session cleanly without reading its input.
func (u *workloadUser) tryPost(addr, line string) bool {
	client, err := dial(addr, u.name)
	if err != nil {
		return false
	}
	defer client.Close()
	r, err := pipeLines(client, line)
	// A node that stops before it has read EOF exits with status 1, even if it has posted every line that it has read.
	onlyEOFUnread := r.Exit == 1 && strings.Contains(r.Err, "not read to its end") && !strings.Contains(r.Err, line)
	switch {
	case err == nil && (r.Exit == 0 || onlyEOFUnread) && strings.Contains(r.Out, line):
		u.minCounts[line] = 1
		u.acked.Add(1)
	case err == nil && (r.Exit == 1 || r.Exit == 3):
		return false
	default:
		u.minCounts[line] = 0
	}
	return true
}

// awaitProgress waits until every user has had several more messages acknowledged.
func (w *chatWorkload) awaitProgress(t *testing.T) {
	t.Helper()
	const more = 3
	for _, u := range w.users {
		until := u.acked.Load() + more
		rig.Eventually(t, waitTimeout, u.name+" is heard", func() bool { return u.acked.Load() >= until })
	}
}

// postViaNode posts messages to n until one is acknowledged. The workload must be stopped.
func (w *chatWorkload) postViaNode(t *testing.T, n *node) {
	t.Helper()
	u, try := w.users[0], 0
	rig.Eventually(t, waitTimeout, n.Name+" accepts a line", func() bool {
		try++
		line := fmt.Sprintf("try %d through %s", try, n.Name)
		return u.tryPost(n.SSH, line) && u.minCounts[line] == 1
	})
}

// checkStoredHistory compares the history in a node's data directory with the posted messages.
func (w *chatWorkload) checkStoredHistory(t *testing.T, n *node, index uint64) {
	t.Helper()
	state, err := autopsy.Replay(n.Dir, index)
	if err != nil {
		t.Fatal(err)
	}
	occurrences := map[string]int{}
	for _, m := range state.History().Last(room.Lobby, math.MaxInt) {
		occurrences[m.Text]++
	}
	w.checkMessageCounts(t, n.Name, occurrences)
}

// checkMessageCounts checks that each acknowledged message occurs exactly once in a history, and every other posted
// message at most once.
func (w *chatWorkload) checkMessageCounts(t *testing.T, history string, occurrences map[string]int) {
	t.Helper()
	acked := 0
	for _, u := range w.users {
		for line, minCount := range u.minCounts {
			acked += minCount
			if occurrences[line] < minCount || occurrences[line] > 1 {
				t.Errorf("%s has %q %d times, not between %d and 1", history, line, occurrences[line], minCount)
			}
		}
	}
	t.Logf("%s has %d lines that were said for sure", history, acked)
}
