package overssh

import (
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/sshfront"
	"moniker/sshfront/chat/host"
	"moniker/test/support/fake"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

func TestLinesAreQueuedUntilQuorumReturns(t *testing.T) {
	m, h := fronttest.NewFakeHealthNode(t)
	alice := h.LogInToLobby("alice")
	m.SetHealth(host.Waiting, 4*time.Second)
	alice.WaitForText("--  n1 cannot reach a majority. What you type waits here,")
	alice.WaitForText(" n1: no majority for 4 s")
	alice.Type("did it finish\r")
	alice.WaitForText(" unsent  did it finish")
	alice.WaitForText(" 1 unsent | n1: no majority for ")
	alice.Type("/names\r") // Read-only commands need no quorum.
	alice.WaitForText("#lobby, 1: alice")
	alice.Type("/away\r")
	alice.WaitForText("Not done: n1 cannot reach the others now. Nothing was changed.")
	alice.Type("/join ops\r") // The command stays queued in order, because later lines are for that room.
	alice.WaitForText(" unsent  /join ops")
	if said := m.Cluster.LobbyTexts(); said != "" {
		t.Fatalf("said %q while cut off", said)
	}
	m.SetHealth(host.Serving, 0)
	alice.WaitForText("--  n1 has a majority again after ")
	alice.WaitForText("alice  did it finish")
	alice.WaitForText("#ops alice> ")
}

// Most elections finish so quickly that users need not be notified.
func TestShortElectionIsNotShown(t *testing.T) {
	m, h := fronttest.NewFakeHealthNode(t)
	alice := h.LogInToLobby("alice")
	m.SetHealth(host.Waiting, 0)
	alice.Type("hello\r")
	alice.WaitForText("alice  hello")
	m.SetHealth(host.Serving, 0)
	alice.Type("again\r")
	alice.WaitForText("alice  again")
	alice.AssertNotShown("majority")
}

func TestReadOnlyNoticeListsOtherNodes(t *testing.T) {
	m, h := fronttest.NewFakeHealthNode(t)
	alice := h.LogInToLobby("alice")
	m.SetHealth(host.Waiting, 4*time.Second)
	alice.WaitForText("cannot reach a majority")
	m.SetHealth(host.ReadOnly, 0)
	alice.WaitForText("Read-only. alice stays yours for at least 10 min. If another")
	alice.WaitForText("    ssh -p 2202 alice@127.0.0.1")
	alice.WaitForText(" read-only: n1 has no majority for ")
	late := h.LogIn("bob")
	late.WaitForText("n1 has no answer from the other nodes, so it cannot give out nicknames now.")
	late.WaitForText("    ssh -p 2202 bob@127.0.0.1")
	if got := late.WaitExit(); got != 3 {
		t.Errorf("bob's exit status is %d", got)
	}
	if n := h.Cluster.NickStatus("bob"); n.State != lease.Free {
		t.Errorf("bob was asked for all the same, and is %+v", n)
	}
}

// An unanswered nickname claim may still be granted, so it must not be reported as refused.
func TestUnansweredClaimIsNotReportedAsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, h := fronttest.NewFakeHealthNodeWithLimits(t, func(l *host.Limits) { l.Commit = time.Minute })
		h.Cluster.PauseCommits()
		bob := h.LogIn("bob")
		fakecluster.WaitUntil(t, "asked", func() bool { return h.Cluster.PendingProposals() > 0 })
		m.SetHealth(host.Waiting, 4*time.Second)
		bob.WaitForText("n1 has no answer from the other nodes, so nobody knows yet whether you are bob")
		bob.WaitForText("    ssh -p 2202 bob@127.0.0.1")
		if got := bob.WaitExit(); got != 4 {
			t.Errorf("bob's exit status is %d", got)
		}
		h.Cluster.ResumeCommits()
	})
}

// An unsent line is not restored while the prompt contains a draft.
func TestUnsentLineIsRestoredOnlyWhenPromptIsEmpty(t *testing.T) {
	m, h := fronttest.NewFakeHealthNode(t)
	alice := h.LogInToLobby("alice")
	m.PartitionAndSendInput(alice, "one")
	alice.Type("a draft")
	alice.WaitForText("#lobby alice> a draft")
	m.HealPartition(alice)
	alice.WaitForText("Not sent while n1 was cut off. It comes next in the prompt.")
	alice.WaitForText(" 1 unsent, next in the prompt ")
	alice.WaitForText("#lobby alice> a draft")
	alice.Type("\r")
	alice.WaitForText("alice  a draft")
	alice.WaitForText("#lobby alice> one")
}

// Lines typed for a session that has since ended are sent only if the user presses Enter, because the user may have
// moved to another terminal.
func TestUnsentLinesReturnToPromptAfterReattach(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, h := fronttest.NewFakeHealthNode(t)
		alice := h.LogInToLobby("alice")
		m.PartitionAndSendInput(alice, "one", "two")
		m.HealPartition(alice)
		alice.WaitForText("Not sent while n1 was cut off. Enter sends it, Ctrl-C drops it.")
		alice.WaitForText("#lobby alice> one")
		if said := m.Cluster.LobbyTexts(); said != "" {
			t.Fatalf("%q went out by itself", said)
		}
		alice.Type("\r")
		alice.WaitForText("alice  one")
		alice.WaitForText("#lobby alice> two")
		alice.Type("\x03three\r")
		alice.WaitForText("alice  three")
		if said := m.Cluster.LobbyTexts(); said != "one|three" {
			t.Errorf("said %q", said)
		}
	})
}

// Text typed before the user can have seen a restored line is not appended to that line. The same holds for text that
// arrives together with the key that emptied the prompt.
func TestTypingIsNotAppendedToHeldLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, c := range []struct {
			glance time.Duration
			typed  string
			want   string
		}{
			{time.Hour, "three\r", "three"}, {time.Hour, "\x1b[200~three\x1b[201~\r", "three"}, {time.Nanosecond, "three\r", "three"},
			{time.Hour, "\x05 and three\r", "one and three"}, {time.Hour, "\x03three\r", "three"}, {time.Hour, "\rthree\r", "one|three"},
		} {
			m, h := fronttest.NewFakeHealthNodeWithLimits(t, func(l *host.Limits) { l.Glance = c.glance })
			alice := h.LogInToLobby("alice")
			m.Seat().ForceDetach(nil)
			m.SetHealth(host.ReadOnly, 12*time.Second)
			alice.WaitForText("Read-only.")
			alice.Type("one\rtwo\r")
			alice.WaitForText(" 2 unsent | ")
			m.SetHealth(host.Serving, 0)
			m.Seat().Reattach()
			alice.WaitForText("#lobby alice> one")
			time.Sleep(time.Millisecond) // The short glance ends.
			alice.Type(c.typed)
			alice.WaitForText("three\r\n")
			fakecluster.WaitUntil(t, c.want, func() bool { return m.Cluster.LobbyTexts() == c.want })
			alice.Type("\x03\x03\x03\x04")
			alice.WaitExit()
		}
	})
}

func TestUpKeyEditsQueuedLine(t *testing.T) {
	m, h := fronttest.NewFakeHealthNode(t)
	alice := h.LogInToLobby("alice")
	m.SetHealth(host.Waiting, 4*time.Second)
	alice.WaitForText("cannot reach a majority")
	alice.Type("one\rtwo\r")
	alice.WaitForText(" 2 unsent | ")
	alice.Type("\x1b[A and a half\r")
	alice.WaitForText(" unsent  two and a half")
	m.SetHealth(host.Serving, 0)
	alice.WaitForText("alice  two and a half")
	if said := m.Cluster.LobbyTexts(); said != "one|two and a half" {
		t.Errorf("said %q", said)
	}
}

func TestLineStaysInPromptWhenQueueIsFull(t *testing.T) {
	m, h := fronttest.NewFakeHealthNode(t)
	alice := h.LogInToLobby("alice")
	m.SetHealth(host.Waiting, 4*time.Second)
	alice.WaitForText("cannot reach a majority")
	var want []string
	for i := range 20 {
		want = append(want, strconv.Itoa(i))
		alice.Type(want[i] + "\r")
	}
	alice.WaitForText(" 20 unsent | ")
	alice.Type("one more\r")
	alice.Type("!")
	alice.WaitForText("#lobby alice> one more")
	m.SetHealth(host.Serving, 0)
	alice.WaitForText("alice  19")
	if said := m.Cluster.LobbyTexts(); said != strings.Join(want, "|") {
		t.Errorf("said %q", said)
	}
}

func TestLongPartitionEndsSession(t *testing.T) {
	m, h := fronttest.NewFakeHealthNode(t)
	alice := h.LogInToLobby("alice")
	m.SetHealth(host.ReadOnly, 12*time.Second)
	alice.WaitForText("Read-only.")
	alice.Type("one\r")
	alice.WaitForText(" 1 unsent | ")
	m.SetHealth(host.Lost, 0)
	alice.WaitForText("--  n1 has been cut off for so long that alice may have")
	alice.WaitForText("    ssh -p 2202 alice@127.0.0.1")
	alice.WaitForText("Not sent: one")
	if got := alice.WaitExit(); got != 3 {
		t.Errorf("exit status %d", got)
	}
}

func TestRemovedNodeNotifiesItsUsers(t *testing.T) {
	m, h := fronttest.NewFakeHealthNode(t)
	alice := h.LogInToLobby("alice")
	m.Mu.Lock()
	m.H = host.Health{State: host.Lost, Removed: true}
	m.Mu.Unlock()
	m.Seat().Wake()
	alice.WaitForText("--  n1 was removed from the cluster. alice stays yours for at least")
	alice.WaitForText("    ssh -p 2202 alice@127.0.0.1")
	alice.WaitExit()
}

func TestRateLimitDelaysLinesWithoutDroppingThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		w.Set(setting.RateBurst, 3)
		w.Set(setting.RateLines, 300)
		h := fronttest.StartServer(t, w.N1, nil)
		alice := h.LogInToLobby("alice")
		for i := range 6 {
			alice.Type(strconv.Itoa(i) + "\r")
		}
		alice.WaitForText(" waiting | rate limit: 300 lines a minute, in order")
		alice.WaitForText("alice  5")
		if said := w.LobbyTexts(); said != "0|1|2|3|4|5" {
			t.Errorf("said %q", said)
		}
		w.Set(setting.RateLines, 60)
		again := h.LogIn("alice") // A new login does not reset the rate limit.
		again.WaitForText("#lobby alice> ")
		again.Type("6\r7\r8\r")
		again.WaitForText("rate limit")
		again.WaitForText("alice  8")
	})
}

func TestReadOnlyCommandsHaveSeparateRateLimit(t *testing.T) {
	w := fakecluster.New(t)
	w.Set(setting.RateBurst, 3)
	w.Set(setting.RateLines, 1) // At this rate, a fourth message would not be sent before the test ends.
	h := fronttest.StartServer(t, w.N1, nil)
	alice := h.LogInToLobby("alice")
	alice.Type(strings.Repeat("/help nick\r", 10) + "1\r2\r3\r")
	alice.WaitForText("alice  3")
	if strings.Contains(alice.Out.String(), "rate limit") {
		t.Errorf("reading help counts as talk:\n%s", alice.Out.String())
	}
	alice.Type(strings.Repeat("/help nick\r", 10))
	alice.WaitForText(" waiting | rate limit: 5 lines a minute, in order")
}

func TestPipedLinesAreThrottledAndAllSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		w.Set(setting.RateBurst, 1)
		w.Set(setting.RateLines, 1200)
		h := fronttest.StartServer(t, w.N1, nil)
		bob := h.LogInWithKey("bob", "bob", false)
		var want []string
		for i := range 50 {
			want = append(want, strconv.Itoa(i))
		}
		bob.Type(strings.Join(want, "\n") + "\n")
		if err := bob.In.Close(); err != nil {
			t.Fatal(err)
		}
		if got := bob.WaitExit(); got != 0 {
			t.Errorf("exit status %d, stderr %s", got, bob.Err.String())
		}
		if said := w.LobbyTexts(); said != strings.Join(want, "|") {
			t.Errorf("said %q", said)
		}
		if n := strings.Count(bob.Err.String(), "Rate limit: 1,200 lines a minute, in order."); n != 1 {
			t.Errorf("told %d times: %s", n, bob.Err.String())
		}
	})
}

func TestWelcomeTextListsUsersSessionOnUnresponsiveNode(t *testing.T) {
	w := fakecluster.New(t)
	h, other := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
	h.LogInToLobby("alice")
	w.Advance(6 * id.Second) // Only n2 renews its lease.
	w.Apply(0, fsm.Renew{Incarnation: w.N2.Inc, Counter: 1 << 40})
	again := other.LogIn("alice")
	again.WaitForText("Welcome back, alice. Your terminal on n1: last heard 6 s ago.\r\n#lobby on n2. Here: alice.")
	again.WaitForText("\r\n reconnected to n2 ")
}

// A user may reconnect before the cluster has detected the loss of their previous node. The user is notified once the
// cluster detects the loss.
func TestUserIsNotifiedWhenLossOfPreviousNodeIsDetected(t *testing.T) {
	w := fakecluster.New(t)
	h, other := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
	h.LogInToLobby("alice")
	again := other.LogIn("alice")
	again.WaitForText("Welcome back, alice. #lobby on n2.")
	was := w.N1.Inc
	for i, d := range []id.Duration{4, 4, 3} { // Only n2 renews its lease.
		w.Advance(d * id.Second)
		w.Apply(0, fsm.Renew{Incarnation: w.N2.Inc, Counter: 1<<40 + uint64(i)})
	}
	w.Apply(0, fsm.Tick{})
	again.WaitForText("--  Your terminal on n1 is offline: n1 does not answer.")
	again.WaitForText("\r\n reconnected to n2 ")
	anew := id.Session{Incarnation: was + 1, Number: 1} // n1 was only cut off, and still has alice's connection.
	w.MustApply(0, fsm.Register{Node: w.N1.ID, Incarnation: anew.Incarnation, Replaces: was, Version: fsm.Newest})
	w.MustApply(anew.Incarnation, fsm.Attach{Session: anew, Identity: testkey.ID("alice"), Nick: fake.Name("alice")})
	again.WaitForText("--  A terminal of yours on n1 is back.")
}

// A second terminal that was opened while the first node was healthy does not count as a reconnect.
func TestSecondTerminalDoesNotShowReconnectedStatus(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		h := fronttest.StartServer(t, w.N1, nil)
		other := fronttest.StartServer(t, w.N2, func(c *sshfront.Config) { c.Limits.Return = time.Hour })
		h.LogInToLobby("alice")
		again := other.LogIn("alice")
		again.WaitForText("#lobby alice> ")
		w.AdvanceAndRenew(4 * id.Second)
		for i := range uint64(3) { // Only n2 renews its lease.
			w.Advance(4 * id.Second)
			w.Apply(0, fsm.Renew{Incarnation: w.N2.Inc, Counter: 1<<40 + i})
		}
		w.Apply(0, fsm.Tick{})
		again.WaitForText("--  Your terminal on n1 is offline: n1 does not answer.")
		again.Type("still here\r")
		again.WaitForText("alice  still here")
		again.AssertNotShown("reconnected")
	})
}

// After a node is lost, its users briefly see "reconnected" on their new node. A user who had logged out does not see
// this status.
func TestReconnectedStatusIsShownBrieflyAfterNodeLoss(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	other := fronttest.StartServer(t, w.N2, func(c *sshfront.Config) { c.Limits.Return = 100 * time.Millisecond })
	for _, name := range []string{"alice", "bob"} {
		h.LogIn(name).WaitForText("#lobby " + name + "> ")
	}
	carol := h.LogIn("carol")
	carol.Type("\x04")
	carol.WaitExit()
	w.Apply(0, fsm.Exit{Incarnation: w.N1.Inc})
	w.Apply(0, fsm.Tick{})
	alice := other.LogIn("alice")
	alice.WaitForText("Welcome back, alice. #lobby on n2. Here: alice.")
	alice.WaitForText("\r\n reconnected to n2 ")
	alice.WaitForScreen("Welcome back, alice. #lobby on n2. Here: alice.\n#lobby alice>")
	carol = other.LogIn("carol")
	carol.WaitForText("#lobby carol> ")
	w.AdvanceAndRenew(11 * id.Minute)
	w.Apply(0, fsm.Tick{})
	bob := other.LogIn("bob") // Bob's nickname has expired, so his login does not count as a reconnect.
	bob.WaitForText("#lobby bob> ")
	for _, p := range []*fronttest.User{carol, bob} {
		p.AssertNotShown("reconnected")
	}
}

func TestNicknameCaseChangeReachesAllTerminals(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice := h.LogInToLobby("alice")
	other := h.LogInToLobby("alice")
	other.Type("/nick ALICE\r")
	alice.WaitForText("#lobby ALICE> ")
}

// Commands such as /help are needed most during an outage, so they bypass queued messages.
func TestCommandsWorkWhileTheQueueIsFull(t *testing.T) {
	m, h := fronttest.NewFakeHealthNode(t)
	alice := h.LogInToLobby("alice")
	m.SetHealth(host.Waiting, 4*time.Second)
	alice.WaitForText("cannot reach a majority")
	for i := range 20 + 1 {
		alice.Type("line " + strconv.Itoa(i) + "\r")
	}
	alice.WaitForText(" no more than 20 lines wait; this one stays | n1: no majority for ")
	alice.Type("\x15/names\r")
	alice.WaitForText("#lobby, 1: alice")
	alice.Type("/quit\r")
	if s := alice.WaitForText("Bye. "); strings.Contains(s[strings.LastIndex(s, "Not sent: line 19"):], "unsent  line") {
		t.Errorf("what is given up still waits on the screen:\n%s", s)
	}
	alice.WaitExit()
}

// The seat may be reattached before the node reports itself healthy. The unsent line must still be restored to the
// prompt.
func TestUnsentLineIsRestoredWhenNodeIsHealthyAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, h := fronttest.NewFakeHealthNode(t)
		alice := h.LogInToLobby("alice")
		m.Seat().ForceDetach(nil)
		m.SetHealth(host.ReadOnly, 12*time.Second)
		alice.WaitForText("Read-only.")
		alice.Type("one\r")
		alice.WaitForText(" 1 unsent | ")
		m.Seat().Reattach()
		alice.WaitForText("Not sent while n1 was cut off.")
		if said := m.Cluster.LobbyTexts(); said != "" {
			t.Fatalf("%q went out by itself", said)
		}
		m.SetHealth(host.Serving, 0)
		alice.WaitForText("#lobby alice> one")
		alice.Type("\r")
		alice.WaitForText("alice  one")
	})
}

func TestInputQueuedAfterPlaceSwitchIsNotRestoredInOldPlace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, h := fronttest.NewFakeHealthNode(t)
		alice := h.LogInToLobby("alice")
		m.PartitionAndSendInput(alice, "one")
		alice.Type("\x1b2for ops\rmark")
		alice.WaitForText("#lobby alice> mark")
		alice.Type("\x03") // Ctrl-C restores the next unsent line, even if the node recovers first.
		m.HealPartition(alice)
		alice.WaitForText("What you typed for another room or DM was not sent.")
		alice.WaitForText("#lobby alice> one")
		alice.Type("\r")
		alice.WaitForText("alice  one")
		alice.Type("\x1b[A\x1b[A")
		alice.WaitForText("#lobby alice> for ops")
	})
}

func TestNoticesNameStalledDisk(t *testing.T) {
	m, h := fronttest.NewFakeHealthNode(t)
	alice := h.LogInToLobby("alice")
	m.StallDisk(4 * time.Second)
	alice.WaitForText("--  The disk of n1 is stalled. What you type waits here,")
	alice.Type("did it finish\r")
	alice.WaitForText(" 1 unsent | n1 has waited for its disk for ")
	m.SetHealth(host.Serving, 0)
	alice.WaitForText("--  The disk of n1 works again after ")
	alice.WaitForText("alice  did it finish")
}
