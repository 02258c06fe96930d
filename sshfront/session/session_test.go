package session_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/fsm/stream"
	"moniker/sshfront"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/internal/testkey"
)

func TestTwoPeopleTalk(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	alice := h.Arrive("alice")
	alice.Sees("#lobby on n1. Here: alice.")
	bob := h.Arrive("bob")
	bob.Sees("Here: alice, bob.")
	alice.Sees("--  bob joined")
	bob.Types("hello alice\r")
	alice.Sees("10:30>     bob  hello alice")
	bob.Sees("10:30      bob  hello alice")
	alice.Types("/msg bob psst\r")
	bob.Sees("[alice]  psst")
	alice.Sees("[to bob]  psst")
	bob.Types("/nick robert\r")
	alice.Sees("--  bob is now robert")
	bob.Sees("#lobby robert> ")
}

func TestLineAppearsWhenCommitted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		h := fronttest.StartServer(t, w.N1, nil)
		alice := h.InLobby("alice")
		w.Hold()
		alice.Types("is it safe\r")
		fakecluster.Until(t, "proposed", func() bool { return w.Waiting() == 1 })
		alice.Sees(" 1 sending")
		alice.SawNot("alice  is it safe")
		w.Release()
		alice.Sees("10:30    alice  is it safe")
	})
}

func TestLinesAreSentInTheirOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		h := fronttest.StartServer(t, w.N1, nil)
		alice := h.InLobby("alice")
		w.Hold()
		alice.Types("one\rtwo\r")
		alice.Types("three\r")
		alice.Sees(" 1 sending | 2 waiting")
		w.Release()
		alice.Sees("alice  three")
		var all []string
		w.N1.View(func(st *fsm.State) {
			for _, m := range st.History().Last("#lobby", 10) {
				all = append(all, m.Text)
			}
		})
		if got := strings.Join(all, " "); got != "one two three" {
			t.Errorf("said %q", got)
		}
	})
}

func TestPastedNickThenLine(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	alice := h.InLobby("alice")
	alice.Types("/nick carla\rhello\r//shrug\r")
	s := alice.Sees("carla  /shrug")
	if !strings.Contains(s, "10:30    carla  hello") {
		t.Errorf("saw\n%s", s)
	}
	if n := h.World.State("alice"); n.State != lease.Grace {
		t.Errorf("alice is %+v", n)
	}
}

func TestSessionThatIsRefusedAgainIsAskedForAnotherName(t *testing.T) {
	w := fakecluster.New(t)
	node := &fronttest.Watched{Node: w.N1}
	h := fronttest.StartServer(t, w.N1, func(c *sshfront.Config) { c.Cluster = node })
	alice := h.InLobby("alice")
	seat := node.Seat()
	w.Apply(w.N1.Inc, fsm.Release{Session: seat.Holds().Session})
	mallory := fronttest.StartServer(t, w.N2, nil).Come("alice", "mallory", true)
	mallory.Sees("#lobby alice> ")
	seat.Lose(&fsm.Answer{Code: fsm.Taken, Verdict: stream.Next, Refusal: &fsm.Refusal{Rival: w.State("alice")}})
	alice.Sees("alice belongs to another key, and its owner is here.")
	alice.Sees("Another name [alice2]: ")
	alice.Types("\r")
	alice.Sees("#lobby alice2> ")
}

func TestRefusalsStayInThePrompt(t *testing.T) {
	w := fakecluster.New(t)
	w.Set(setting.LimitText, 100)
	h := fronttest.StartServer(t, w.N1, nil)
	alice := h.InLobby("alice")
	alice.Types(strings.Repeat("x", 101) + "\r")
	alice.Sees("101 characters; a message holds 100. It is still in your prompt.")
	alice.Types("\x15/wohis alice\r")
	alice.Sees("/wohis is not a command. ")
	alice.Types("/nick :\r")
	alice.Sees(`":" cannot be in a name. Use 1 to 24 letters or digits, and - _ . between them.`)
	alice.Types("/nick root\r")
	alice.Sees("root is reserved for the server.")
}

func TestRefusalOfARegisteredNameHasItsTime(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	alice := h.InLobby("alice")
	alice.Types("/register\r")
	alice.Sees("is registered")
	h.Come("alice", "mallory", true).Sees("until      90 d after its owner leaves")
	alice.Types("/quit\r")
	alice.Ends()
	h.Come("alice", "mallory", true).Sees("until      90 d from now at the earliest")
}

func TestNameBelongsToAnotherKey(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	h.InLobby("alice")
	w.Pass(16 * id.Minute)
	mallory := h.Come("alice", "mallory", true)
	s := mallory.Sees("Another name [alice2]: ")
	for _, want := range []string{
		"alice belongs to another key, and its owner is here.\r\n",
		"  its key    " + string(testkey.ID("alice")) + "\r\n",
		"  your key   " + string(testkey.ID("mallory")) + "\r\n",
		"  since      10:30 UTC (16 min)\r\n",
		"  until      10 min after its owner leaves, unless the owner returns\r\n",
	} {
		if !strings.Contains(s, want) {
			t.Errorf("no %q in\n%s", want, s)
		}
	}
	mallory.Types("a1ice\r")
	mallory.Sees("a1ice looks like alice, which belongs to another key.")
	mallory.Types("\u0430lice\r")
	mallory.Sees("\"\u0430\" (U+0430) and \"l\" are letters of different alphabets.")
	mallory.Types("mallory\r")
	mallory.Sees("#lobby mallory> ")
}

func TestNameInGraceSaysHowLong(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice := h.InLobby("alice")
	alice.Types("\x04")
	alice.Sees("Bye. alice stays yours for at least 10 min.")
	alice.Ends()
	w.Pass(2 * id.Minute)
	mallory := h.Come("alice", "mallory", true)
	mallory.Sees("alice belongs to another key; its owner left 2 min ago.")
	mallory.Sees("until      8 min from now at the earliest")
	mallory.Types("\r")
	mallory.Sees("#lobby alice2> ")
}

func TestLoginWithoutANameEnds(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, func(c *sshfront.Config) { c.Limits.Login = 1 })
	p := h.Come("not a name", "alice", true)
	p.Sees(`" " cannot be in a name`)
	p.Sees("You have chosen no name, so this session has ended.")
	if got := p.Ends(); got != 1 {
		t.Errorf("exit status %d", got)
	}
}

func TestReleaseEndsTheSessionAndFreesTheName(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, again := h.Arrive("alice"), fronttest.StartServer(t, w.N2, nil)
	alice.Sees("#lobby alice> ")
	other := again.Arrive("alice")
	other.Sees("Welcome back, alice. You also logged in on n1 at 10:30; both are you.")
	alice.Types("/release\r")
	alice.Sees("Bye. alice stays yours: your other terminal (n2) is on it.")
	if got := alice.Ends(); got != 0 {
		t.Errorf("exit status %d", got)
	}
	other.Types("/release\r")
	other.Sees("Bye. alice is free now.")
	other.Ends()
	if n := w.State("alice"); n.State != lease.Free {
		t.Errorf("alice is %+v", n)
	}
}

func TestConnectionEndDetaches(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice := h.InLobby("alice")
	alice.Client.Conn.Close()
	fakecluster.Until(t, "in grace", func() bool { return w.State("alice").State == lease.Grace })
}

func TestOwnerComesBackSeesWhatWasMissed(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, bob := h.Arrive("alice"), h.Arrive("bob")
	alice.Sees("#lobby alice> ")
	bob.Sees("#lobby bob> ")
	bob.Types("then I will sleep\r")
	alice.Sees("then I will sleep")
	bob.Sees("then I will sleep")
	alice.Types("\x04")
	alice.Ends()
	w.Pass(5 * id.Minute)
	bob.Types("the disk is full\r/msg alice it was me\r")
	bob.Sees("it was me")
	alice = fronttest.StartServer(t, w.N2, nil).Arrive("alice")
	s := alice.Sees("it was me")
	for _, want := range []string{
		"Welcome back, alice. #lobby on n2. Here: alice, bob.\r\n10:30      bob  then I will sleep\r\n-- 1 message since you left",
		"10:35      bob  the disk is full\r\n-- for you",
		"10:35    [bob]  it was me\r\n-- 1 message for you",
	} {
		if !strings.Contains(s, want) {
			t.Errorf("no %q in\n%s", want, s)
		}
	}
}

// The number is that of missed messages. The number of lost events would be wrong, because
// some of them are no messages.
func TestUserIsToldOfSkippedMessages(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, bob := h.Arrive("alice"), fronttest.StartServer(t, w.N2, nil).Arrive("bob")
	bob.Types("/join #ops\r/join #lobby\rhello\r")
	bob.Sees("bob  hello")
	alice.Sees("bob  hello")
	alice.Types("/join #ops\r/join #lobby\rback\r")
	alice.Sees("alice  back")
	var sid id.Session
	w.N1.View(func(st *fsm.State) { sid = st.Lease().Of(testkey.ID("bob"))[0] })
	miss := func(names ...string) {
		w.Events.Mute(true)
		for _, c := range names {
			w.OK(w.N2.Inc, fsm.Post{Session: sid, Token: w.State("bob").Token, Room: c, Text: "not seen"})
		}
		w.Events.Lose()
		w.Events.Mute(false)
		w.Events.Wake()
	}
	miss("#lobby", "#ops", "#lobby", "#lobby")
	alice.Sees("-- 3 messages skipped, /history")
	alice.Sees("#ops 1")
	alice.Types("still here\r")
	alice.Sees("alice  still here")
	miss("#ops")
	alice.Sees("#ops 2")
	if s := alice.Out.String(); strings.Count(s, "skipped") != 1 {
		t.Errorf("what she does not look at is no message skipped:\n%s", s)
	}
}

// The rest must be shown although no further event wakes the session.
func TestWholeBurstIsShown(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice := h.InLobby("alice")
	h.InLobby("bob")
	var sid id.Session
	w.N1.View(func(st *fsm.State) { sid = st.Lease().Of(testkey.ID("bob"))[0] })
	const lines = 5 * 256
	text := strings.Repeat("x", (32<<10)/256)
	w.Events.Mute(true)
	for i := range lines {
		w.OK(w.N1.Inc, fsm.Post{Session: sid, Token: w.State("bob").Token, Room: "#lobby", Text: fmt.Sprint("line ", i, " ", text)})
	}
	w.Events.Mute(false)
	w.Events.Wake()
	alice.Sees(fmt.Sprint("line ", lines-1, " "))
}

func TestLoginInCapitalsKeepsTheSpelling(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	h.InLobby("alice").Client.Close()
	alice := h.Come("ALICE", "alice", true)
	alice.Sees("Welcome back, alice.")
	alice.Sees("#lobby alice> ")
	alice.Types("/nick bob\r")
	alice.Sees("#lobby bob> ")
	alice.Types("/nick Bob\r") // this is how to be written another way
	alice.Sees("#lobby Bob> ")
	alice.SawNot("ALICE")
}

func TestRenameAtOneTerminalKeepsTheOtherName(t *testing.T) {
	w := fakecluster.New(t)
	one, two := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
	alice, here := one.InLobby("alice"), one.InLobby("bob")
	there := two.InLobby("bob")
	here.Types("/nick robert\r")
	here.Sees("#lobby robert> ")
	alice.Sees("--  bob is now robert too\r\n")
	there.Types("/nick robert\r")
	there.Sees("#lobby robert> ")
	alice.Sees("--  bob is now robert\r\n")
}

func TestRooms(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	alice, bob := h.Arrive("alice"), h.Arrive("bob")
	alice.Sees("#lobby alice> ")
	bob.Sees("#lobby bob> ")
	alice.Types("/join ops\rfirst\r")
	alice.Sees("#ops on n1. Here: alice.")
	alice.Sees("alice  first")
	bob.Types("/join #ops\r")
	s := bob.Sees("#ops bob> ")
	if !strings.Contains(s, "alice  first") {
		t.Errorf("bob saw\n%s", s)
	}
	alice.Sees("--  bob joined")
	bob.SawNot("lobby  first")
	bob.Types("/part\r")
	bob.Sees("#lobby on n1. Here: alice, bob.")
	alice.Sees("--  bob joined and left")
	bob.Types("/names #ops\r")
	bob.Sees("You are not in #ops.")
}

func TestRoomLeftAtAnotherTerminalIsLeftHere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
		alice, other := h.InLobby("alice"), h.InLobby("alice") // both, before one of them looks elsewhere
		for _, p := range []*fronttest.User{alice, other} {
			p.Types("/join ops\r")
			p.Sees("#ops alice> ")
		}
		alice.Types("/part\r")
		if s, ok := other.Out.Await(func(s string) bool { return strings.Count(s, "#lobby on n1. Here: alice.") == 2 }); !ok {
			t.Fatalf("never went on in the lobby:\n%s", s)
		}
		time.Sleep(time.Second) // she has seen where she is
		other.Types("still here\r")
		other.Sees("alice  still here")
	})
}

func TestNamesOfACrowdAreNotListed(t *testing.T) {
	w := fakecluster.New(t)
	for i := range uint64(500) {
		n := lease.Nick{Display: "p" + strconv.FormatUint(i, 10)}
		n.Key, n.Skeletons = n.Display, [2]string{n.Display, n.Display}
		w.OK(w.N2.Inc, fsm.Attach{Session: id.Session{Incarnation: w.N2.Inc, Number: i + 1000}, Identity: id.Identity("SHA256:" + n.Key), Nick: n})
	}
	alice := fronttest.StartServer(t, w.N1, nil).Arrive("alice")
	alice.Sees("#lobby on n1, which 501 people are in. /names shows who is here.")
}

func TestOtherRoomsAreCountedAndMentionsShown(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, bob := h.Arrive("alice"), h.Arrive("bob")
	for _, p := range []*fronttest.User{alice, bob} {
		p.Types("/join ops\r")
		p.Sees("#ops on n1. Here: ")
		p.Types("/join dev\r")
		p.Sees("#dev on n1. Here: ")
	}
	bob.Types("/join ops\r")
	bob.Sees("#ops bob> ")
	bob.Types("one\rtwo\r")
	alice.Sees(" #ops 2 ")
	alice.SawNot("bob  one")
	bob.Types("alice: the pager is yours\r")
	alice.Sees(">#ops bob  alice: the pager is yours")
	alice.Sees(" #ops 3> ")
	bob.Types("/join lobby\r")
	bob.Sees("#lobby bob> ")
	bob.Types("hello\r")
	alice.Sees(" #ops 3>  #lobby 1 ")
	again := fronttest.StartServer(t, w.N2, nil).Arrive("alice") // through whichever node
	again.Sees("#dev alice> ")
	again.Sees(" #ops 3>  #lobby 1 ")
	alice.Types("/join ops\r")
	alice.Sees("bob  two")
	alice.Sees(" #lobby 1 ")
}

// The last position that was read tells the room. A program begins in the lobby.
func TestLoginBeginsInTheRoomReadLast(t *testing.T) {
	w := fakecluster.New(t)
	h, other := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
	alice, bob := h.InLobby("alice"), h.InOps("bob")
	for _, room := range []string{"#ops", "#lobby", "#ops", "#lobby"} {
		alice.Types("/join " + room + "\r")
		alice.Sees(room + " alice> ")
		alice.Types("\x04")
		alice.Ends()
		if room == "#lobby" {
			bob.Types("said in the other room\r") // which is no reason to be there
			bob.Sees("bob  said in the other room")
		}
		alice = other.Arrive("alice")
		alice.Sees(room + " on n2. Here: ")
		alice.Sees(room + " alice> ")
	}
	alice.Types("/join #ops\r")
	alice.Sees("#ops alice> ")
	program := h.Come("alice", "alice", false)
	program.Sees("#lobby on n1. Here: ")
}

func TestLoginAfterLeavingTheLobbyBeginsInAnotherRoom(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice := h.InLobby("alice")
	alice.Types("/join x\r")
	alice.Sees("#x alice> ")
	alice.Types("/part lobby\rhello\r")
	alice.Sees("alice  hello")
	alice.Types("\x04")
	alice.Ends()
	alice = h.Arrive("alice")
	alice.Sees("#x on n1. Here: alice.")
	alice.Types("again\r")
	alice.Sees("alice  again")
	alice.Types("/join lobby\r")
	alice.Sees("#lobby alice> ")
}

// Messages that the user has seen or written are not new.
func TestMarkerCountsNewMessages(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	alice, bob := h.Arrive("alice"), h.Arrive("bob")
	alice.Sees("#lobby alice> ")
	bob.Types("old\r")
	alice.Sees("bob  old")
	alice.Types("/join q\r")
	alice.Sees("#q alice> ")
	bob.Types("one\rtwo\r")
	alice.Sees(" #lobby 2 ")
	other := h.Arrive("alice")
	other.Sees("#q alice> ")
	other.Types("/join lobby\r")
	other.Sees("#lobby alice> ")
	other.Types("mine\r")
	bob.Sees("alice  mine")
	alice.Types("/join lobby\r")
	s := alice.Sees("alice  mine")
	if !strings.Contains(s, "alice, bob.\r\n-- 2 messages since you looked here last ") {
		t.Errorf("saw\n%s", s)
	}
}

func TestEndedSessionIsToldOfItsNameAndDraft(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	for _, freed := range []bool{false, true} {
		alice := h.InLobby("alice")
		alice.Types("a draft")
		alice.Sees("#lobby alice> a draft")
		want := "An operator has ended this session. alice stays yours, and"
		if freed {
			want = "An operator has freed alice, so this session has ended."
			w.OK(w.N2.Inc, fsm.FreeName{Key: "alice"})
		} else {
			w.OK(w.N2.Inc, fsm.Kick{Session: w.State("alice").Live[0]})
		}
		alice.Sees(want)
		alice.Sees("Not sent: a draft")
		if got := alice.Ends(); got != 1 {
			t.Errorf("exit status %d", got)
		}
	}
}

func TestLinesOfAMessageAreLimited(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	alice := h.InLobby("alice")
	alice.Types("\x1b[200~" + strings.Repeat("r\n", 100) + "r\x1b[201~\r")
	alice.Sees("101 lines; a message holds 60. It is still in your prompt.")
	alice.Types("\x15/me waves\r")
	alice.Sees("*  alice waves")
}

// A user may give up a name, or have one reserved, and stay connected under another name.
func TestConnectedUserIsNotShownAsLeft(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, bob := h.Arrive("alice"), h.Arrive("bob")
	alice.Sees("#lobby alice> ")
	bob.Sees("#lobby bob> ")
	other := lease.Nick{Display: "carol", Key: "carol", Skeletons: [2]string{"carol", "caro1"}}
	w.OK(w.N2.Inc, fsm.ReserveName{Nick: other, Owner: testkey.ID("alice")})
	alice.Types("/release carol\r")
	alice.Sees("carol is free now.")
	alice.Types("still here\r")
	bob.Sees("alice  still here")
	bob.SawNot("left")
}

// The command before a message does not count.
func TestLengthLimitIsThatOfMessages(t *testing.T) {
	w := fakecluster.New(t)
	w.Set(setting.LimitText, 100)
	alice := fronttest.StartServer(t, w.N1, nil).Arrive("alice")
	alice.Sees("#lobby alice> ")
	alice.Types("/me " + strings.Repeat("x", 200) + "\r")
	alice.Sees("204 characters; a message holds 100. It is still in your prompt.")
}
