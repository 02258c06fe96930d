package e2e

import (
	"strings"
	"syscall"
	"testing"
	"time"

	"moniker/test/rig"
)

func TestKilledLeaderIsReplacedQuickly(t *testing.T) {
	d := startDemo(t)
	leader := d.status(t).Leader
	rest := others(leader)
	bob, alice := d.person(t, "bob", rest[0]), d.person(t, "alice", leader)
	alice.say("first of all")
	bob.hears("alice", "first of all", waitMax)
	bob.say("are you there")
	alice.hears("bob", "are you there", waitMax)
	alice.say("yes")
	bob.hears("alice", "yes", waitMax)
	before := ask[nickAnswer](t, d, "nick", "show", "alice")
	// A node sends read positions with its lease renewals, every 3.3 s. It knows them after the
	// client has answered a keepalive, which is sent after 3 s.
	const renewed = 8000 // in cluster time
	told := d.status(t).ClusterTime + renewed
	rig.Eventually(t, waitMax, "her node's lease is renewed", func() bool { return d.status(t).ClusterTime > told })

	bob.press("the leader is gone")
	bob.waitForPrompt("#lobby bob> the leader is gone")
	d.kill(t, leader, syscall.SIGKILL)
	killed := time.Now()
	bob.press("\r")
	bob.hears("bob", "the leader is gone", 2*time.Second*leeway)
	t.Logf("the next message after the leader's death was accepted after %s", time.Since(killed))
	rig.Eventually(t, waitMax, "the demo tells of the death", func() bool { return d.main.Out.Has(leader + " killed.\n") })
	alice.gone()

	killed = time.Now()
	alice = d.terminal(t, "alice", "alice", rest[1])
	alice.waitForPrompt("#lobby alice>")
	t.Logf("alice was back after %s", time.Since(killed))
	alice.wants("Welcome back, alice.")
	after := ask[nickAnswer](t, d, "nick", "show", "alice")
	if after.Token != before.Token || after.State != "held" {
		t.Errorf("alice was %+v, and is %+v", before, after)
	}
	for _, said := range [][2]string{{"alice", "first of all"}, {"bob", "are you there"}, {"alice", "yes"}, {"bob", "the leader is gone"}} {
		alice.heardOnce(said[0], said[1])
	}
	marker, new, old := alice.row("-- 1 message "), alice.row("the leader is gone"), alice.row("first of all")
	if marker <= old || marker != new-1 {
		t.Errorf("the marker is in row %d, between %d and %d wanted:\n%s", marker, old, new, alice.text())
	}
	alice.say("I am back")
	bob.hears("alice", "I am back", waitMax)
	bob.heardOnce("alice", "yes")

	d.serve(t, leader)
	d.settled(t)
	carol := d.person(t, "carol", leader)
	carol.heardOnce("bob", "the leader is gone")
}

// statusWithoutMajority checks what the only running node reports.
func statusWithoutMajority(t *testing.T, d *demo, up string) {
	d.admin(t, "status").Want(t, 0, "leader none ", "quorum no, 0 of 3 voters up", "n1    yes    unreachable")
	s := ask[statusAnswer](t, d, "status")
	if s.Quorum || s.Leader != "" || len(s.Nodes) != 3 {
		t.Errorf("status is %+v", s)
	}
	for _, n := range s.Nodes {
		if n.Reachable != (n.Name == up) || (n.Sessions == nil) != (n.Name != up) {
			t.Errorf("status of %s is %+v", n.Name, n)
		}
	}
	r := d.admin(t, "nick", "list", "--stale").Want(t, 0, "alice  held")
	if !strings.HasPrefix(r.Err, up+"'s own copy, up to ") || !strings.HasSuffix(r.Err, " old\n") {
		t.Errorf("the age is told as %q", r.Err)
	}
}

func TestMinorityAcceptsNoPosts(t *testing.T) {
	d := startDemo(t)
	alice := d.person(t, "alice", "n2")
	alice.say("accepted by all three")
	alice.hears("alice", "accepted by all three", waitMax)
	token := ask[nickAnswer](t, d, "nick", "show", "alice").Token
	d.kill(t, "n1", syscall.SIGKILL)
	d.kill(t, "n3", syscall.SIGKILL)

	alice.say("accepted by nobody")
	alice.waitFor("cannot reach a majority", waitMax)
	accepted := func() bool { return alice.said("alice", "accepted by nobody") > 0 }
	t.Run("meanwhile", func(t *testing.T) { // each attempt waits as long as a user would
		t.Run("a list is refused", func(t *testing.T) {
			t.Parallel()
			d.admin(t, "nick", "list").Want(t, 3, "moniker: no leader: n2 reaches 1 of 3 voters, and a majority is 2.\n"+
				"  Nothing was changed. To read n2's own copy, which may be out of date: add --stale\n")
		})
		t.Run("a change is refused", func(t *testing.T) {
			t.Parallel()
			d.admin(t, "setting", "set", "lease.ttl", "12s").Want(t, 3, "moniker: no leader: n2 reaches 1 of 3 voters, and a majority is 2.\n  Nothing was changed.")
		})
		t.Run("somebody new is told", func(t *testing.T) {
			t.Parallel()
			bob := d.pipe(t, "bob", "bob", "n2", "let me in\n")
			if bob.Exit != 3 || bob.Out != "" || !strings.Contains(bob.Err, "n2 has no answer from the other nodes, so it cannot give out names now.") {
				t.Errorf("%s", bob)
			}
		})
		t.Run("status answers", func(t *testing.T) {
			t.Parallel()
			statusWithoutMajority(t, d, "n2")
		})
		t.Run("a message is not accepted", func(t *testing.T) {
			t.Parallel()
			never(t, 3*time.Second, "accepted by one node of three", accepted)
		})
	})
	if accepted() {
		t.Fatalf("accepted:\n%s", alice.text())
	}

	d.serve(t, "n3")
	d.status(t)
	rig.Eventually(t, waitMax, "what waited is sent, or said not to be", func() bool {
		return accepted() || alice.sees("Not sent")
	})
	sent := accepted()
	if sent == alice.sees("Not sent") {
		t.Fatalf("sent or not?\n%s", alice.text())
	}
	t.Logf("what waited was sent: %v", sent)
	if !sent {
		alice.press("\x15") // the line has returned to the prompt
	}
	alice.waitForPrompt("#lobby alice>")
	alice.say("and on it goes")
	alice.hears("alice", "and on it goes", waitMax)
	if sent {
		alice.heardOnce("alice", "accepted by nobody")
	}

	d.serve(t, "n1")
	d.settled(t)
	if now := ask[nickAnswer](t, d, "nick", "show", "alice"); now.Token != token || now.State != "held" {
		t.Errorf("alice is %+v, want token %s", now, token)
	}
	bobThen := d.person(t, "bob", "n1")
	bobThen.heardOnce("alice", "accepted by all three")
	bobThen.heardOnce("alice", "and on it goes")
	if got := bobThen.said("alice", "accepted by nobody") == 1; got != sent {
		t.Errorf("alice's waiting line is in the history: %v, and she was told: %v\n%s", got, sent, bobThen.text())
	}
}
