package overssh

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
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

func TestTwoUsersExchangeMessages(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	alice := h.LogIn("alice")
	alice.WaitForText("#lobby on n1. Here: alice.")
	bob := h.LogIn("bob")
	bob.WaitForText("Here: alice, bob.")
	alice.WaitForText("--  bob joined")
	bob.Type("hello alice\r")
	alice.WaitForText("10:30>     bob  hello alice")
	bob.WaitForText("10:30      bob  hello alice")
	alice.Type("/msg bob psst\r")
	bob.WaitForText("[alice]  psst")
	alice.WaitForText("[to bob]  psst")
	bob.Type("/nick robert\r")
	alice.WaitForText("--  bob is now robert")
	bob.WaitForText("#lobby robert> ")
}

func TestMessageAppearsWhenCommitted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		h := fronttest.StartServer(t, w.N1, nil)
		alice := h.LogInToLobby("alice")
		w.PauseCommits()
		alice.Type("is it safe\r")
		fakecluster.WaitUntil(t, "proposed", func() bool { return w.PendingProposals() == 1 })
		alice.WaitForText(" 1 sending")
		alice.AssertNotShown("alice  is it safe")
		w.ResumeCommits()
		alice.WaitForText("10:30    alice  is it safe")
	})
}

func TestLinesAreSentInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		h := fronttest.StartServer(t, w.N1, nil)
		alice := h.LogInToLobby("alice")
		w.PauseCommits()
		alice.Type("one\rtwo\r")
		alice.Type("three\r")
		alice.WaitForText(" 1 sending | 2 waiting")
		w.ResumeCommits()
		alice.WaitForText("alice  three")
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

func TestLinePastedAfterNickCommandUsesNewNickname(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	alice := h.LogInToLobby("alice")
	alice.Type("/nick carla\rhello\r//shrug\r")
	s := alice.WaitForText("carla  /shrug")
	if !strings.Contains(s, "10:30    carla  hello") {
		t.Errorf("saw\n%s", s)
	}
	if n := h.Cluster.NickStatus("alice"); n.State != lease.Grace {
		t.Errorf("alice is %+v", n)
	}
}

func TestRefusedReattachPromptsForAnotherNickname(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		node := &fronttest.SeatTrackingNode{Node: w.N1}
		h := fronttest.StartServer(t, w.N1, func(c *sshfront.Config) { c.Cluster = node })
		alice := h.LogInToLobby("alice")
		seat := node.Seat()
		w.Apply(w.N1.Inc, fsm.Release{Session: seat.Holds().Session})
		mallory := fronttest.StartServer(t, w.N2, nil).LogInWithKey("alice", "mallory", true)
		mallory.WaitForText("#lobby alice> ")
		seat.ForceDetach(&fsm.Answer{Code: fsm.Taken, Verdict: stream.Next, Refusal: &fsm.Refusal{Conflict: w.NickStatus("alice")}})
		alice.WaitForText("alice belongs to another key, and its owner is connected.")
		alice.WaitForText("Another nickname [alice2]: ")
		alice.Type("\r")
		alice.WaitForText("#lobby alice2> ")
	})
}

func TestInvalidInputIsRefusedWithExplanation(t *testing.T) {
	w := fakecluster.New(t)
	w.Set(setting.LimitText, 100)
	h := fronttest.StartServer(t, w.N1, nil)
	alice := h.LogInToLobby("alice")
	alice.Type(strings.Repeat("x", 101) + "\r")
	alice.WaitForText("101 characters; a message holds 100. Enter sends it as 2 messages.")
	alice.Type("\x15/wohis alice\r")
	alice.WaitForText("/wohis is not a command. ")
	alice.Type("/nick :\r")
	alice.WaitForText(`":" cannot be in a nickname. Use 1 to 24 letters or digits, and - _ . between` + "\r\nthem.")
	alice.Type("/nick root\r")
	alice.WaitForText("root is reserved for the server.")
}

func TestRefusedClaimOfRegisteredNicknameShowsExpiry(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	alice := h.LogInToLobby("alice")
	alice.Type("/register\r")
	alice.WaitForText("is registered")
	wantPipeRefused(h, "until      90 d after its owner leaves")
	alice.Type("/quit\r")
	alice.WaitExit()
	wantPipeRefused(h, "until      90 d from now at the earliest")
}

// wantPipeRefused checks the error that mallory gets for a login as alice without a terminal.
func wantPipeRefused(h *fronttest.Server, want string) {
	p := h.LogInWithKey("alice", "mallory", false)
	p.T.Helper()
	if status := p.WaitExit(); status != 1 || !strings.Contains(p.Err.String(), want) {
		p.T.Errorf("exit status %d, want 1 and %q in\n%s", status, want, p.Err.String())
	}
}

func TestClaimOfOwnedOrLookAlikeNicknameIsRefused(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	h.LogInToLobby("alice")
	w.AdvanceAndRenew(16 * id.Minute)
	mallory := h.LogInWithKey("alice", "mallory", true)
	mallory.WaitForText("Another nickname [alice2]: ")
	wantPipeRefused(h, "alice belongs to another key, and its owner is connected.\n"+
		"  its key    "+string(testkey.ID("alice"))+"\n"+
		"  your key   "+string(testkey.ID("mallory"))+"\n"+
		"  since      10:30 UTC (16 min)\n"+
		"  until      10 min after its owner leaves, unless the owner returns\n")
	mallory.Type("a1ice\r")
	mallory.WaitForText("a1ice looks like alice, which belongs to another key.")
	mallory.Type("\u0430lice\r")
	mallory.WaitForText("\"\u0430\" (U+0430) and \"l\" are letters of different alphabets.")
	mallory.Type("mallory\r")
	mallory.WaitForText("#lobby mallory> ")
}

func TestClaimRefusedDuringGracePeriodShowsExpiry(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice := h.LogInToLobby("alice")
	alice.Type("\x04")
	alice.WaitForText("Bye. alice stays yours for at least 10 min.")
	alice.WaitExit()
	w.AdvanceAndRenew(2 * id.Minute)
	mallory := h.LogInWithKey("alice", "mallory", true)
	mallory.WaitForText("alice belongs to another key; its owner left 2 min ago.")
	wantPipeRefused(h, "until      8 min from now at the earliest")
	mallory.Type("\r")
	mallory.WaitForText("#lobby alice2> ")
}

func TestLoginTimesOutWithoutValidNickname(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, func(c *sshfront.Config) { c.Limits.Login = 1 })
	p := h.LogInWithKey("not a name", "alice", true)
	p.WaitForText(`" " cannot be in a nickname`)
	p.WaitForText("You have chosen no nickname, so this session has ended.")
	if got := p.WaitExit(); got != 1 {
		t.Errorf("exit status %d", got)
	}
}

func TestReleaseCommandEndsSessionAndReleasesNickname(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, again := h.LogIn("alice"), fronttest.StartServer(t, w.N2, nil)
	alice.WaitForText("#lobby alice> ")
	other := again.LogIn("alice")
	other.WaitForText("Welcome back, alice.")
	alice.Type("/release\r")
	alice.WaitForText("Bye. alice stays yours, because another of your sessions uses it.")
	if got := alice.WaitExit(); got != 0 {
		t.Errorf("exit status %d", got)
	}
	other.Type("/release\r")
	other.WaitForText("Bye. alice is free now.")
	other.WaitExit()
	if n := w.NickStatus("alice"); n.State != lease.Free {
		t.Errorf("alice is %+v", n)
	}
}

func TestDisconnectStartsNicknameGracePeriod(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice := h.LogInToLobby("alice")
	alice.Client.Conn.Close()
	fakecluster.WaitUntil(t, "in grace", func() bool { return w.NickStatus("alice").State == lease.Grace })
}

func TestReturningUserSeesMissedMessages(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, bob := h.LogIn("alice"), h.LogIn("bob")
	alice.WaitForText("#lobby alice> ")
	bob.WaitForText("#lobby bob> ")
	bob.Type("then I will sleep\r")
	alice.WaitForText("then I will sleep")
	bob.WaitForText("then I will sleep")
	alice.Type("\x04")
	alice.WaitExit()
	w.AdvanceAndRenew(5 * id.Minute)
	bob.Type("the disk is full\r/msg alice it was me\r")
	bob.WaitForText("it was me")
	alice = fronttest.StartServer(t, w.N2, nil).LogIn("alice")
	s := alice.WaitForText("it was me")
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

// The marker counts missed messages rather than lost events, because some events are not messages.
func TestFeedGapShowsNumberOfSkippedMessages(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, bob := h.LogIn("alice"), fronttest.StartServer(t, w.N2, nil).LogIn("bob")
	bob.Type("/join #ops\r/join #lobby\rhello\r")
	bob.WaitForText("bob  hello")
	alice.WaitForText("bob  hello")
	alice.Type("/join #ops\r/join #lobby\rback\r")
	alice.WaitForText("alice  back")
	var sid id.Session
	w.N1.View(func(st *fsm.State) { sid = st.Lease().SessionsOf(testkey.ID("bob"))[0] })
	miss := func(names ...string) {
		w.Events.Mute(true)
		for _, c := range names {
			w.MustApply(w.N2.Inc, fsm.Post{Session: sid, Token: w.NickStatus("bob").Token, Room: c, Text: "not seen"})
		}
		w.Events.Lose()
		w.Events.Mute(false)
		w.Events.Wake()
	}
	miss("#lobby", "#ops", "#lobby", "#lobby")
	alice.WaitForText("-- 3 messages skipped, /history")
	alice.WaitForText("#ops 1")
	alice.Type("still here\r")
	alice.WaitForText("alice  still here")
	miss("#ops")
	alice.WaitForText("#ops 2")
	if s := alice.Out.String(); strings.Count(s, "skipped") != 1 {
		t.Errorf("what she does not look at is no message skipped:\n%s", s)
	}
}

// A burst that needs several redraws is shown completely, even though no further event wakes the session.
func TestLargeBurstIsShownCompletely(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice := h.LogInToLobby("alice")
	h.LogInToLobby("bob")
	var sid id.Session
	w.N1.View(func(st *fsm.State) { sid = st.Lease().SessionsOf(testkey.ID("bob"))[0] })
	const lines = 5 * 256
	text := strings.Repeat("x", (32<<10)/256)
	w.Events.Mute(true)
	for i := range lines {
		w.MustApply(w.N1.Inc, fsm.Post{Session: sid, Token: w.NickStatus("bob").Token, Room: "#lobby", Text: fmt.Sprint("line ", i, " ", text)})
	}
	w.Events.Mute(false)
	w.Events.Wake()
	alice.WaitForText(fmt.Sprint("line ", lines-1, " "))
}

func TestLoggingInWithDifferentCaseDoesNotChangeNickname(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	h.LogInToLobby("alice").Client.Close()
	alice := h.LogInWithKey("ALICE", "alice", true)
	alice.WaitForText("Welcome back, alice.")
	alice.WaitForText("#lobby alice> ")
	alice.Type("/nick bob\r")
	alice.WaitForText("#lobby bob> ")
	alice.Type("/nick Bob\r") // Only /nick changes the capitalization.
	alice.WaitForText("#lobby Bob> ")
	alice.AssertNotShown("ALICE")
}

func TestRenameOnOneTerminalKeepsOldNicknameOnOther(t *testing.T) {
	w := fakecluster.New(t)
	one, two := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
	alice, here := one.LogInToLobby("alice"), one.LogInToLobby("bob")
	there := two.LogInToLobby("bob")
	here.Type("/nick robert\r")
	here.WaitForText("#lobby robert> ")
	alice.WaitForText("--  bob is now robert too\r\n")
	there.Type("/nick robert\r")
	there.WaitForText("#lobby robert> ")
	alice.WaitForText("--  bob is now robert\r\n")
}

func TestJoinAndPartSwitchRoomsAndAreAnnounced(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	alice, bob := h.LogInToLobby("alice"), h.LogInToLobby("bob")
	alice.Type("/join ops\rfirst\r")
	alice.WaitForText("#ops on n1. Here: alice.")
	alice.WaitForText("alice  first")
	bob.Type("/join #ops\r")
	s := bob.WaitForText("#ops bob> ")
	if !strings.Contains(s, "alice  first") {
		t.Errorf("bob saw\n%s", s)
	}
	alice.WaitForText("--  bob joined")
	bob.AssertNotShown("lobby  first")
	bob.Type("/part\r")
	bob.WaitForText("Back in #lobby.")
	alice.WaitForText("--  bob joined and left")
	bob.Type("/names #ops\r")
	bob.WaitForText("You are not in #ops.")
}

func TestPartAppliesToAllTerminalsOfUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
		alice, other := h.LogInToLobby("alice"), h.LogInToLobby("alice") // Log in both terminals before either switches rooms.
		for _, p := range []*fronttest.User{alice, other} {
			p.Type("/join ops\r")
			p.WaitForText("#ops alice> ")
		}
		alice.Type("/part\r")
		if s, ok := other.Out.Await(func(s string) bool { return strings.Contains(s, "Back in #lobby.") }); !ok {
			t.Fatalf("never went on in the lobby:\n%s", s)
		}
		other.Type("still here\r")
		time.Sleep(time.Second) // Give alice time to notice the new room.
		other.Type("\r")
		other.WaitForText("alice  still here")
	})
}

func TestLargeRoomHeadingOmitsNicknames(t *testing.T) {
	w := fakecluster.New(t)
	for i := range uint64(500) {
		n := lease.Nick{Display: "p" + strconv.FormatUint(i, 10)}
		n.Key, n.Skeletons = n.Display, [2]string{n.Display, n.Display}
		w.MustApply(w.N2.Inc, fsm.Attach{Session: id.Session{Incarnation: w.N2.Inc, Number: i + 1000}, Identity: id.Identity("SHA256:" + n.Key), Nick: n})
	}
	alice := fronttest.StartServer(t, w.N1, nil).LogIn("alice")
	alice.WaitForText("#lobby on n1, which 501 users are in. /names shows who is connected.")
}

func TestOtherRoomsShowUnreadCountsAndMentions(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, bob := h.LogIn("alice"), h.LogIn("bob")
	for _, p := range []*fronttest.User{alice, bob} {
		p.Type("/join ops\r")
		p.WaitForText("#ops on n1. Here: ")
		p.Type("/join dev\r")
		p.WaitForText("#dev on n1. Here: ")
	}
	bob.Type("/join ops\r")
	bob.WaitForText("#ops bob> ")
	bob.Type("one\rtwo\r")
	alice.WaitForText(" #ops 2 ")
	alice.AssertNotShown("bob  one")
	bob.Type("alice: the pager is yours\r")
	alice.WaitForText(">#ops bob  alice: the pager is yours")
	alice.WaitForText(" #ops 3> ")
	bob.Type("/join lobby\r")
	bob.WaitForText("#lobby bob> ")
	bob.Type("hello\r")
	alice.WaitForText(" #ops 3>  #lobby 1 ")
	again := fronttest.StartServer(t, w.N2, nil).LogIn("alice") // The counts are the same on another node.
	again.WaitForText("#dev alice> ")
	again.WaitForText(" #ops 3>  #lobby 1 ")
	alice.Type("/join ops\r")
	alice.WaitForText("bob  two")
	alice.WaitForText(" #lobby 1 ")
}

// A login starts in the room with the newest read position. A program starts in the lobby.
func TestLoginStartsInLastReadRoom(t *testing.T) {
	w := fakecluster.New(t)
	h, other := fronttest.StartServer(t, w.N1, nil), fronttest.StartServer(t, w.N2, nil)
	alice, bob := h.LogInToLobby("alice"), h.LogInToOps("bob")
	for _, room := range []string{"#ops", "#lobby", "#ops", "#lobby"} {
		alice.Type("/join " + room + "\r")
		alice.WaitForText(room + " alice> ")
		alice.Type("\x04")
		alice.WaitExit()
		if room == "#lobby" {
			bob.Type("said in the other room\r") // A newer message in another room does not affect where the login starts.
			bob.WaitForText("bob  said in the other room")
		}
		alice = other.LogIn("alice")
		alice.WaitForText(room + " on n2. Here: ")
		alice.WaitForText(room + " alice> ")
	}
	alice.Type("/join #ops\r")
	alice.WaitForText("#ops alice> ")
	program := h.LogInWithKey("alice", "alice", false)
	program.WaitForText("#lobby on n1. Here: ")
}

func TestLoginAfterLeavingTheLobbyBeginsInAnotherRoom(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice := h.LogInToLobby("alice")
	alice.Type("/join x\r")
	alice.WaitForText("#x alice> ")
	alice.Type("/part lobby\rhello\r")
	alice.WaitForText("alice  hello")
	alice.Type("\x04")
	alice.WaitExit()
	alice = h.LogIn("alice")
	alice.WaitForText("#x on n1. Here: alice.")
	alice.Type("again\r")
	alice.WaitForText("alice  again")
	alice.Type("/join lobby\r")
	alice.WaitForText("#lobby alice> ")
}

// The new-messages marker does not count messages that the user has seen or written.
func TestNewMessagesMarkerExcludesSeenAndOwnMessages(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	alice, bob := h.LogIn("alice"), h.LogIn("bob")
	alice.WaitForText("#lobby alice> ")
	bob.Type("old\r")
	alice.WaitForText("bob  old")
	alice.Type("/join q\r")
	alice.WaitForText("#q alice> ")
	bob.Type("one\rtwo\r")
	alice.WaitForText(" #lobby 2 ")
	other := h.LogIn("alice")
	other.WaitForText("#q alice> ")
	other.Type("/join lobby\r")
	other.WaitForText("#lobby alice> ")
	other.Type("mine\r")
	bob.WaitForText("alice  mine")
	alice.Type("/join lobby\r")
	s := alice.WaitForText("alice  mine")
	if !strings.Contains(s, "bob  old\r\n-- 2 messages since you looked here last ") {
		t.Errorf("saw\n%s", s)
	}
}

func TestKickedSessionShowsNicknameStatusAndUnsentDraft(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	for _, freed := range []bool{false, true} {
		alice := h.LogInToLobby("alice")
		alice.Type("a draft")
		alice.WaitForText("#lobby alice> a draft")
		want := "An operator has ended this session. alice stays yours, and"
		if freed {
			want = "An operator has freed alice, so this session has ended."
			w.MustApply(w.N2.Inc, fsm.FreeNick{Key: "alice"})
		} else {
			w.MustApply(w.N2.Inc, fsm.Kick{Session: w.NickStatus("alice").Live[0]})
		}
		alice.WaitForText(want)
		alice.WaitForText("Not sent: a draft")
		if got := alice.WaitExit(); got != 1 {
			t.Errorf("exit status %d", got)
		}
	}
}

func TestMessageLineCountIsLimited(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	alice := h.LogInToLobby("alice")
	alice.Type("\x1b[200~" + strings.Repeat("r\n", 100) + "r\x1b[201~\r")
	alice.WaitForText("101 lines; a message holds 60. Enter sends it as 2 messages.")
	alice.Type("\x15/me waves\r")
	alice.WaitForText("*  alice waves")
}

// Reserving or releasing a nickname is not shown as a leave if its owner stays connected under another nickname.
func TestReleasingSecondNicknameIsNotShownAsLeave(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, bob := h.LogIn("alice"), h.LogIn("bob")
	alice.WaitForText("#lobby alice> ")
	bob.WaitForText("#lobby bob> ")
	other := lease.Nick{Display: "carol", Key: "carol", Skeletons: [2]string{"carol", "caro1"}}
	w.MustApply(w.N2.Inc, fsm.ReserveNick{Nick: other, Owner: testkey.ID("alice")})
	alice.Type("/release carol\r")
	alice.WaitForText("carol is free now.")
	alice.Type("still here\r")
	bob.WaitForText("alice  still here")
	bob.AssertNotShown("left")
	bob.AssertNotShown("went offline")
}

// The refusal of an overlong command quotes the limit for messages, without the allowance for the command prefix.
func TestOverlongCommandReportsMessageLengthLimit(t *testing.T) {
	w := fakecluster.New(t)
	w.Set(setting.LimitText, 100)
	alice := fronttest.StartServer(t, w.N1, nil).LogIn("alice")
	alice.WaitForText("#lobby alice> ")
	alice.Type("/me " + strings.Repeat("x", 200) + "\r")
	alice.WaitForText("204 characters; a message holds 100. It is still in your prompt.")
}

func TestOverlongDirectMessageSuggestsQuery(t *testing.T) {
	w := fakecluster.New(t)
	w.Set(setting.LimitText, 100)
	alice := fronttest.StartServer(t, w.N1, nil).LogIn("alice")
	alice.WaitForText("#lobby alice> ")
	alice.Type("/msg bob " + strings.Repeat("x", 200) + "\r")
	alice.WaitForText("Ctrl-C, /query NAME")
}
