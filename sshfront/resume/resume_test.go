package resume_test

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
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/internal/testkey"
	"moniker/sshfront/resume"
	"moniker/sshfront/session"
)

// numbers returns the numbers of the lines that alice is shown to have said.
func numbers(screen string) (all []string) {
	for _, m := range regexp.MustCompile(`alice  n(\d+)\.`).FindAllStringSubmatch(screen, -1) {
		all = append(all, m[1])
	}
	return all
}

func TestNoLineIsLostOrTwiceWhileNodesDie(t *testing.T) {
	const lines, each = 500, 20
	w := fakecluster.New(t)
	n1, n2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
	bob := n2.InLobby("bob")
	alice := fronttest.Carry(t, "alice", n1, n2)
	alice.Sees("#lobby alice> ")
	var want []string
	for i := range lines {
		want = append(want, fmt.Sprint(i))
		text := fmt.Sprintf("n%d.\r", i)
		alice.Types(text[:2]) // so that a draft is open when a node dies
		if i%each == each/2 {
			dies, lives := "n1", "n2"
			if i/each%2 == 1 {
				dies, lives = lives, dies
			}
			bob.Sees(fmt.Sprintf("alice  n%d.", i-each/2))
			alice.Revive(lives)
			alice.Kill(dies)
		}
		alice.Types(text[2:])
	}
	last := fmt.Sprintf("alice  n%d.", lines-1)
	for who, screen := range map[string]string{"bob": bob.Sees(last), "alice": alice.Sees(last)} {
		if got := numbers(screen); !slices.Equal(got, want) {
			t.Errorf("%s saw %d lines: %v", who, len(got), got)
		}
	}
	if n := strings.Count(alice.Out.String(), "Welcome"); n != 1 {
		t.Errorf("alice was greeted %d times", n)
	}
}

func TestAdmittedClientGetsTheAddressesOfAllNodes(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	w.Set(setting.Allowlist, 1)
	w.OK(w.N1.Inc, fsm.Allow{Identity: testkey.ID("alice")})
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

func TestTerminalLeavesANodeThatHangs(t *testing.T) {
	fronttest.WaitsInRealTime(t)
	w := fakecluster.New(t)
	n1, n2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
	alice := fronttest.Carry(t, "alice", n1, n2)
	alice.Sees("#lobby alice> ")
	alice.Types("half a li")
	alice.Sees("half a li")
	alice.Mu.Lock()
	alice.Conns["n1"].Stall()
	alice.Mu.Unlock()
	alice.Types("ne\r")
	alice.Sees("reconnected to n2")
	alice.Sees("alice  half a line")
}

// A command that changes something is done once at most. If nobody can know whether it was, the
// user is told.
func TestCommandIsNotDoneAgainAtTheNextNode(t *testing.T) {
	w := fakecluster.New(t)
	n1, n2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
	bob := n2.InLobby("bob")
	alice := fronttest.Carry(t, "alice", n1, n2)
	alice.Sees("#lobby alice> ")
	alice.Types("first\rsecond\r")
	bob.Sees("alice  second")
	alice.Types("/delete\r")
	bob.Sees("deleted")
	w.Hold()
	alice.Types("/delete\r")
	fakecluster.Until(t, "proposed", func() bool { return w.Waiting() > 0 })
	alice.Kill("n1")
	w.Release()
	alice.Sees("It is not known whether this was done: /delete")
	alice.Types("third\r")
	bob.Sees("alice  third")
	if n := strings.Count(bob.Out.String(), "deleted"); n != 2 {
		t.Errorf("%d messages were deleted:\n%s", n, bob.Out.String())
	}
}

// A message that was under way is sent to the next node with its id.
func TestMessageUnderWayIsSaidOnce(t *testing.T) {
	w := fakecluster.New(t)
	n1, n2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
	bob := n2.InLobby("bob")
	alice := fronttest.Carry(t, "alice", n1, n2)
	alice.Sees("#lobby alice> ")
	w.Hold()
	alice.Types("under way\rbehind it\rand a dra")
	fakecluster.Until(t, "proposed", func() bool { return w.Waiting() > 0 })
	alice.Kill("n1")
	w.Release()
	alice.Sees("reconnected to n2")
	alice.Types("ft\r")
	for who, screen := range map[string]string{"bob": bob.Sees("alice  and a draft"), "alice": alice.Sees("alice  and a draft")} {
		for _, text := range []string{"under way", "behind it", "and a draft"} {
			if n := strings.Count(screen, "alice  "+text); n != 1 {
				t.Errorf("%s saw %q %d times in\n%s", who, text, n, screen)
			}
		}
	}
}

func TestClientEndsWhenTheUserHasToLeave(t *testing.T) {
	w := fakecluster.New(t)
	n1, n2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
	alice, mallory := fronttest.Carry(t, "alice", n1, n2), fronttest.Carry(t, "mallory", n1, n2)
	alice.Sees("#lobby alice> ")
	mallory.Sees("#lobby mallory> ")
	alice.Types("/quit\r")
	if exit := alice.Ends(); exit != 0 || alice.Err != nil {
		t.Errorf("/quit ends with %d, %v", exit, alice.Err)
	}
	alice.Sees("Bye. alice stays yours")
	w.OK(w.N1.Inc, fsm.Ban{What: ban.Out, Subject: string(testkey.ID("mallory"))})
	if exit := mallory.Ends(); exit != 1 || mallory.Err != nil {
		t.Errorf("a ban ends with %d, %v", exit, mallory.Err)
	}
	mallory.Sees("You are banned")
	again := fronttest.Carry(t, "mallory", n1, n2)
	if exit := again.Ends(); exit != 1 {
		t.Errorf("a banned user ends with %d", exit)
	}
}

// While there is no node, the terminal shows what is typed, in whatever size.
func TestTerminalIsDrawnWithoutANode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		n1, n2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
		alice := fronttest.Carry(t, "alice", n1, n2)
		alice.Sees("#lobby alice> ")
		alice.Types("a draft ")
		alice.Sees("a draft ")
		alice.Kill("n2")
		alice.Kill("n1")
		alice.Sees("reconnecting: ")
		alice.Out.Clear()
		alice.Mu.Lock()
		alice.Width, alice.Height = 60, 20
		alice.Mu.Unlock()
		alice.Sized <- struct{}{}
		alice.Types("is sent later\rand the next")
		alice.Sees(" unsent  a draft is sent later")
		alice.Revive("n2")
		alice.Sees("reconnected to n2")
		alice.Sees("alice  a draft is sent later")
		alice.Types(" one\r")
		alice.Sees("alice  and the next one")
	})
}

// A node that has lost the majority hands its terminals over while it still runs.
func TestTerminalLeavesANodeWithoutAMajority(t *testing.T) {
	w := fakecluster.New(t)
	var cut atomic.Bool
	n1 := fronttest.StartServer(t, w.N1, func(c *sshfront.Config) {
		c.Health = func() session.Health {
			if cut.Load() {
				return session.Health{Standing: session.ReadOnly, For: time.Minute}
			}
			return session.Health{Standing: session.Serving}
		}
	})
	n2 := fronttest.StartServer(t, w.N2, nil)
	alice := fronttest.Carry(t, "alice", n1, n2)
	alice.Sees("#lobby alice> ")
	cut.Store(true)
	w.Seats()[0].Wake()
	alice.Types("hello\r")
	alice.Sees("reconnected to n2")
	alice.Sees("alice  hello")
}

// A node that stops hands its terminals over, too.
func TestTerminalLeavesANodeThatStops(t *testing.T) {
	w := fakecluster.New(t)
	n1, n2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
	alice := fronttest.Carry(t, "alice", n1, n2)
	alice.Sees("#lobby alice> ")
	alice.Types("half a li")
	alice.Sees("half a li")
	if err := n1.Stop(); err != nil {
		t.Fatal(err)
	}
	alice.Types("ne\r")
	alice.Sees("alice  half a line")
	if s := alice.Out.String(); strings.Contains(s, "stopping") {
		t.Errorf("alice was told of it:\n%s", s)
	}
}

// The user is kicked from a room while the terminal changes nodes.
func TestLinesForALostRoomAreNotSentToAnotherRoom(t *testing.T) {
	w := fakecluster.New(t)
	n1, n2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
	bob := n2.InLobby("bob")
	bob.Types("/join #ops\r")
	bob.Sees("#ops bob> ")
	bobs := w.Seats()[0].Holds()
	alice := fronttest.Carry(t, "alice", n1, n2)
	alice.Sees("#lobby alice> ")
	alice.Types("/join #ops\r")
	alice.Sees("#ops alice> ")
	w.Hold() // so that the lines stay in flight, and n2 takes the terminal after the kick
	alice.Types("in flight\rqueued\r")
	fakecluster.Until(t, "proposed", func() bool { return w.Waiting() > 0 })
	alice.Types("a draft")
	alice.Sees("a draft")
	alice.Kill("n1")
	w.OK(w.N2.Inc, fsm.RoomKick{Session: bobs.Session, Token: bobs.Token, Room: "#ops", Who: testkey.ID("alice")})
	alice.Out.Clear()
	w.Release()
	if screen := alice.Sees("#lobby alice> "); !strings.Contains(screen, "What you typed for #ops was not sent.") {
		t.Fatalf("alice was shown\n%s", screen)
	}
	alice.Types("\x04") // the session ends after all its lines
	alice.Sees("Bye.")
	if all := w.Said("#lobby"); len(all) != 0 {
		t.Errorf("said in the lobby: %q", all)
	}
}

// What is typed while the terminal has no node reaches the next one only after the login.
func TestLinesTypedWithoutANodeAreNotSentToAnotherRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		n1, n2 := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
		bob := n2.InLobby("bob")
		bob.Types("/join #ops\r")
		bob.Sees("#ops bob> ")
		bobs := w.Seats()[0].Holds()
		alice := fronttest.Carry(t, "alice", n1, n2)
		alice.Sees("#lobby alice> ")
		alice.Types("/join #ops\r")
		alice.Sees("#ops alice> ")
		alice.Kill("n2")
		alice.Kill("n1")
		alice.Sees("reconnecting: ")
		alice.Types("for ops alone\r")
		alice.Sees("unsent  for ops alone")
		w.OK(w.N2.Inc, fsm.RoomKick{Session: bobs.Session, Token: bobs.Token, Room: "#ops", Who: testkey.ID("alice")})
		alice.Out.Clear()
		alice.Revive("n2")
		alice.Sees("What you typed for #ops was not sent.")
		alice.Types("\x04")
		alice.Sees("Bye.")
		if all := w.Said("#lobby"); len(all) != 0 {
			t.Errorf("said in the lobby: %q", all)
		}
	})
}
