package sshfront_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/setting"
	"moniker/sshfront"
	"moniker/sshfront/chat/host"
	"moniker/sshfront/terminal/resume"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

// aliceLineNumbers returns the numbers of alice's numbered messages on a screen.
func aliceLineNumbers(screen string) (all []string) {
	for _, m := range regexp.MustCompile(`alice  n(\d+)\.`).FindAllStringSubmatch(screen, -1) {
		all = append(all, m[1])
	}
	return all
}

func TestNoLineIsLostOrDuplicatedAcrossFailovers(t *testing.T) {
	const lines, each = 500, 20
	w := fakecluster.New(t)
	n1, n2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
	bob := n2.LogInToLobby("bob")
	alice := fronttest.StartChatClient(t, "alice", n1, n2)
	alice.WaitForText("#lobby alice> ")
	var want []string
	for i := range lines {
		want = append(want, fmt.Sprint(i))
		text := fmt.Sprintf("n%d.\r", i)
		alice.Type(text[:2]) // so that a draft is open when a node dies
		if i%each == each/2 {
			dies, lives := "n1", "n2"
			if i/each%2 == 1 {
				dies, lives = lives, dies
			}
			bob.WaitForText(fmt.Sprintf("alice  n%d.", i-each/2))
			alice.MakeNodeReachable(lives)
			alice.MakeNodeUnreachable(dies)
		}
		alice.Type(text[2:])
	}
	last := fmt.Sprintf("alice  n%d.", lines-1)
	for who, screen := range map[string]string{"bob": bob.WaitForText(last), "alice": alice.WaitForText(last)} {
		if got := aliceLineNumbers(screen); !slices.Equal(got, want) {
			t.Errorf("%s saw %d lines: %v", who, len(got), got)
		}
	}
	if n := strings.Count(alice.Out.String(), "Welcome"); n != 1 {
		t.Errorf("alice was greeted %d times", n)
	}
}

func TestOnlyAdmittedClientGetsNodeAddresses(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	w.Set(setting.Allowlist, 1)
	w.MustApply(w.N1.Inc, fsm.Allow{Identity: testkey.ID("alice")})
	for user, want := range map[string][]string{"alice": {"127.0.0.1:2201", "127.0.0.1:2202"}, "mallory": nil} {
		ok, answer, err := h.Dial(user, user).SendRequest(resume.NodesRequest, true, nil)
		h.Must(err)
		var nodes resume.Nodes
		if ok {
			h.Must(ssh.Unmarshal(answer, &nodes))
		}
		slices.Sort(nodes.Addresses)
		if !slices.Equal(nodes.Addresses, want) {
			t.Errorf("%s gets %q, want %q", user, nodes.Addresses, want)
		}
	}
}

func TestTerminalFailsOverWhenNodeHangs(t *testing.T) {
	fronttest.MarkRealTimeTest(t)
	w := fakecluster.New(t)
	n1, n2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
	alice := fronttest.StartChatClient(t, "alice", n1, n2)
	alice.WaitForText("#lobby alice> ")
	alice.Type("half a li")
	alice.WaitForText("half a li")
	alice.Mu.Lock()
	alice.Links["n1"].Stall()
	alice.Mu.Unlock()
	alice.Type("ne\r")
	alice.WaitForText("reconnected to n2")
	alice.WaitForText("alice  half a line")
}

// A state-changing command runs at most once. If its outcome is unknown after a failover, the user is notified.
func TestCommandIsNotRepeatedAfterFailover(t *testing.T) {
	w := fakecluster.New(t)
	n1, n2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
	bob := n2.LogInToLobby("bob")
	alice := fronttest.StartChatClient(t, "alice", n1, n2)
	alice.WaitForText("#lobby alice> ")
	alice.Type("first\rsecond\r")
	bob.WaitForText("alice  second")
	alice.Type("/delete\r")
	bob.WaitForText("deleted")
	w.PauseCommits()
	alice.Type("/delete\r")
	fakecluster.WaitUntil(t, "proposed", func() bool { return w.PendingProposals() > 0 })
	alice.MakeNodeUnreachable("n1")
	w.ResumeCommits()
	alice.WaitForText("It is not known whether this was done: /delete")
	alice.Type("third\r")
	bob.WaitForText("alice  third")
	if n := strings.Count(bob.Out.String(), "deleted"); n != 2 {
		t.Errorf("%d messages were deleted:\n%s", n, bob.Out.String())
	}
}

// A message that was in flight is resent to the next node with the same idempotency key.
func TestInFlightMessageIsPostedOnceAfterFailover(t *testing.T) {
	w := fakecluster.New(t)
	n1, n2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
	bob := n2.LogInToLobby("bob")
	alice := fronttest.StartChatClient(t, "alice", n1, n2)
	alice.WaitForText("#lobby alice> ")
	w.PauseCommits()
	alice.Type("under way\rbehind it\rand a dra")
	fakecluster.WaitUntil(t, "proposed", func() bool { return w.PendingProposals() > 0 })
	alice.MakeNodeUnreachable("n1")
	w.ResumeCommits()
	alice.WaitForText("reconnected to n2")
	alice.Type("ft\r")
	for who, screen := range map[string]string{"bob": bob.WaitForText("alice  and a draft"), "alice": alice.WaitForText("alice  and a draft")} {
		for _, text := range []string{"under way", "behind it", "and a draft"} {
			if n := strings.Count(screen, "alice  "+text); n != 1 {
				t.Errorf("%s saw %q %d times in\n%s", who, text, n, screen)
			}
		}
	}
}

func TestClientExitsOnQuitOrBan(t *testing.T) {
	w := fakecluster.New(t)
	n1, n2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
	alice, mallory := fronttest.StartChatClient(t, "alice", n1, n2), fronttest.StartChatClient(t, "mallory", n1, n2)
	alice.WaitForText("#lobby alice> ")
	mallory.WaitForText("#lobby mallory> ")
	alice.Type("/quit\r")
	if exit := alice.WaitExit(); exit != 0 || alice.Err != nil {
		t.Errorf("/quit ends with %d, %v", exit, alice.Err)
	}
	alice.WaitForText("Bye. alice stays yours")
	w.MustApply(w.N1.Inc, fsm.Ban{What: ban.Out, Subject: string(testkey.ID("mallory"))})
	if exit := mallory.WaitExit(); exit != 1 || mallory.Err != nil {
		t.Errorf("a ban ends with %d, %v", exit, mallory.Err)
	}
	mallory.WaitForText("You are banned")
	again := fronttest.StartChatClient(t, "mallory", n1, n2)
	if exit := again.WaitExit(); exit != 1 {
		t.Errorf("a banned user ends with %d", exit)
	}
}

// While there is no node, the terminal still shows what the user types, even after a resize.
func TestInputIsEchoedWhileDisconnected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		n1, n2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
		alice := fronttest.StartChatClient(t, "alice", n1, n2)
		alice.WaitForText("#lobby alice> ")
		alice.Type("a draft ")
		alice.WaitForText("a draft ")
		alice.MakeNodeUnreachable("n2")
		alice.MakeNodeUnreachable("n1")
		alice.WaitForText("reconnecting: ")
		alice.Out.Clear()
		alice.Mu.Lock()
		alice.Width, alice.Height = 60, 20
		alice.Mu.Unlock()
		alice.Resized <- struct{}{}
		alice.Type("is sent later\rand the next")
		alice.WaitForText(" unsent  a draft is sent later")
		alice.MakeNodeReachable("n2")
		alice.WaitForText("reconnected to n2")
		alice.WaitForText("alice  a draft is sent later")
		alice.Type(" one\r")
		alice.WaitForText("alice  and the next one")
	})
}

// A node that has lost its quorum hands its terminals over to another node, even though it is still running.
func TestTerminalFailsOverWhenNodeLosesQuorum(t *testing.T) {
	w := fakecluster.New(t)
	var cut atomic.Bool
	n1 := fronttest.StartServer(t, w.N1, func(c *sshfront.Config) {
		c.Health = func() host.Health {
			if cut.Load() {
				return host.Health{State: host.ReadOnly, For: time.Minute}
			}
			return host.Health{State: host.Serving}
		}
	})
	n2 := fronttest.StartServer(t, w.N2, nil)
	alice := fronttest.StartChatClient(t, "alice", n1, n2)
	alice.WaitForText("#lobby alice> ")
	cut.Store(true)
	w.Seats()[0].Wake()
	alice.Type("hello\r")
	alice.WaitForText("reconnected to n2")
	alice.WaitForText("alice  hello")
}

// A node that shuts down hands over its terminals without showing a shutdown notice.
func TestTerminalFailsOverWhenNodeShutsDown(t *testing.T) {
	w := fakecluster.New(t)
	n1, n2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
	alice := fronttest.StartChatClient(t, "alice", n1, n2)
	alice.WaitForText("#lobby alice> ")
	alice.Type("half a li")
	alice.WaitForText("half a li")
	if err := n1.Stop(); err != nil {
		t.Fatal(err)
	}
	alice.Type("ne\r")
	alice.WaitForText("alice  half a line")
	if s := alice.Out.String(); strings.Contains(s, "stopping") {
		t.Errorf("alice was told of it:\n%s", s)
	}
}

// The user is kicked from a room while the terminal changes nodes.
func TestPendingLinesAreNotSentToAnotherRoomAfterKick(t *testing.T) {
	w := fakecluster.New(t)
	n1, n2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
	bob := n2.LogInToLobby("bob")
	bob.Type("/join #ops\r")
	bob.WaitForText("#ops bob> ")
	bobs := w.Seats()[0].Holds()
	alice := fronttest.StartChatClient(t, "alice", n1, n2)
	alice.WaitForText("#lobby alice> ")
	alice.Type("/join #ops\r")
	alice.WaitForText("#ops alice> ")
	w.PauseCommits() // keep the lines in flight, so that the terminal reaches n2 only after the kick
	alice.Type("in flight\rqueued\r")
	fakecluster.WaitUntil(t, "proposed", func() bool { return w.PendingProposals() > 0 })
	alice.Type("a draft")
	alice.WaitForText("a draft")
	alice.MakeNodeUnreachable("n1")
	w.MustApply(w.N2.Inc, fsm.RoomKick{Session: bobs.Session, Token: bobs.Token, Room: "#ops", Who: testkey.ID("alice")})
	alice.Out.Clear()
	w.ResumeCommits()
	alice.WaitForText("you were moved to #lobby")
	alice.Type("\r/quit\r")
	for _, text := range []string{"in flight", "queued"} {
		alice.WaitForText("(Up brings it back): " + text + "\r\n")
	}
	alice.WaitForText("Not sent: a draft\r\n")
	alice.WaitForText("Bye.")
	if all := w.PostedTexts("#lobby"); len(all) != 0 {
		t.Errorf("said in the lobby: %q", all)
	}
}

// The user types a line while disconnected and is then kicked from the room. The line reaches the next node only
// after the login.
func TestLinesTypedOfflineAreNotSentToAnotherRoomAfterKick(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		n1, n2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
		bob := n2.LogInToLobby("bob")
		bob.Type("/join #ops\r")
		bob.WaitForText("#ops bob> ")
		bobs := w.Seats()[0].Holds()
		alice := fronttest.StartChatClient(t, "alice", n1, n2)
		alice.WaitForText("#lobby alice> ")
		alice.Type("/join #ops\r")
		alice.WaitForText("#ops alice> ")
		alice.MakeNodeUnreachable("n2")
		alice.MakeNodeUnreachable("n1")
		alice.WaitForText("reconnecting: ")
		alice.Type("for ops alone\r")
		alice.WaitForText("unsent  for ops alone")
		w.MustApply(w.N2.Inc, fsm.RoomKick{Session: bobs.Session, Token: bobs.Token, Room: "#ops", Who: testkey.ID("alice")})
		alice.Out.Clear()
		alice.MakeNodeReachable("n2")
		alice.WaitForText("you were moved to #lobby")
		alice.Type("/quit\r")
		alice.WaitForText("Bye.")
		if all := w.PostedTexts("#lobby"); len(all) != 0 {
			t.Errorf("said in the lobby: %q", all)
		}
	})
}

func TestCtrlCExitsDisconnectedClientOnlyOnEmptyLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		alice := fronttest.StartChatClient(t, "alice", fronttest.StartServer(t, fakecluster.New(t).N1, nil))
		alice.WaitForText("#lobby alice> ")
		alice.MakeNodeUnreachable("n1")
		alice.WaitForText("Ctrl-C leaves | reconnecting: ")
		alice.Type("typo\x03queued\r")
		alice.WaitForText(" unsent  queued")
		alice.Type("\x03")
		alice.WaitForText("Not sent: queued")
		if status := alice.WaitExit(); status != 3 {
			t.Errorf("exit status %d", status)
		}
	})
}

// A node that has not noticed the loss of its quorum accepts the terminal, but cannot reclaim the nickname.
func TestLinesAreShownAsUnsentUntilNicknameIsReclaimed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		alice := fronttest.StartChatClient(t, "alice", fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil))
		alice.WaitForText("#lobby alice> ")
		w.PauseCommits()
		alice.MakeNodeUnreachable("n1")
		synctest.Wait()
		alice.Type("hello\r")
		alice.WaitForText(" unsent  hello")
		w.ResumeCommits()
		alice.WaitForText("alice  hello")
	})
}
