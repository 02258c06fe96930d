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

	"moniker/test/rig"
)

const (
	ttl = 10 * time.Second // of node leases
	// The names of a killed node are released within the first time, and within the second if it
	// was the leader.
	diesWithin, leaderDiesWithin = ttl + time.Second, 2*ttl + time.Second
	// told is the time until clients are told that their node is cut off. The node waits for an
	// election first.
	told = 4 * time.Second * leeway
)

// talker posts numbered lines until it is stopped.
type talker struct {
	ending chan struct{}
	last   chan int
}

// startTalker posts a line from time to time. The interval is so long that the lines missed while
// a node saves its read positions still fit on a screen.
func (w *faultCluster) startTalker(t *testing.T, from *machine, who, node string, every time.Duration) *talker {
	t.Helper()
	ssh, in := startPiped(t, command(w.env, w.ssh(t, from, who, node, "-T")...))
	t.Cleanup(ssh.Kill)
	k := &talker{ending: make(chan struct{}), last: make(chan int, 1)}
	go func() {
		beat := time.NewTicker(every)
		defer beat.Stop()
		for i := 0; ; i++ {
			if _, err := io.WriteString(in, numberedLine(i, "")+"\n"); err != nil {
				k.last <- i - 1
				return
			}
			select {
			case <-beat.C:
			case <-k.ending:
				k.last <- i
				return
			}
		}
	}()
	return k
}

// stop stops the talker and returns the last number.
func (k *talker) stop() int {
	close(k.ending)
	return <-k.last
}

func TestClientsOfKilledNodeLoseNothing(t *testing.T) {
	inParallel(t)
	for _, leads := range []bool{false, true} {
		what := map[bool]string{false: "a follower", true: "the leader"}[leads]
		for n := range *faultRuns {
			t.Run(fmt.Sprintf("%s/%d", what, n+1), func(t *testing.T) {
				inParallel(t)
				testKilledNode(t, leads)
			})
		}
	}
}

func testKilledNode(t *testing.T, leads bool) {
	w := ownFaultCluster(t)
	leader := w.status(t).Leader
	rest := others(leader)
	home, away, within, row := rest[0], rest[1], diesWithin, "the user's node is killed"
	if leads {
		home, away, within, row = leader, rest[0], leaderDiesWithin, "the user's node is killed while it leads"
	}
	at := w.net.machine(t, "people")
	alice := w.startListener(t, at, "alice", home, "-tt")
	w.startListener(t, at, "dora", home, "-T") // does not reconnect
	bob := w.startTalker(t, w.net.machine(t, "bob"), "bob", away, time.Second)
	// The read position is known after the client has answered a keepalive and its node has
	// renewed its lease. That takes 6.4 s at most, and longer on a busy machine.
	rig.Eventually(t, 2*waitMax, "alice hears some", func() bool { return len(alice.numbers()) >= 15 })

	term := w.status(t).Term
	w.kill(t, home, syscall.SIGKILL)
	killed := time.Now()
	if _, ok := alice.Wait(waitMax); !ok {
		t.Fatal("her ssh has not noticed")
	}
	began := time.Now()
	again := w.startListener(t, at, "alice", away, "-tt")
	rig.Eventually(t, waitMax, "her prompt", func() bool { return again.Out.Has("#lobby alice>") })
	took := time.Since(began)
	faults.add(row, ghostBack, took)
	t.Logf("alice was back in %s, %s after", took, time.Since(killed))
	if limit := atOnce + time.Since(killed) - took; took > limit+leaderGone(leads) {
		t.Errorf("alice was back in %s", took)
	}
	shown := len(again.numbers())
	rig.Eventually(t, waitMax, "she hears what is said now", func() bool { return len(again.numbers()) >= shown+3 })
	last := bob.stop()
	rig.Eventually(t, waitMax, "she hears the last", func() bool { return slices.Contains(again.numbers(), last) })
	noGap(t, alice.numbers(), again.numbers(), aboveMarker(t, again), last)

	m := w.until(t, 2*leaderDiesWithin, "dora is let go", func(names map[string]nickAnswer) bool { return names["dora"].State == "grace" })
	most, proven := m.since(killed)
	faults.add(row, staysHeld, most)
	t.Logf("dora stayed held for %s", most)
	if s := w.status(t, away); s.Term != term {
		within = leaderDiesWithin // a busy machine may change its leader at any time
	}
	if proven > within+scheduling {
		t.Errorf("dora stayed held for %s at least, want at most %s", proven, within)
	}
	if n := w.nextGlance(t).names["alice"]; n.State != "held" || len(n.Sessions) != 1 || n.Sessions[0].Node != away {
		t.Errorf("alice is %+v", n)
	}
	w.serve(t, home)
	w.settled(t)
}

// leaderGone returns the additional time for electing a new leader.
func leaderGone(leads bool) time.Duration {
	if leads {
		return time.Second
	}
	return 0
}

var (
	colours = regexp.MustCompile("\x1b\\[[0-9;?]*[a-zA-Z]")
	marked  = regexp.MustCompile(`-- \d+ messages? (since you left|you have not seen)[^\r\n]*`)
)

// aboveMarker returns the numbers that were shown above the marker for unread messages after
// reconnecting.
func aboveMarker(t *testing.T, e *listener) []int {
	t.Helper()
	screen := colours.ReplaceAllString(e.Out.String(), "")
	at := marked.FindStringIndex(screen)
	if at == nil {
		t.Fatalf("no marker:\n%s", screen)
	}
	above := number6.FindAllString(screen[:at[0]], -1)
	if strings.Contains(screen[at[0]:at[1]], "here the last") {
		t.Fatalf("more was missed than is shown: %s", screen[at[0]:at[1]])
	}
	return e.numbers()[:len(above)]
}

// noGap checks what a user saw on two successive connections. Each one must be in order without
// gaps and repeats, both together must be complete, and nothing above the second marker may be new
// to the user.
func noGap(t *testing.T, before, after, above []int, last int) {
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
	inParallel(t)
	for n := range *faultRuns {
		t.Run(fmt.Sprint(n+1), func(t *testing.T) {
			inParallel(t)
			testStoppedNode(t)
		})
	}
}

func testStoppedNode(t *testing.T) {
	const row = "the user's node is stopped (`SIGTERM`)"
	w := ownFaultCluster(t)
	leader := w.status(t).Leader
	away := others(leader)[0]
	at := w.net.machine(t, "people")
	alice, _ := w.openPrompt(t, at, "alice", leader)
	dora, _ := w.openPrompt(t, at, "dora", leader)
	judge := w.startListener(t, w.net.machine(t, "judge"), "judge", away, "-T")
	alice.say("before")
	rig.Eventually(t, waitMax, "the judge hears alice", func() bool { return judge.count("alice", "before") == 1 })
	alice.press("and if not, shall I")
	alice.waitForPrompt("#lobby alice> and if not, shall I")
	token := w.nextGlance(t).names["alice"].Token

	w.kill(t, leader, syscall.SIGTERM)
	stopped := time.Now()
	inGrace := func(names map[string]nickAnswer) bool {
		return names["alice"].State == "grace" && names["dora"].State == "grace"
	}
	m := w.untilAt(t, away, stopped, waitMax, inGrace)
	most, proven := m.since(stopped)
	t.Logf("both were in grace after %s", most)
	faults.add(row, staysHeld, most)
	if proven > time.Second+scheduling {
		t.Errorf("both were in grace after %s at least", proven)
	}
	for _, p := range []*terminal{alice, dora} {
		p.gone()
		p.wants(leader + " is stopping. " + p.name + " stays yours for at least 10 min.")
		for _, n := range others(leader) {
			p.wants("    ssh -p " + peoplePort + " " + p.name + "@" + w.nodes[n].ip + "\n")
		}
	}
	alice.wants("Not sent: and if not, shall I")
	again, took := w.openPrompt(t, at, "alice", away)
	faults.add(row, graceBack, took)
	if took > atOnce {
		t.Errorf("alice was back in %s", took)
	}
	again.wants("Welcome back, alice.")
	again.wants("#lobby alice> and if not, shall I")
	again.heardOnce("alice", "before")
	if now := w.nextGlance(t).names["alice"]; now.Token != token || now.State != "held" {
		t.Errorf("alice is %+v, want it under token %s", now, token)
	}
	again.say("after")
	rig.Eventually(t, waitMax, "the judge hears alice again", func() bool { return judge.count("alice", "after") == 1 })
	if judge.Out.Has("shall I") {
		t.Error("a draft was said")
	}
}

// TestClientsOfIsolatedNodeWait cuts off one node from the others while its clients stay
// connected. The front end must keep typed lines and explain the state.
func TestClientsOfIsolatedNodeWait(t *testing.T) {
	inParallel(t)
	for _, leads := range []bool{false, true} {
		what := map[bool]string{false: "a follower", true: "the leader"}[leads]
		for n := range *faultRuns {
			t.Run(fmt.Sprintf("%s/%d", what, n+1), func(t *testing.T) {
				inParallel(t)
				testIsolatedNode(t, leads)
			})
		}
	}
}

// isolatedNode is a node that is cut off from the others, with its clients.
type isolatedNode struct {
	*faultCluster
	term        int64 // at the time of the cut
	leads       bool  // it was the leader at the time of the cut
	home, away  string
	row         string   // in the table of measurements
	lost        []string // packets that the switch drops
	at          *machine
	judge       *listener
	alice, dora *terminal
}

func testIsolatedNode(t *testing.T, leads bool) {
	w := ownFaultCluster(t)
	leader := w.status(t).Leader
	rest := others(leader)
	c := &isolatedNode{faultCluster: w, leads: leads, home: rest[0], away: rest[1], row: "the user's node is cut off from the others", at: w.net.machine(t, "people")}
	if leads {
		c.home, c.away, c.row = leader, rest[0], "the user's node is cut off while it leads"
	}
	for _, n := range others(c.home) {
		c.lost = append(c.lost, between(w.nodes[c.home], w.nodes[n])...)
	}
	c.judge = w.startListener(t, w.net.machine(t, "judge"), "judge", c.away, "-T")
	c.alice, _ = w.openPrompt(t, c.at, "alice", c.home)
	c.dora, _ = w.openPrompt(t, c.at, "dora", c.home) // stays
	token := w.nextGlance(t).names["alice"].Token

	c.shortCut(t)
	if leads {
		w.lead(t, c.home)
	}
	c.longCut(t)

	w.settled(t)
	if now := w.nextGlance(t).names["alice"]; now.Token != token || len(now.Sessions) != 2 {
		t.Errorf("alice is %+v, want two sessions under token %s", now, token)
	}
}

// longCut cuts the node off for longer than its lease. Waiting lines must return to the prompt and
// be sent only if the author presses Enter.
func (c *isolatedNode) longCut(t *testing.T) {
	t.Helper()
	waiting := []string{"said while cut off", "typed under the banner"}
	c.term = c.status(t).Term
	cutOff := c.cutOff(t)
	c.alice.say(waiting[0])
	again, took := c.openPrompt(t, c.at, "alice", c.away)
	faults.add(c.row, ghostBack, took)
	t.Logf("alice was back on %s in %s, %s after", c.away, took, time.Since(cutOff))
	if took > atOnce+leaderGone(c.leads) {
		t.Errorf("alice was back in %s", took)
	}
	again.wants("Welcome back, alice.")
	again.say("I am on the other side")
	rig.Eventually(t, waitMax, "the others go on", func() bool { return c.judge.count("alice", "I am on the other side") == 1 })
	c.alice.waitFor(c.home+" cannot reach a majority. What you type waits here, unsent.", left(cutOff, told+took))
	c.alice.waitFor(" | "+c.home+": no majority for ", waitMax)
	c.alice.say(waiting[1])
	c.alice.waitFor(" unsent  "+waiting[1], waitMax)

	c.losesItsLease(t, cutOff)
	c.checkNotPosted(t, waiting, "said by a node that is cut off")
	c.dora.press("nobody is to say this for me")

	c.net.set(t, "delete", c.lost...)
	healed := time.Now()
	c.alice.waitFor(c.home+" has a majority again after ", waitMax)
	t.Logf("%s was with the others again after %s", c.home, time.Since(healed))
	c.alice.waitFor("Not sent while "+c.home+" was cut off. Enter sends it, Ctrl-C drops it.", waitMax)
	c.alice.waitForPrompt("#lobby alice> " + waiting[0])
	c.dora.waitForPrompt("#lobby dora> nobody is to say this for me")
	again.say("nothing went out by itself")
	rig.Eventually(t, waitMax, "the others go on", func() bool { return c.judge.count("alice", "nothing went out by itself") == 1 })
	for i, line := range waiting {
		c.checkNotPosted(t, waiting[i:], "it was of a session that had ended, and went out by itself")
		c.alice.waitForPrompt("#lobby alice> " + line)
		c.alice.press("\r")
		rig.Eventually(t, waitMax, line+" is said now", func() bool { return c.judge.count("alice", line) == 1 })
	}
	c.dora.press("\x15")
	c.dora.say("dora goes on")
	rig.Eventually(t, waitMax, "dora goes on", func() bool { return c.judge.count("dora", "dora goes on") == 1 })
	for _, said := range append(waiting, "I am on the other side", "nothing went out by itself") {
		c.checkPostedOnce(t, said)
		c.alice.hears("alice", said, waitMax)
		c.alice.heardOnce("alice", said)
	}
	c.checkPostedOnce(t, "waits for a moment")
}

// losesItsLease waits until the other nodes release the name of dora, who stays on the isolated
// node, and checks what its clients are told.
func (c *isolatedNode) losesItsLease(t *testing.T, cutOff time.Time) {
	t.Helper()
	within := diesWithin
	m := c.untilAt(t, c.away, cutOff, 2*leaderDiesWithin, func(names map[string]nickAnswer) bool { return names["dora"].State == "grace" })
	most, proven := m.since(cutOff)
	faults.add(c.row, staysHeld, most)
	if s := c.status(t, c.away); s.Term != c.term {
		within = leaderDiesWithin // a busy machine may change its leader at any time
	}
	t.Logf("dora stayed held for %s", most)
	if proven > within+scheduling {
		t.Errorf("dora stayed held for %s at least, want at most %s", proven, within)
	}
	for _, p := range []*terminal{c.alice, c.dora} {
		p.waitFor("Read-only. "+p.name+" stays yours for at least 10 min.", waitMax)
		for _, n := range others(c.home) {
			p.waitFor("    ssh -p "+peoplePort+" "+p.name+"@"+c.nodes[n].ip+"\n", waitMax)
		}
	}
}

// shortCut cuts the node off for less than its lease. Waiting lines must be sent automatically and
// only once. It tries again if the machine was too slow.
func (c *isolatedNode) shortCut(t *testing.T) {
	t.Helper()
	const tries = 3
	for try := 1; !c.tryShortCut(t, "waits for a moment"); try++ {
		if try == tries {
			t.Fatalf("%s lost its lease %d times", c.home, tries)
		}
	}
}

// tryShortCut reports whether the waiting line was sent. It may return to the prompt instead if
// the cut took so long that the lease may have expired.
func (c *isolatedNode) tryShortCut(t *testing.T, line string) bool {
	t.Helper()
	cutOff := c.cutOff(t)
	c.alice.say(line)
	c.alice.waitFor(c.home+" cannot reach a majority. What you type waits here, unsent.", left(cutOff, told))
	c.checkNotPosted(t, []string{line}, "said by a node that is cut off")
	c.net.set(t, "delete", c.lost...)
	c.alice.waitFor(c.home+" has a majority again after ", waitMax)
	took := time.Since(cutOff)
	said := func() bool { return c.alice.said("alice", line) > 0 }
	rig.Eventually(t, waitMax, "what waited goes out, or comes back", func() bool { return said() || c.alice.last() == "#lobby alice> "+line })
	out := said()
	switch {
	case out:
		c.alice.heardOnce("alice", line)
		rig.Eventually(t, waitMax, "the others hear it", func() bool { return c.judge.count("alice", line) == 1 })
	case took < ttl/2:
		t.Fatalf("what waited for %s did not go out by itself; the screen is\n%s", took, c.alice.text())
	default:
		t.Logf("this machine is slow: %s was cut off for %s", c.home, took)
		c.alice.press("\x15")
	}
	c.status(t, c.away)
	c.settled(t)
	// Wait until the screen shows the end of this cut before the next one.
	c.alice.press("\x0c")
	c.alice.waitForPrompt("#lobby alice>")
	rig.Eventually(t, waitMax, "an empty screen", func() bool { return len(c.alice.rows()) == 1 })
	return out
}

func (c *isolatedNode) checkPostedOnce(t *testing.T, said string) {
	t.Helper()
	if n := c.judge.count("alice", said); n != 1 {
		t.Errorf("%q was heard %d times", said, n)
	}
}

// checkNotPosted checks that no client received any of the lines.
func (c *isolatedNode) checkNotPosted(t *testing.T, lines []string, why string) {
	t.Helper()
	for _, line := range lines {
		if c.judge.count("alice", line) != 0 {
			t.Errorf("%q was heard: %s", line, why)
		}
	}
}

func (c *isolatedNode) cutOff(t *testing.T) time.Time {
	t.Helper()
	c.net.set(t, "add", c.lost...)
	return time.Now()
}
