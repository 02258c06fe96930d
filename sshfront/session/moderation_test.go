package session_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront/fake"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/internal/testkey"
)

// isIn waits until a user is in a room.
func isIn(h *fronttest.Server, place, name string) {
	h.T.Helper()
	who := h.Owner(name)
	late := time.Now().Add(fake.Patience)
	for in := false; !in; {
		if time.Now().After(late) {
			h.T.Fatalf("%s is not in %s", name, place)
		}
		h.World.N1.View(func(st *fsm.State) { in = st.Rooms().In(place, who) })
	}
}

func TestRoomFollowsItsOperators(t *testing.T) {
	w := fakecluster.New(t)
	w.Pass(id.Second)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, bob := h.InOps("alice"), h.Arrive("bob")
	alice.Types("/topic the disks of n3\r")
	alice.Sees("--  alice set the topic: the disks of n3")
	alice.Types("/private\r")
	alice.Sees("--  alice made #ops private")
	bob.Types("/join ops\r")
	bob.Sees("That room is private. An operator of the room can /invite you.")
	bob.Types("/join 0ps\r")
	bob.Sees("That name looks like the name of a private room. Choose another name.")
	bob.Types("/join l0bby\r")
	bob.Sees("That looks like #lobby, which exists. To go there: /join #lobby")
	alice.Types("/invite bob\r")
	alice.Sees("bob is invited to #ops.")
	bob.Sees("--  alice invites you to #ops: /join #ops")
	bob.Types("/quit\r")
	bob.Ends()
	bob = h.Arrive("bob") // what he was told is told again
	bob.Sees("alice invites you to #ops: /join #ops")
	bob.Types("/join ops\r")
	bob.Sees("#ops is about: the disks of n3 (alice)")
	bob.Sees("#ops is private.")
	bob.Sees("#ops bob> ")
	bob.Types("/open\r")
	bob.Sees("Only operators can do that. #ops is run by alice.")
	alice.Types("/op bob\r")
	bob.Sees("--  bob is an operator of #ops now")
	bob.Types("/open\r")
	alice.Sees("--  bob opened #ops to everybody")
	bob.Types("/slow 5m\r")
	alice.Sees("--  bob put #ops in slow mode: one message per user every 5 min")
	alice.Types("/deop bob\r")
	bob.Sees("--  bob is no longer an operator of #ops")
	bob.Types("first\r")
	alice.Sees("bob  first")
	bob.Types("second\r")
	bob.Sees("The room is in slow mode. You can send again in 5 min. What you typed is back in")
	bob.Sees("#ops bob> second")
	alice.Types("/slow off\r")
	bob.Sees("--  #ops is not in slow mode any more")
	bob.Types("\r")
	alice.Sees("bob  second")
	alice.Types("/topic -\r")
	bob.Sees("--  alice removed the topic")
}

func TestKickedUserIsToldAndGoesToTheLobby(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, bob, carol := h.InOps("alice"), h.InOps("bob"), h.InOps("carol")
	alice.Types("/kick bob be kind\r")
	bob.Sees("--  You were kicked from #ops by alice: be kind")
	bob.Sees("#lobby on n1.")
	bob.Sees("#lobby bob> ")
	carol.Sees("--  bob was kicked by alice: be kind")
	bob.Types("/join ops\r") // he may come back
	isIn(h, "#ops", "bob")
	bob.Types("for ops alone")
	bob.Sees("#ops bob> for ops alone")
	alice.Types("/ban bob 2h again and again\r")
	bob.Sees("--  You were banned from #ops by alice for 2 h: again and again")
	carol.Sees("--  bob was banned by alice for 2 h: again and again")
	alice.Sees("bob is banned from #ops for 2 h.")
	bob.Sees("#lobby bob> ")
	bob.Sees("What you typed for #ops was not sent. To get it back, press Up.")
	bob.Types("\x1b[A") // it is not said in another room unless he wants it
	bob.Sees("#lobby bob> for ops alone")
	bob.Types("\x03/join ops\r")
	bob.Sees("You are banned from #ops by alice for 2 h more: again and again.")
	alice.Types("/invite bob\r")
	alice.Sees("bob is banned from #ops by alice for 2 h more: again and again. /unban bob\r\nfirst.")
	carol.Types("/invite bob\r") // who does not run the room
	carol.Sees("bob is banned from #ops by alice for 2 h more: again and again.")
	alice.Types("/unban bob\r")
	alice.Sees("bob is no longer banned from #ops.")
	carol.SawNot("/unban")
	bob.Sees("--  You can join #ops again")
	bob.Types("/join ops\r")
	isIn(h, "#ops", "bob")
	alice.Types("/mute bob 10m\r")
	bob.Sees("--  You are muted in #ops by alice for 10 min")
	bob.Types("hear me\r")
	bob.Sees("You are muted in #ops by alice for 10 min more. What you typed is back in your")
	bob.Sees("#ops bob> hear me")
	alice.Types("/unmute bob\r")
	bob.Sees("--  You may speak in #ops again")
	bob.Types("\r")
	carol.Sees("bob  hear me")
}

func TestOfflineKickIsShownAtLogin(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, bob, carol := h.InOps("alice"), h.InOps("bob"), h.InOps("carol")
	for _, p := range []*fronttest.User{bob, carol} {
		p.Types("/quit\r")
		p.Ends()
	}
	alice.Types("/kick bob not now\r")
	alice.Sees("bob was kicked by alice: not now")
	alice.Types("/ban carol\r")
	alice.Sees("carol is banned from #ops without an end.")
	bob, carol = h.Arrive("bob"), h.Arrive("carol")
	bob.Sees("You were kicked from #ops by alice: not now")
	carol.Sees("You were banned from #ops by alice without an end\r\n")
	alice.Types("/unban carol\r")
	carol.Sees("--  You can join #ops again")
	alice.Types("/invite bob\r")
	bob.Sees("alice invites you to #ops")
	alice.Types("/kick bob not yet\r")
	bob.Sees("--  alice withdrew the invitation to #ops: not yet")
	bob.Types("/quit\r")
	bob.Ends()
	bob = h.Arrive("bob")
	bob.Sees("#lobby bob> ")
	bob.SawNot("kicked")
}

func TestBannedUserIsToldWhy(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, bob := h.InLobby("alice"), h.InLobby("bob")
	who := h.Owner("bob")
	w.OK(w.N1.Inc, fsm.Ban{What: ban.Out, Subject: string(who), For: id.Hour, Reason: "scans"})
	bob.Sees("You are banned from this cluster for 1 h more: scans.")
	bob.Ends()
	again := h.Arrive("bob")
	again.Sees("You are banned from this cluster for 1 h more: scans.")
	again.Ends()
	w.OK(w.N1.Inc, fsm.Unban{What: ban.Out, Subject: string(who)})
	again = h.Arrive("bob")
	again.Sees("Welcome back, bob.")
	w.OK(w.N1.Inc, fsm.Ban{What: ban.Mute, Subject: string(who)})
	again.Sees("--  You are muted in this cluster")
	again.Types("/msg alice psst\r")
	again.Sees("You are muted in this cluster.")
	w.Set(setting.Allowlist, 1)
	alice.Types("still here\r") // whoever is in stays
	again.Sees("alice  still here")
	carol := h.Arrive("carol")
	carol.Sees("This server has an allowlist, and your key is not on it:")
	carol.Ends()
}

func TestOperatorRenamesAConnectedUser(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, bob := h.InLobby("alice"), h.InLobby("bob")
	w.OK(w.N1.Inc, fsm.RenameName{Key: "bob", To: fake.Name("robert")})
	bob.Sees("--  An operator has renamed you: you are robert now.")
	bob.Sees("#lobby robert> ")
	alice.Sees("--  bob is now robert")
	bob.Types("it is me\r")
	alice.Sees("robert  it is me")
}

func TestLineUnderWayComesBackAfterARename(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, bob := h.InLobby("alice"), h.InLobby("bob")
	w.Hold()
	bob.Types("hello\r")
	fakecluster.Until(t, "it is under way", func() bool { return w.Waiting() == 1 })
	w.OK(w.N1.Inc, fsm.RenameName{Key: "bob", To: fake.Name("robert")})
	bob.Sees("--  An operator has renamed you: you are robert now.")
	w.Release()
	bob.Sees("You are robert now, and this was typed as bob. What you typed is back in your")
	bob.Sees("#lobby robert> hello")
	bob.Types("\r")
	alice.Sees("robert  hello")
	w.Hold()
	bob.Types("/away lunch\r")
	fakecluster.Until(t, "a command is under way", func() bool { return w.Waiting() == 1 })
	w.OK(w.N1.Inc, fsm.RenameName{Key: "robert", To: fake.Name("rob")})
	w.Release()
	bob.Sees("You are rob now, and this was typed as robert.")
	bob.Sees("#lobby rob> ")
}

func TestMessageOfTheDayIsShownAtLogin(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice := h.InOps("alice")
	alice.Types("/motd\r")
	alice.Sees("There is no message of the day.")
	w.OK(w.N1.Inc, fsm.SetMotd{Text: "disks are changed at noon", By: h.Owner("alice")})
	alice.Sees("--  From alice: disks are changed at noon")
	bob := h.Arrive("bob")
	bob.Sees("From alice: disks are changed at noon")
	bob.Types("/ignore alice\r")
	bob.Sees("You ignore alice")
	w.OK(w.N1.Inc, fsm.SetMotd{Text: "they are changed at one", By: h.Owner("alice")})
	bob.Sees("--  From alice: they are changed at one") // an operator is heard by all
	w.OK(w.N1.Inc, fsm.SetMotd{})
	carol := h.Arrive("carol")
	carol.Sees("#lobby carol> ")
	carol.SawNot("From alice")
}

// Neither a program whose /join was refused or that was kicked sends a line to another place,
// nor a user who typed ahead.
func TestLineIsNotSentToAnotherPlace(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, carol := h.InOps("alice"), h.Arrive("carol")
	carol.Sees("#lobby carol> ")
	alice.Types("/private\r")
	alice.Sees("alice made #ops private")
	bot := h.Come("bob", "bob", false)
	bot.Types("/join #ops\nfor ops alone\n/query nosuch\nfor nosuch alone\n/me waves\n/msg carol psst\n/join #bots\nhello bots\n")
	carol.Sees("[bob]  psst")
	isIn(h, "#bots", "bob")
	bot.Err.Await(func(s string) bool { return strings.Contains(s, "Not sent: /me waves") })
	carol.Types("/join #bots\r")
	carol.Sees("bob  hello bots")
	carol.Types("/join #lobby\r/join #ops\rtyped ahead\r/names\r")
	carol.Sees("That room is private.")
	carol.Sees("Not done: /names")
	carol.Sees("#lobby carol> typed ahead")
	bot.In.Close()
	if got := bot.Ends(); got != 1 {
		t.Errorf("exit status %d", got)
	}
	for _, text := range []string{"for ops alone", "for nosuch alone", "waves", "typed ahead"} {
		if strings.Contains(w.Texts(), text) {
			t.Errorf("%q was said: %s", text, w.Texts())
		}
	}
}

func TestKickedProgramSendsNothingToAnotherRoom(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice := h.InOps("alice")
	bot := h.Come("bob", "bob", false)
	bot.Types("/join #ops\none\n")
	alice.Sees("bob  one")
	alice.Types("/kick bob\r")
	bot.Sees("You were kicked from #ops by alice")
	bot.Types("two\n")
	bot.In.Close()
	if got := bot.Ends(); got != 1 || strings.Contains(w.Texts(), "two") {
		t.Errorf("exit status %d; said was %s", got, w.Texts())
	}
}

// A user is not told what is decided about them in a room that they are not in.
func TestModerationReachesNoUserOutsideTheRoom(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	mallory, bob := h.InOps("mallory"), h.Arrive("bob")
	bob.Sees("#lobby bob> ")
	for _, line := range []string{"/mute bob 5m buy pills", "/unmute bob", "/ban bob 5m buy pills", "/unban bob"} {
		mallory.Types(line + "\r")
		mallory.Sees("#ops mallory> " + line)
	}
	mallory.Sees("bob is no longer banned from #ops.")
	mallory.Types("/join #lobby\rhello bob\r")
	bob.Sees("mallory  hello bob")
	bob.SawNot("#ops")
	bob.SawNot("pills")
	bob.Types("/ignore mallory\r/join #ops\r")
	bob.Sees("#ops bob> ")
	w.OK(w.N1.Inc, fsm.AddOperator{Identity: h.Owner("mallory")})
	mallory.Types("/join #ops\r/mute bob 5m buy pills\r")
	bob.Sees("You are muted in #ops by mallory for 5 min") // he is told, and no more
	bob.SawNot("pills")
}

func TestMutedUserIsToldOnEntering(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	bob := h.InOps("bob")
	bob.Types("/quit\r")
	bob.Ends()
	alice := h.InOps("alice")
	w.OK(w.N1.Inc, fsm.Ban{What: ban.Mute, Subject: string(testkey.ID("bob")), For: id.Hour, Reason: "spam"})
	alice.Types("still here\r")
	h.Arrive("bob").Sees("You are muted in this cluster for 1 h more: spam.")
}

func TestAuthorIsToldWhoDeletedTheirMessage(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, bob := h.InOps("alice"), h.InOps("bob")
	bob.Types("rude\r")
	alice.Sees("bob  rude")
	alice.Types("/delete bob\r")
	alice.Sees("--  alice deleted what bob said at 10:30")
	bob.Sees("--  alice deleted what bob said at 10:30")
}

// hasAgain waits for a line in the prompt, behind other output.
func hasAgain(p *fronttest.User, line, behind string) {
	p.T.Helper()
	if s, ok := p.Out.Await(func(s string) bool {
		_, since, seen := strings.Cut(s, behind)
		return seen && strings.HasSuffix(since, "> "+line)
	}); !ok {
		p.T.Fatalf("%q is not in the prompt behind %q:\n%s", line, behind, s)
	}
}

// Behind the line that came back, a command would be sent as text, with a code or a private
// message in it.
func TestCommandIsNotTypedBehindALineThatCameBack(t *testing.T) {
	w := fakecluster.New(t)
	w.Pass(id.Second)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, bob := h.InOps("alice"), h.InOps("bob")
	alice.Types("/slow 1h\r")
	bob.Sees("alice put #ops in slow mode")
	bob.Types("first\rone\r")
	bob.Sees("The room is in slow mode.")
	bob.Sees("#ops bob> one")
	bob.Types("/msg alice psst\r")
	hasAgain(bob, "one", "[to alice]  psst")
	bob.Types("\x1b[200~/msg alice hush\x1b[201~\r")
	hasAgain(bob, "one", "[to alice]  hush")
	bob.Types("\x1b[D/") // whoever has moved in it writes in it
	bob.Sees("on/e")
	w.N1.View(func(st *fsm.State) {
		if said := st.History().Last("#ops", 9); len(said) != 1 || said[0].Text != "first" {
			t.Errorf("said in #ops: %+v", said)
		}
	})
}

// The draft that was in the prompt before a search counts like any other.
func TestDraftUnderASearchIsSetAside(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		h := fronttest.StartServer(t, w.N1, nil)
		alice, bob := h.InOps("alice"), h.InOps("bob")
		bob.Types("for ops only\x12")
		bob.Sees("not found [for ops only]:")
		alice.Types("/kick bob out\r")
		bob.Sees("What you typed for #ops was not sent. To get it back, press Up.")
		bob.Types("\x1b[27u\r") // Esc
		time.Sleep(time.Second) // he has seen where he is
		bob.Types("here\r")
		bob.Sees("you typed it before you saw")
		time.Sleep(time.Second)
		bob.Types("\r")
		alice.Types("/join #lobby\r")
		alice.Sees("bob  here")
		bob.Types("unfinished\x12")
		bob.Sees("not found [unfinished]:")
		h.Stop()
		bob.Sees("Not sent: unfinished")
		if strings.Contains(w.Texts(), "for ops only") {
			t.Errorf("said: %s", w.Texts())
		}
	})
}

func TestUserWhoWasAwayLearnsWhenTheirBanEnds(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	alice := h.InOps("alice")
	for _, name := range []string{"bob", "carol"} {
		u := h.InOps(name)
		u.Types("/quit\r")
		u.Ends()
		alice.Types("/ban " + name + " 2h spam\r")
		alice.Sees(name + " is banned from #ops")
	}
	alice.Types("/unban carol\r")
	alice.Sees("carol is no longer banned")
	h.Arrive("bob").Sees("You were banned from #ops by alice for 2 h more: spam")
	h.Arrive("carol").Sees("You were banned from #ops by alice, and can join it again: spam")
}
