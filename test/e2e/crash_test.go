package e2e

import (
	"strings"
	"syscall"
	"testing"
	"time"

	"moniker/test/support/rig"
)

func TestKilledLeaderIsReplacedQuickly(t *testing.T) {
	d := startDemo(t)
	leader := d.awaitLeaderStatus(t).Leader
	rest := otherNodes(leader)
	bob, alice := d.logIn(t, "bob", rest[0]), d.logIn(t, "alice", leader)
	alice.sendLine("first of all")
	bob.waitForMessage("alice", "first of all", waitTimeout)
	bob.sendLine("are you there")
	alice.waitForMessage("bob", "are you there", waitTimeout)
	alice.sendLine("yes")
	bob.waitForMessage("alice", "yes", waitTimeout)
	before := runAdminJSON[nickJSON](t, d, "nick", "show", "alice")
	// A user's read position is saved in two steps. The node learns the position when the client answers a keepalive,
	// which is sent after 3 s. The node then replicates the position with its next lease renewal, up to 3.3 s later.
	const readPositionSaveDelay = 8000 // milliseconds of cluster time
	positionSavedAt := d.awaitLeaderStatus(t).ClusterTime + readPositionSaveDelay
	rig.Eventually(t, waitTimeout, "her node's lease is renewed", func() bool { return d.awaitLeaderStatus(t).ClusterTime > positionSavedAt })

	bob.typeKeys("the leader is gone")
	bob.waitForPrompt("#lobby bob> the leader is gone")
	d.kill(t, leader, syscall.SIGKILL)
	killed := time.Now()
	bob.typeKeys("\r")
	bob.waitForMessage("bob", "the leader is gone", 2*time.Second*leeway)
	t.Logf("the next message after the leader's death was accepted after %s", time.Since(killed))
	rig.Eventually(t, waitTimeout, "the demo tells of the death", func() bool { return d.main.Out.Has(leader + " killed.\n") })
	alice.waitForExit()

	killed = time.Now()
	alice = d.openTerminal(t, "alice", "alice", rest[1])
	alice.waitForPrompt("#lobby alice>")
	t.Logf("alice was back after %s", time.Since(killed))
	alice.assertShown("Welcome back, alice.")
	after := runAdminJSON[nickJSON](t, d, "nick", "show", "alice")
	if after.Token != before.Token || after.State != "held" {
		t.Errorf("alice was %+v, and is %+v", before, after)
	}
	for _, message := range [][2]string{{"alice", "first of all"}, {"bob", "are you there"}, {"alice", "yes"}, {"bob", "the leader is gone"}} {
		alice.assertMessageOnce(message[0], message[1])
	}
	marker, new, old := alice.findRow("-- 1 message "), alice.findRow("the leader is gone"), alice.findRow("first of all")
	if marker <= old || marker != new-1 {
		t.Errorf("the marker is in row %d, between %d and %d wanted:\n%s", marker, old, new, alice.screenText())
	}
	alice.postAfterLogin("I am back", bob.showsMessage("alice", "I am back"))
	bob.assertMessageOnce("alice", "yes")

	d.restartNode(t, leader)
	d.awaitConvergence(t)
	carol := d.logIn(t, "carol", leader)
	carol.assertMessageOnce("bob", "the leader is gone")
}

// checkStatusWithoutMajority checks what the only running node reports.
func checkStatusWithoutMajority(t *testing.T, d *demoCluster, up string) {
	d.runAdmin(t, "status").Want(t, 0, "leader none ", "quorum no, 1 of 3 voters reachable, 0 serving", "n1    yes    unreachable")
	s := runAdminJSON[statusJSON](t, d, "status")
	if s.Quorum || s.Leader != "" || len(s.Nodes) != 3 {
		t.Errorf("status is %+v", s)
	}
	for _, n := range s.Nodes {
		if n.Reachable != (n.Name == up) || (n.Sessions == nil) != (n.Name != up) {
			t.Errorf("status of %s is %+v", n.Name, n)
		}
	}
	r := d.runAdmin(t, "nick", "list", "--stale").Want(t, 0, "alice  held")
	if !strings.HasPrefix(r.Err, up+"'s own copy, up to ") || !strings.HasSuffix(r.Err, " old\n") {
		t.Errorf("the age is told as %q", r.Err)
	}
}

func TestMinorityAcceptsNoPosts(t *testing.T) {
	d := startDemo(t)
	alice := d.logIn(t, "alice", "n2")
	alice.sendLine("accepted by all three")
	alice.waitForMessage("alice", "accepted by all three", waitTimeout)
	token := runAdminJSON[nickJSON](t, d, "nick", "show", "alice").Token
	d.kill(t, "n1", syscall.SIGKILL)
	d.kill(t, "n3", syscall.SIGKILL)

	alice.sendLine("accepted by nobody")
	alice.waitFor("cannot reach a majority", waitTimeout)
	accepted := func() bool { return alice.countMessages("alice", "accepted by nobody") > 0 }
	t.Run("meanwhile", func(t *testing.T) { // The subtests run in parallel, because each waits for a real timeout.
		t.Run("a list is refused", func(t *testing.T) {
			t.Parallel()
			d.runAdmin(t, "nick", "list").Want(t, 3, "moniker: no leader: n2 reaches 1 of 3 voters, and a majority is 2.\n"+
				"  Nothing was changed. To read n2's own copy, which may be out of date: add --stale\n")
		})
		t.Run("a change is refused", func(t *testing.T) {
			t.Parallel()
			d.runAdmin(t, "setting", "set", "lease.ttl", "12s").Want(t, 3, "moniker: no leader: n2 reaches 1 of 3 voters, and a majority is 2.\n  Nothing was changed.")
		})
		t.Run("somebody new is told", func(t *testing.T) {
			t.Parallel()
			bob := d.runSSH(t, "bob", "bob", "n2", "let me in\n")
			if bob.Exit != 3 || bob.Out != "" || !strings.Contains(bob.Err, "n2 has no answer from the other nodes, so it cannot give out nicknames now.") {
				t.Errorf("the login gave %s, want status 3 because n2 has no majority", bob)
			}
		})
		t.Run("status answers", func(t *testing.T) {
			t.Parallel()
			checkStatusWithoutMajority(t, d, "n2")
		})
		t.Run("a message is not accepted", func(t *testing.T) {
			t.Parallel()
			assertNever(t, 3*time.Second, "accepted by one node of three", accepted)
		})
	})
	if accepted() {
		t.Fatalf("accepted:\n%s", alice.screenText())
	}

	d.restartNode(t, "n3")
	d.awaitLeaderStatus(t)
	rig.Eventually(t, waitTimeout, "what waited is sent, or said not to be", func() bool {
		return accepted() || alice.screenContains("Not sent")
	})
	sent := accepted()
	if sent == alice.screenContains("Not sent") {
		t.Fatalf("sent or not?\n%s", alice.screenText())
	}
	t.Logf("what waited was sent: %v", sent)
	if !sent {
		alice.typeKeys("\x15") // Press Ctrl-U to clear the unsent message, which was restored to the input line.
	}
	alice.waitForPrompt("#lobby alice>")
	alice.sendLine("and on it goes")
	alice.waitForMessage("alice", "and on it goes", waitTimeout)
	if sent {
		alice.assertMessageOnce("alice", "accepted by nobody")
	}

	d.restartNode(t, "n1")
	d.awaitConvergence(t)
	if now := runAdminJSON[nickJSON](t, d, "nick", "show", "alice"); now.Token != token || now.State != "held" {
		t.Errorf("alice is %+v, want token %s", now, token)
	}
	bobThen := d.logIn(t, "bob", "n1")
	bobThen.assertMessageOnce("alice", "accepted by all three")
	bobThen.assertMessageOnce("alice", "and on it goes")
	if got := bobThen.countMessages("alice", "accepted by nobody") == 1; got != sent {
		t.Errorf("alice's waiting line is in the history: %v, and she was told: %v\n%s", got, sent, bobThen.screenText())
	}
}
