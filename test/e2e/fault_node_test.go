package e2e

import (
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"moniker/test/support/rig"
)

const (
	nodeLeaseTTL = 10 * time.Second
	// The nicknames on a killed node are released within followerReleaseLimit, or within leaderReleaseLimit if the
	// node was the leader.
	followerReleaseLimit, leaderReleaseLimit = nodeLeaseTTL + time.Second, 2*nodeLeaseTTL + time.Second
	// partitionNoticeLimit is the maximum time until a partitioned node notifies its clients. The node waits for an
	// election first.
	partitionNoticeLimit = 4 * time.Second * leeway
)

// periodicPoster posts numbered lines until it is stopped.
type periodicPoster struct {
	ending chan struct{}
	last   chan int
}

// startPeriodicPoster starts a client that posts a numbered message at each interval. The server saves read positions
// only periodically. The interval must be long enough that all messages posted between two saves fit on one screen.
func (w *faultCluster) startPeriodicPoster(t *testing.T, from *machine, who, node string, interval time.Duration) *periodicPoster {
	t.Helper()
	ssh, in := startPiped(t, rig.Command(w.env, w.sshCommandLine(t, from, who, node, "-T")...))
	t.Cleanup(ssh.Kill)
	k := &periodicPoster{ending: make(chan struct{}), last: make(chan int, 1)}
	go func() {
		ticker := time.NewTicker(interval)
		defer ticker.Stop()
		for i := 0; ; i++ {
			if _, err := io.WriteString(in, numberedLine(i, "")+"\n"); err != nil {
				k.last <- i - 1
				return
			}
			select {
			case <-ticker.C:
			case <-k.ending:
				k.last <- i
				return
			}
		}
	}()
	return k
}

// stop stops posting and returns the last sequence number sent.
func (p *periodicPoster) stop() int {
	close(p.ending)
	return <-p.last
}

func TestClientsOfKilledNodeLoseNoMessages(t *testing.T) {
	parallelUnlessMeasuring(t)
	for _, isLeader := range []bool{false, true} {
		what := map[bool]string{false: "a follower", true: "the leader"}[isLeader]
		for n := range *faultRuns {
			t.Run(fmt.Sprintf("%s/%d", what, n+1), func(t *testing.T) {
				parallelUnlessMeasuring(t)
				testKilledNode(t, isLeader)
			})
		}
	}
}

func testKilledNode(t *testing.T, isLeader bool) {
	w := startDedicatedFaultCluster(t)
	leader := w.awaitLeaderStatus(t).Leader
	rest := otherNodes(leader)
	home, away, within, row := rest[0], rest[1], followerReleaseLimit, "the user's node is killed"
	if isLeader {
		home, away, within, row = leader, rest[0], leaderReleaseLimit, "the user's node is killed while it leads"
	}
	at := w.net.addMachine(t, "people")
	alice := w.startObserver(t, at, "alice", home, "-tt")
	w.startObserver(t, at, "dora", home, "-T") // Dora never reconnects.
	bob := w.startPeriodicPoster(t, w.net.addMachine(t, "bob"), "bob", away, time.Second)
	// The cluster saves alice's read position only after her client has answered a keepalive and her node has renewed
	// its lease. That normally takes up to 6.4 s, but can take longer on a busy machine.
	rig.Eventually(t, waitTimeout, "alice hears some", func() bool { return len(alice.seqNumbers()) >= 15 })

	term := w.awaitLeaderStatus(t).Term
	w.kill(t, home, syscall.SIGKILL)
	killed := time.Now()
	if _, ok := alice.Wait(waitTimeout); !ok {
		t.Fatal("her ssh has not noticed")
	}
	began := time.Now()
	reconnected := w.startObserver(t, at, "alice", away, "-tt")
	rig.Eventually(t, waitTimeout, "her prompt", func() bool { return reconnected.Out.Has("#lobby alice>") })
	took := time.Since(began)
	faultMeasurements.add(row, columnEarlyReconnect, took)
	t.Logf("alice was back in %s, %s after", took, time.Since(killed))
	if limit := loginTimeLimit + time.Since(killed) - took; took > limit+extraTimeForElection(isLeader) {
		t.Errorf("alice was back in %s", took)
	}
	shown := len(reconnected.seqNumbers())
	rig.Eventually(t, waitTimeout, "she hears what is said now", func() bool { return len(reconnected.seqNumbers()) >= shown+3 })
	last := bob.stop()
	rig.Eventually(t, waitTimeout, "she hears the last", func() bool { return slices.Contains(reconnected.seqNumbers(), last) })
	checkNoGapAcrossReconnect(t, alice.seqNumbers(), reconnected.seqNumbers(), seqNumbersAboveUnreadMarker(t, reconnected), last)

	m := w.awaitNicks(t, 2*leaderReleaseLimit, "dora is let go", func(names map[string]nickJSON) bool { return names["dora"].State == "grace" })
	upperBound, lowerBound := m.since(killed)
	faultMeasurements.add(row, columnNickHeld, upperBound)
	t.Logf("dora stayed held for %s", upperBound)
	if s := w.awaitLeaderStatus(t, away); s.Term != term {
		within = leaderReleaseLimit // Use the longer limit for a leader, because on a busy machine the leader may change at any time.
	}
	if lowerBound > within+schedulingSlack {
		t.Errorf("dora stayed held for %s at least, want at most %s", lowerBound, within)
	}
	if n := w.mustSnapshotNicks(t).names["alice"]; n.State != "held" || len(n.Sessions) != 1 || n.Sessions[0].Node != away {
		t.Errorf("alice is %+v", n)
	}
	w.restartNode(t, home)
	w.awaitConvergence(t)
}

// extraTimeForElection returns the extra time allowed for an election if the failed node was the leader.
func extraTimeForElection(isLeader bool) time.Duration {
	if isLeader {
		return time.Second
	}
	return 0
}

var (
	ansiEscape   = regexp.MustCompile("\x1b\\[[0-9;?]*[a-zA-Z]")
	unreadMarker = regexp.MustCompile(`-- \d+ messages? (since you left|you have not seen)[^\r\n]*`)
)

// seqNumbersAboveUnreadMarker returns the sequence numbers of the messages shown above the unread marker after a
// reconnect.
func seqNumbersAboveUnreadMarker(t *testing.T, e *observerClient) []int {
	t.Helper()
	screen := ansiEscape.ReplaceAllString(e.Out.String(), "")
	at := unreadMarker.FindStringIndex(screen)
	if at == nil {
		t.Fatalf("no marker:\n%s", screen)
	}
	above := seqNumberPattern.FindAllString(screen[:at[0]], -1)
	if strings.Contains(screen[at[0]:at[1]], "here the last") {
		t.Fatalf("more was missed than is shown: %s", screen[at[0]:at[1]])
	}
	return e.seqNumbers()[:len(above)]
}

// checkNoGapAcrossReconnect checks the messages that a user saw on two successive connections. On each connection
// they must be in order, without gaps or duplicates. Together the connections must show every message, and no unseen
// message may appear above the second connection's unread marker.
func checkNoGapAcrossReconnect(t *testing.T, before, after, above []int, last int) {
	t.Helper()
	for _, seen := range [][]int{before, after} {
		for i := range seen {
			if seen[i] != seen[0]+i {
				t.Fatalf("on one connection: %v", seen)
			}
		}
	}
	t.Logf("seen before: %d to %d; after: %d to %d, of which above the marker: %v", before[0], before[len(before)-1], after[0], after[len(after)-1], above)
	read := before[len(before)-1]
	if before[0] != 0 || after[len(after)-1] < last {
		t.Errorf("it begins with %d and ends with %d, want 0 and %d", before[0], after[len(after)-1], last)
	}
	if len(above) > 0 && above[len(above)-1] > read {
		t.Errorf("%d is above the marker, and she has seen no more than %d", above[len(above)-1], read)
	}
	if below := after[len(above)]; below > read+1 {
		t.Errorf("below the marker it begins with %d, and she has seen no more than %d", below, read)
	}
}

func TestStoppedNodeTellsClientsWhereToReconnect(t *testing.T) {
	parallelUnlessMeasuring(t)
	for n := range *faultRuns {
		t.Run(fmt.Sprint(n+1), func(t *testing.T) {
			parallelUnlessMeasuring(t)
			testStoppedNode(t)
		})
	}
}

func testStoppedNode(t *testing.T) {
	const row = "the user's node is stopped (`SIGTERM`)"
	w := startDedicatedFaultCluster(t)
	leader := w.awaitLeaderStatus(t).Leader
	away := otherNodes(leader)[0]
	at := w.net.addMachine(t, "people")
	alice, _ := w.logInTimed(t, at, "alice", leader)
	dora, _ := w.logInTimed(t, at, "dora", leader)
	observer := w.startObserver(t, w.net.addMachine(t, "judge"), "judge", away, "-T")
	alice.sendLine("before")
	observer.waitForMessage(alice, "before")
	alice.typeKeys("and if not, shall I")
	alice.waitForPrompt("#lobby alice> and if not, shall I")
	token := w.mustSnapshotNicks(t).names["alice"].Token

	w.kill(t, leader, syscall.SIGTERM)
	stopped := time.Now()
	inGrace := func(names map[string]nickJSON) bool {
		return names["alice"].State == "grace" && names["dora"].State == "grace"
	}
	m := w.awaitNicksOnNode(t, away, stopped, waitTimeout, inGrace)
	upperBound, lowerBound := m.since(stopped)
	t.Logf("both were in grace after %s", upperBound)
	faultMeasurements.add(row, columnNickHeld, upperBound)
	if lowerBound > time.Second+schedulingSlack {
		t.Errorf("both were in grace after %s at least", lowerBound)
	}
	for _, p := range []*terminal{alice, dora} {
		p.waitForExit()
		p.assertShown(leader + " is stopping. " + p.name + " stays yours for at least 10 min.")
		for _, n := range otherNodes(leader) {
			p.assertShown("    ssh -p " + sshPort + " " + p.name + "@" + w.machines[n].ip + "\n")
		}
	}
	alice.assertShown("Not sent: and if not, shall I")
	reconnected, took := w.logInTimed(t, at, "alice", away)
	faultMeasurements.add(row, columnLateReconnect, took)
	if took > loginTimeLimit {
		t.Errorf("alice was back in %s", took)
	}
	reconnected.assertShown("Welcome back, alice.")
	reconnected.assertShown("#lobby alice> and if not, shall I")
	reconnected.assertMessageOnce("alice", "before")
	if now := w.mustSnapshotNicks(t).names["alice"]; now.Token != token || now.State != "held" {
		t.Errorf("alice is %+v, want it under token %s", now, token)
	}
	reconnected.postAfterLogin("after", observer.hasOnce("alice", "after"))
	if observer.Out.Has("shall I") {
		t.Error("a draft was said")
	}
}

// TestClientsOfIsolatedNodeKeepUnsentMessages partitions one node from the others while its clients stay connected.
// The front end must keep the typed messages and explain why they are not sent.
func TestClientsOfIsolatedNodeKeepUnsentMessages(t *testing.T) {
	parallelUnlessMeasuring(t)
	for _, isLeader := range []bool{false, true} {
		what := map[bool]string{false: "a follower", true: "the leader"}[isLeader]
		for n := range *faultRuns {
			t.Run(fmt.Sprintf("%s/%d", what, n+1), func(t *testing.T) {
				parallelUnlessMeasuring(t)
				testIsolatedNode(t, isLeader)
			})
		}
	}
}

// isolatedNode is a node that is cut off from the others, with its clients.
type isolatedNode struct {
	*faultCluster
	term                int64 // Raft term when the partition began
	wasLeader           bool  // whether the node was the leader when the partition began
	homeNode, otherNode string
	row                 string   // row label in the table of measurements
	dropRules           []string // rules for the packets that the switch drops
	clientMachine       *machine
	observer            *observerClient
	alice, dora         *terminal
}

func testIsolatedNode(t *testing.T, isLeader bool) {
	w := startDedicatedFaultCluster(t)
	leader := w.awaitLeaderStatus(t).Leader
	rest := otherNodes(leader)
	c := &isolatedNode{faultCluster: w, wasLeader: isLeader, homeNode: rest[0], otherNode: rest[1],
		row: "the user's node is cut off from the others", clientMachine: w.net.addMachine(t, "people")}
	if isLeader {
		c.homeNode, c.otherNode, c.row = leader, rest[0], "the user's node is cut off while it leads"
	}
	for _, n := range otherNodes(c.homeNode) {
		c.dropRules = append(c.dropRules, partitionRules(w.machines[c.homeNode], w.machines[n])...)
	}
	c.observer = w.startObserver(t, w.net.addMachine(t, "judge"), "judge", c.otherNode, "-T")
	c.alice, _ = w.logInTimed(t, c.clientMachine, "alice", c.homeNode)
	c.dora, _ = w.logInTimed(t, c.clientMachine, "dora", c.homeNode) // Dora stays on the isolated node.
	token := w.mustSnapshotNicks(t).names["alice"].Token

	c.testShortPartition(t)
	if isLeader {
		w.makeLeader(t, c.homeNode)
	}
	c.testLongPartition(t)

	w.awaitConvergence(t)
	if now := w.mustSnapshotNicks(t).names["alice"]; now.Token != token || len(now.Sessions) != 2 {
		t.Errorf("alice is %+v, want two sessions under token %s", now, token)
	}
}

// testLongPartition partitions the node until its lease expires. Unsent messages must be restored to the user's input
// line, and must not be sent until the user presses Enter again.
func (c *isolatedNode) testLongPartition(t *testing.T) {
	t.Helper()
	waiting := []string{"said while cut off", "typed under the banner"}
	c.term = c.awaitLeaderStatus(t).Term
	cutOff := c.partition(t)
	c.alice.sendLine(waiting[0])
	reconnected, took := c.logInTimed(t, c.clientMachine, "alice", c.otherNode)
	faultMeasurements.add(c.row, columnEarlyReconnect, took)
	t.Logf("alice was back on %s in %s, %s after", c.otherNode, took, time.Since(cutOff))
	if took > loginTimeLimit+extraTimeForElection(c.wasLeader) {
		t.Errorf("alice was back in %s", took)
	}
	reconnected.assertShown("Welcome back, alice.")
	reconnected.postAfterLogin("I am on the other side", c.observer.hasOnce("alice", "I am on the other side"))
	c.alice.waitFor(c.homeNode+" cannot reach a majority. What you type waits here, unsent.", timeLeft(cutOff, partitionNoticeLimit+took))
	c.alice.waitFor(" | "+c.homeNode+": no majority for ", waitTimeout)
	c.alice.sendLine(waiting[1])
	c.alice.waitFor(" unsent  "+waiting[1], waitTimeout)

	c.checkLeaseExpiry(t, cutOff)
	c.checkNotPosted(t, waiting, "said by a node that is cut off")
	c.dora.typeKeys("nobody is to say this for me")

	c.net.updateDropRules(t, "delete", c.dropRules...)
	healed := time.Now()
	c.alice.waitFor(c.homeNode+" has a majority again after ", waitTimeout)
	t.Logf("%s was with the others again after %s", c.homeNode, time.Since(healed))
	c.alice.waitFor("Not sent while "+c.homeNode+" was cut off. Enter sends it, Ctrl-C drops it.", waitTimeout)
	c.alice.waitForPrompt("#lobby alice> " + waiting[0])
	c.dora.waitForPrompt("#lobby dora> nobody is to say this for me")
	reconnected.sendLine("nothing went out by itself")
	c.observer.waitForMessage(reconnected, "nothing went out by itself")
	for i, line := range waiting {
		c.checkNotPosted(t, waiting[i:], "it was of a session that had ended, and went out by itself")
		c.alice.waitForPrompt("#lobby alice> " + line)
		c.alice.confirmHeldLine()
		c.observer.waitForMessage(c.alice, line)
	}
	c.dora.typeKeys("\x15")
	c.dora.sendLine("dora goes on")
	c.observer.waitForMessage(c.dora, "dora goes on")
	for _, posted := range append(waiting, "I am on the other side", "nothing went out by itself") {
		c.checkPostedOnce(t, posted)
		c.alice.waitForMessage("alice", posted, waitTimeout)
		c.alice.assertMessageOnce("alice", posted)
	}
	c.checkPostedOnce(t, "waits for a moment")
}

// checkLeaseExpiry waits until the other nodes release the nickname of dora, who stays on the isolated node. It then
// checks the notice that the node shows to its clients.
func (c *isolatedNode) checkLeaseExpiry(t *testing.T, cutOff time.Time) {
	t.Helper()
	within := followerReleaseLimit
	m := c.awaitNicksOnNode(t, c.otherNode, cutOff, 2*leaderReleaseLimit, func(names map[string]nickJSON) bool { return names["dora"].State == "grace" })
	upperBound, lowerBound := m.since(cutOff)
	faultMeasurements.add(c.row, columnNickHeld, upperBound)
	if s := c.awaitLeaderStatus(t, c.otherNode); s.Term != c.term {
		within = leaderReleaseLimit // Use the longer limit for a leader, because on a busy machine the leader may change at any time.
	}
	t.Logf("dora stayed held for %s", upperBound)
	if lowerBound > within+schedulingSlack {
		t.Errorf("dora stayed held for %s at least, want at most %s", lowerBound, within)
	}
	for _, p := range []*terminal{c.alice, c.dora} {
		p.waitFor("Read-only. "+p.name+" stays yours for at least 10 min.", waitTimeout)
		for _, n := range otherNodes(c.homeNode) {
			p.waitFor("    ssh -p "+sshPort+" "+p.name+"@"+c.machines[n].ip+"\n", waitTimeout)
		}
	}
}

// testShortPartition partitions the node and heals the partition before the node's lease expires. Pending messages
// must then be sent automatically and exactly once. The test retries if the machine was so slow that the lease
// expired.
func (c *isolatedNode) testShortPartition(t *testing.T) {
	t.Helper()
	const tries = 3
	for try := 1; !c.tryShortPartition(t, "waits for a moment"); try++ {
		if try == tries {
			t.Fatalf("%s lost its lease %d times", c.homeNode, tries)
		}
	}
}

// tryShortPartition types a message during a brief partition and reports whether the message was sent afterwards. The
// message may return to the prompt instead if the partition lasted long enough for the lease to expire.
func (c *isolatedNode) tryShortPartition(t *testing.T, line string) bool {
	t.Helper()
	cutOff := c.partition(t)
	c.alice.sendLine(line)
	c.alice.waitFor(c.homeNode+" cannot reach a majority. What you type waits here, unsent.", timeLeft(cutOff, partitionNoticeLimit))
	c.checkNotPosted(t, []string{line}, "said by a node that is cut off")
	c.net.updateDropRules(t, "delete", c.dropRules...)
	c.alice.waitFor(c.homeNode+" has a majority again after ", waitTimeout)
	took := time.Since(cutOff)
	posted := func() bool { return c.alice.countMessages("alice", line) > 0 }
	rig.Eventually(t, waitTimeout, "what waited goes out, or comes back", func() bool { return posted() || c.alice.lastRow() == "#lobby alice> "+line })
	out := posted()
	switch {
	case out:
		c.alice.assertMessageOnce("alice", line)
		c.observer.waitForMessage(c.alice, line)
	case took < nodeLeaseTTL/2:
		t.Fatalf("what waited for %s did not go out by itself; the screen is\n%s", took, c.alice.screenText())
	default:
		t.Logf("this machine is slow: %s was cut off for %s", c.homeNode, took)
		c.alice.typeKeys("\x15")
	}
	c.awaitLeaderStatus(t, c.otherNode)
	c.awaitConvergence(t)
	// Clear the screen, so that the notices of this partition are not mistaken for those of the next.
	c.alice.typeKeys("\x0c")
	c.alice.waitForPrompt("#lobby alice>")
	rig.Eventually(t, waitTimeout, "an empty screen", func() bool { return len(c.alice.rows()) == 1 })
	return out
}

func (c *isolatedNode) checkPostedOnce(t *testing.T, posted string) {
	t.Helper()
	if n := c.observer.count("alice", posted); n != 1 {
		t.Errorf("%q was heard %d times", posted, n)
	}
}

// checkNotPosted checks that the observer has received none of the messages.
func (c *isolatedNode) checkNotPosted(t *testing.T, lines []string, reason string) {
	t.Helper()
	for _, line := range lines {
		if c.observer.count("alice", line) != 0 {
			t.Errorf("%q was heard: %s", line, reason)
		}
	}
}

func (c *isolatedNode) partition(t *testing.T) time.Time {
	t.Helper()
	c.net.updateDropRules(t, "add", c.dropRules...)
	return time.Now()
}
