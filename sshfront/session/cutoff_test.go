package session_test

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
	"moniker/sshfront/fake"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/internal/testkey"
	"moniker/sshfront/session"
)

func TestCutOffNodeKeepsTypedLinesUntilItIsBack(t *testing.T) {
	m, h := fronttest.NewMoody(t)
	alice := h.InLobby("alice")
	m.Is(session.Waiting, 4*time.Second)
	alice.Sees("--  n1 cannot reach a majority. What you type waits here,")
	alice.Sees(" n1: no majority for 4 s")
	alice.Types("did it finish\r")
	alice.Sees(" unsent  did it finish")
	alice.Sees(" 1 unsent | n1: no majority for ")
	alice.Types("/names\r") // looking needs nobody
	alice.Sees("#lobby, 1: alice")
	alice.Types("/away\r")
	alice.Sees("Not done: n1 cannot reach the others now. Nothing was changed.")
	alice.Types("/join ops\r") // it keeps its turn, because later lines are for that room
	alice.Sees(" unsent  /join ops")
	if said := m.World.Texts(); said != "" {
		t.Fatalf("said %q while cut off", said)
	}
	m.Is(session.Serving, 0)
	alice.Sees("--  n1 has a majority again after ")
	alice.Sees("alice  did it finish")
	alice.Sees("#ops alice> ")
}

// Most elections are over before users need to know.
func TestShortElectionIsNotShown(t *testing.T) {
	m, h := fronttest.NewMoody(t)
	alice := h.InLobby("alice")
	m.Is(session.Waiting, 0)
	alice.Types("hello\r")
	alice.Sees("alice  hello")
	m.Is(session.Serving, 0)
	alice.Types("again\r")
	alice.Sees("alice  again")
	alice.SawNot("majority")
}

func TestReadOnlyNamesTheOtherNodes(t *testing.T) {
	m, h := fronttest.NewMoody(t)
	alice := h.InLobby("alice")
	m.Is(session.Waiting, 4*time.Second)
	alice.Sees("cannot reach a majority")
	m.Is(session.ReadOnly, 0)
	alice.Sees("Read-only. alice stays yours for at least 10 min. If another")
	alice.Sees("    ssh -p 2202 alice@127.0.0.1")
	alice.Sees(" read-only: n1 has no majority for ")
	late := h.Arrive("bob")
	late.Sees("n1 has no answer from the other nodes, so it cannot give out names now.")
	late.Sees("    ssh -p 2202 bob@127.0.0.1")
	if got := late.Ends(); got != 3 {
		t.Errorf("bob's exit status is %d", got)
	}
	if n := h.World.State("bob"); n.State != lease.Free {
		t.Errorf("bob was asked for all the same, and is %+v", n)
	}
}

// A request without an answer may still be granted, so the user is not told that it was
// refused.
func TestUnansweredNameRequestIsNotCalledRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, h := fronttest.NewMoodyOf(t, func(l *session.Limits) { l.Commit = time.Minute })
		h.World.Hold()
		bob := h.Arrive("bob")
		fakecluster.Until(t, "asked", func() bool { return h.World.Waiting() > 0 })
		m.Is(session.Waiting, 4*time.Second)
		bob.Sees("n1 has no answer from the other nodes, so nobody knows yet whether you are bob")
		bob.Sees("    ssh -p 2202 bob@127.0.0.1")
		if got := bob.Ends(); got != 4 {
			t.Errorf("bob's exit status is %d", got)
		}
		h.World.Release()
	})
}

// A line that waits is not put into a prompt that has a draft.
func TestUnsentLineWaitsForTheEndOfADraft(t *testing.T) {
	m, h := fronttest.NewMoody(t)
	alice := h.InLobby("alice")
	m.KeepsUnsent(alice, "one")
	alice.Types("a draft")
	alice.Sees("#lobby alice> a draft")
	m.ComesBack(alice)
	alice.Sees("Not sent while n1 was cut off. It comes next in the prompt.")
	alice.Sees(" 1 unsent, next in the prompt ")
	alice.Sees("#lobby alice> a draft")
	alice.Types("\r")
	alice.Sees("alice  a draft")
	alice.Sees("#lobby alice> one")
}

// The author may be at another terminal by now. So lines that were typed for a session that
// has ended are sent only if the author presses Enter.
func TestUnsentLinesOfAnEndedSessionReturnToThePrompt(t *testing.T) {
	m, h := fronttest.NewMoody(t)
	alice := h.InLobby("alice")
	m.KeepsUnsent(alice, "one", "two")
	m.ComesBack(alice)
	alice.Sees("Not sent while n1 was cut off. Enter sends it, Ctrl-C drops it.")
	alice.Sees("#lobby alice> one")
	if said := m.World.Texts(); said != "" {
		t.Fatalf("%q went out by itself", said)
	}
	alice.Types("\r")
	alice.Sees("alice  one")
	alice.Sees("#lobby alice> two")
	alice.Types("\x03three\r")
	alice.Sees("alice  three")
	if said := m.World.Texts(); said != "one|three" {
		t.Errorf("said %q", said)
	}
}

// Text that was typed before its author can have seen the line that came back does not stand
// behind it. Neither does text that came together with the key that emptied the prompt.
func TestTextIsNotTypedBehindALineThatJustCameBack(t *testing.T) {
	for _, c := range []struct {
		glance time.Duration
		typed  string
		want   string
	}{
		{time.Hour, "three\r", "three"}, {time.Hour, "\x1b[200~three\x1b[201~\r", "three"}, {time.Nanosecond, " and three\r", "one and three"},
		{time.Hour, "\x05 and three\r", "one and three"}, {time.Hour, "\x03three\r", "three"}, {time.Hour, "\rthree\r", "one|three"},
	} {
		m, h := fronttest.NewMoodyOf(t, func(l *session.Limits) { l.Glance = c.glance })
		alice := h.InLobby("alice")
		m.Seat().Lose(nil)
		m.Is(session.ReadOnly, 12*time.Second)
		alice.Sees("Read-only.")
		alice.Types("one\rtwo\r")
		alice.Sees(" 2 unsent | ")
		m.Is(session.Serving, 0)
		m.Seat().Regain()
		alice.Sees("#lobby alice> one")
		alice.Types(c.typed)
		alice.Sees("three\r\n")
		fakecluster.Until(t, c.want, func() bool { return m.World.Texts() == c.want })
		alice.Types("\x03\x03\x03\x04")
		alice.Ends()
	}
}

func TestUpTakesAnUnsentLineBack(t *testing.T) {
	m, h := fronttest.NewMoody(t)
	alice := h.InLobby("alice")
	m.Is(session.Waiting, 4*time.Second)
	alice.Sees("cannot reach a majority")
	alice.Types("one\rtwo\r")
	alice.Sees(" 2 unsent | ")
	alice.Types("\x1b[A and a half\r")
	alice.Sees(" unsent  two and a half")
	m.Is(session.Serving, 0)
	alice.Sees("alice  two and a half")
	if said := m.World.Texts(); said != "one|two and a half" {
		t.Errorf("said %q", said)
	}
}

func TestTwentyLinesWaitAndTheNextStaysInThePrompt(t *testing.T) {
	m, h := fronttest.NewMoody(t)
	alice := h.InLobby("alice")
	m.Is(session.Waiting, 4*time.Second)
	alice.Sees("cannot reach a majority")
	var want []string
	for i := range 20 {
		want = append(want, strconv.Itoa(i))
		alice.Types(want[i] + "\r")
	}
	alice.Sees(" 20 unsent | ")
	alice.Types("one more\r")
	alice.Types("!")
	alice.Sees("#lobby alice> one more")
	m.Is(session.Serving, 0)
	alice.Sees("alice  19")
	if said := m.World.Texts(); said != strings.Join(want, "|") {
		t.Errorf("said %q", said)
	}
}

func TestLongCutoffEndsTheSession(t *testing.T) {
	m, h := fronttest.NewMoody(t)
	alice := h.InLobby("alice")
	m.Is(session.ReadOnly, 12*time.Second)
	alice.Sees("Read-only.")
	alice.Types("one\r")
	alice.Sees(" 1 unsent | ")
	m.Is(session.Lost, 0)
	alice.Sees("--  n1 has been cut off for so long that alice may have")
	alice.Sees("    ssh -p 2202 alice@127.0.0.1")
	alice.Sees("Not sent: one")
	if got := alice.Ends(); got != 3 {
		t.Errorf("exit status %d", got)
	}
}

func TestRemovedNodeTellsItsUsers(t *testing.T) {
	m, h := fronttest.NewMoody(t)
	alice := h.InLobby("alice")
	m.Mu.Lock()
	m.H = session.Health{Standing: session.Lost, Removed: true}
	m.Mu.Unlock()
	m.Seat().Wake()
	alice.Sees("--  n1 was removed from the cluster. alice stays yours for at least")
	alice.Sees("    ssh -p 2202 alice@127.0.0.1")
	alice.Ends()
}

func TestFastUserIsSlowedDownAndLosesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		w.Set(setting.RateBurst, 3)
		w.Set(setting.RateLines, 300)
		h := fronttest.StartServer(t, w.N1, nil)
		alice := h.InLobby("alice")
		for i := range 6 {
			alice.Types(strconv.Itoa(i) + "\r")
		}
		alice.Sees(" waiting | you are fast: 300 lines a minute, in order")
		alice.Sees("alice  5")
		if said := w.Texts(); said != "0|1|2|3|4|5" {
			t.Errorf("said %q", said)
		}
		w.Set(setting.RateLines, 60)
		again := h.Arrive("alice") // coming anew makes nobody faster
		again.Sees("#lobby alice> ")
		again.Types("6\r7\r8\r")
		again.Sees("you are fast")
		again.Sees("alice  8")
	})
}

func TestReadingDoesNotCountAsTalk(t *testing.T) {
	w := fakecluster.New(t)
	w.Set(setting.RateBurst, 3)
	w.Set(setting.RateLines, 1) // the fourth line within a minute would be said after the test
	h := fronttest.StartServer(t, w.N1, nil)
	alice := h.InLobby("alice")
	alice.Types(strings.Repeat("/help nick\r", 10) + "1\r2\r3\r")
	alice.Sees("alice  3")
	if strings.Contains(alice.Out.String(), "you are fast") {
		t.Errorf("reading help counts as talk:\n%s", alice.Out.String())
	}
	alice.Types(strings.Repeat("/help nick\r", 10))
	alice.Sees(" waiting | you are fast: 5 lines a minute, in order")
}

func TestPipedLinesAreSlowedDownAndAllSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		w.Set(setting.RateBurst, 1)
		w.Set(setting.RateLines, 1200)
		h := fronttest.StartServer(t, w.N1, nil)
		bob := h.Come("bob", "bob", false)
		var want []string
		for i := range 50 {
			want = append(want, strconv.Itoa(i))
		}
		bob.Types(strings.Join(want, "\n") + "\n")
		if err := bob.In.Close(); err != nil {
			t.Fatal(err)
		}
		if got := bob.Ends(); got != 0 {
			t.Errorf("exit status %d, stderr %s", got, bob.Err.String())
		}
		if said := w.Texts(); said != strings.Join(want, "|") {
			t.Errorf("said %q", said)
		}
		if n := strings.Count(bob.Err.String(), "You are fast: 1,200 lines a minute, in order."); n != 1 {
			t.Errorf("told %d times: %s", n, bob.Err.String())
		}
	})
}

func TestWelcomeTellsOfATerminalOnADeadNode(t *testing.T) {
	w := fakecluster.New(t)
	h, other := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
	h.InLobby("alice")
	w.Advance(6 * id.Second) // only n2 renews
	w.Apply(0, fsm.Renew{Incarnation: w.N2.Inc, Counter: 1 << 40})
	again := other.Arrive("alice")
	again.Sees("Welcome back, alice. #lobby on n2. Here: alice. Your terminal on n1: last heard\r\n6 s ago.")
	again.Sees("\r\n reconnected to n2 ")
}

// A user may reconnect before the cluster knows that their node is lost. They are told then.
func TestLossOfThePreviousNodeIsShownOnceItIsKnown(t *testing.T) {
	w := fakecluster.New(t)
	h, other := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
	h.InLobby("alice")
	again := other.Arrive("alice")
	again.Sees("You also logged in on n1 at ")
	was := w.N1.Inc
	for i, d := range []id.Duration{4, 4, 3} { // only n2 renews
		w.Advance(d * id.Second)
		w.Apply(0, fsm.Renew{Incarnation: w.N2.Inc, Counter: 1<<40 + uint64(i)})
	}
	w.Apply(0, fsm.Tick{})
	again.Sees("--  Your terminal on n1 is gone: nothing is heard of n1.")
	again.Sees("\r\n reconnected to n2 ")
	anew := id.Session{Incarnation: was + 1, Number: 1} // the node was cut off, and has her still
	w.OK(0, fsm.Register{Node: w.N1.ID, Incarnation: anew.Incarnation, Replaces: was, Version: fsm.Newest})
	w.OK(anew.Incarnation, fsm.Attach{Session: anew, Identity: testkey.ID("alice"), Nick: fake.Name("alice")})
	again.Sees("--  A terminal of yours on n1 is back.")
}

// A terminal that was opened while the first node was connected has not reconnected.
func TestSecondTerminalIsNotCalledReconnected(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	other := fronttest.StartServer(t, w.N2, func(c *sshfront.Config) { c.Limits.Return = time.Hour })
	h.InLobby("alice")
	again := other.Arrive("alice")
	again.Sees("#lobby alice> ")
	w.Pass(4 * id.Second)
	for i := range uint64(3) { // only n2 renews
		w.Advance(4 * id.Second)
		w.Apply(0, fsm.Renew{Incarnation: w.N2.Inc, Counter: 1<<40 + i})
	}
	w.Apply(0, fsm.Tick{})
	again.Sees("--  Your terminal on n1 is gone: nothing is heard of n1.")
	again.Types("still here\r")
	again.Sees("alice  still here")
	again.SawNot("reconnected")
}

// A user whose node was lost is told where they are now, for a while. A user who left is not.
func TestReconnectToAnotherNodeIsShownForAWhile(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	other := fronttest.StartServer(t, w.N2, func(c *sshfront.Config) { c.Limits.Return = 100 * time.Millisecond })
	for _, name := range []string{"alice", "bob"} {
		h.Arrive(name).Sees("#lobby " + name + "> ")
	}
	carol := h.Arrive("carol")
	carol.Types("\x04")
	carol.Ends()
	w.Apply(0, fsm.Exit{Incarnation: w.N1.Inc})
	w.Apply(0, fsm.Tick{})
	alice := other.Arrive("alice")
	alice.Sees("Welcome back, alice. #lobby on n2. Here: alice.")
	alice.Sees("\r\n reconnected to n2 ")
	alice.Shows("Welcome back, alice. #lobby on n2. Here: alice.\n#lobby alice>")
	carol = other.Arrive("carol")
	carol.Sees("#lobby carol> ")
	w.Pass(11 * id.Minute)
	w.Apply(0, fsm.Tick{})
	bob := other.Arrive("bob") // somebody new, for all that is known of the name
	bob.Sees("#lobby bob> ")
	for _, p := range []*fronttest.User{carol, bob} {
		p.SawNot("reconnected")
	}
}

func TestNewSpellingOfANameReachesAllTerminals(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice := h.InLobby("alice")
	other := h.InLobby("alice")
	other.Types("/nick ALICE\r")
	alice.Sees("#lobby ALICE> ")
}

// Commands such as /help are needed most during a cutoff, so they do not wait behind messages.
func TestCommandsWorkWhileTheQueueIsFull(t *testing.T) {
	m, h := fronttest.NewMoody(t)
	alice := h.InLobby("alice")
	m.Is(session.Waiting, 4*time.Second)
	alice.Sees("cannot reach a majority")
	for i := range 20 + 1 {
		alice.Types("line " + strconv.Itoa(i) + "\r")
	}
	alice.Sees(" no more than 20 lines wait; this one stays | n1: no majority for ")
	alice.Types("\x15/names\r")
	alice.Sees("#lobby, 1: alice")
	alice.Types("/quit\r")
	if s := alice.Sees("Bye. "); strings.Contains(s[strings.LastIndex(s, "Not sent: line 19"):], "unsent  line") {
		t.Errorf("what is given up still waits on the screen:\n%s", s)
	}
	alice.Ends()
}

// The seat may be attached before the node reports that it serves. The line is offered anyway.
func TestUnsentLineIsOfferedOnceTheNodeServes(t *testing.T) {
	m, h := fronttest.NewMoody(t)
	alice := h.InLobby("alice")
	m.Seat().Lose(nil)
	m.Is(session.ReadOnly, 12*time.Second)
	alice.Sees("Read-only.")
	alice.Types("one\r")
	alice.Sees(" 1 unsent | ")
	m.Seat().Regain()
	alice.Sees("Not sent while n1 was cut off.")
	if said := m.World.Texts(); said != "" {
		t.Fatalf("%q went out by itself", said)
	}
	m.Is(session.Serving, 0)
	alice.Sees("#lobby alice> one")
	alice.Types("\r")
	alice.Sees("alice  one")
}

func TestLinesBehindAKeyDoNotReturnToThePromptOfThisPlace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, h := fronttest.NewMoody(t)
		alice := h.InLobby("alice")
		m.KeepsUnsent(alice, "one")
		alice.Types("\x1b2for ops\rmark")
		alice.Sees("#lobby alice> mark")
		alice.Types("\x03") // it offers the next line, also if the node is back first
		m.ComesBack(alice)
		alice.Sees("What you typed for another place was not sent.")
		alice.Sees("#lobby alice> one")
		alice.Types("\r")
		alice.Sees("you are still in #lobby")
		time.Sleep(time.Second) // she has read that
		alice.Types("\r")
		alice.Sees("alice  one")
		alice.Types("\x1b[A\x1b[A")
		alice.Sees("#lobby alice> for ops")
	})
}
