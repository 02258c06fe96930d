package overssh

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/test/support/fake"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

// waitUntilInRoom waits until a user is in a room.
func waitUntilInRoom(h *fronttest.Server, place, name string) {
	h.T.Helper()
	who := h.Owner(name)
	deadline := time.Now().Add(fake.Patience)
	for in := false; !in; {
		if time.Now().After(deadline) {
			h.T.Fatalf("%s is not in %s", name, place)
		}
		h.Cluster.N1.View(func(st *fsm.State) { in = st.Rooms().In(place, who) })
	}
}

func TestRoomOperatorCommandsTakeEffect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		w.AdvanceAndRenew(id.Second)
		h := fronttest.StartServer(t, w.N1, nil)
		alice, bob := h.LogInToOps("alice"), h.LogIn("bob")
		alice.Type("/topic the disks of n3\r")
		alice.WaitForText("--  alice set the topic: the disks of n3")
		alice.Type("/private\r")
		alice.WaitForText("--  alice made #ops private")
		bob.Type("/join ops\r")
		bob.WaitForText("That room is private. A moderator of the room can /invite you.")
		bob.Type("/join 0ps\r")
		bob.WaitForText("That name looks like the name of a private room. Choose another name.")
		bob.Type("/join l0bby\r")
		bob.WaitForText("That looks like #lobby, which exists. To go there: /join #lobby")
		alice.Type("/invite bob\r")
		alice.WaitForText("bob is invited to #ops.")
		bob.WaitForText("--  alice invites you to #ops: /join #ops")
		bob.Type("/quit\r")
		bob.WaitExit()
		bob = h.LogIn("bob") // The invitation is shown again at login.
		bob.WaitForText("alice invites you to #ops: /join #ops")
		bob.Type("/join ops\r")
		bob.WaitForText("Topic: the disks of n3 (alice)")
		bob.WaitForText("#ops on n1 is private.")
		bob.WaitForText("#ops bob> ")
		bob.Type("/open\r")
		bob.WaitForText("Only moderators can do that. #ops is moderated by alice.")
		alice.Type("/op bob\r")
		bob.WaitForText("--  bob is a moderator of #ops now")
		bob.Type("/open\r")
		alice.WaitForText("--  bob opened #ops to everybody")
		bob.Type("/slow 5m\r")
		alice.WaitForText("--  bob put #ops in slow mode: one message per user every 5 min")
		alice.Type("/deop bob\r")
		bob.WaitForText("--  bob is no longer a moderator of #ops")
		bob.Type("first\r")
		alice.WaitForText("bob  first")
		bob.Type("second\r")
		bob.WaitForText("The room is in slow mode. You can send again in 5 min. What you typed is back in")
		bob.WaitForText("#ops bob> second")
		alice.Type("/slow off\r")
		bob.WaitForText("--  #ops is not in slow mode any more")
		bob.Type("\r")
		alice.WaitForText("bob  second")
		alice.Type("/topic -\r")
		bob.WaitForText("--  alice removed the topic")
	})
}

func TestKickedUserIsNotifiedAndMovedToLobby(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		h := fronttest.StartServer(t, w.N1, nil)
		alice, bob, carol := h.LogInToOps("alice"), h.LogInToOps("bob"), h.LogInToOps("carol")
		alice.Type("/kick bob be kind\r")
		bob.WaitForText("--  You were kicked from #ops by alice: be kind")
		bob.WaitForText("#lobby on n1.")
		bob.WaitForText("#lobby bob> ")
		carol.WaitForText("--  bob was kicked by alice: be kind")
		bob.Type("/join ops\r") // A kicked user may rejoin.
		waitUntilInRoom(h, "#ops", "bob")
		bob.Type("for ops alone")
		bob.WaitForText("#ops bob> for ops alone")
		alice.Type("/ban bob 2h again and again\r")
		bob.WaitForText("--  You were banned from #ops by alice for 2 h: again and again")
		carol.WaitForText("--  bob was banned by alice for 2 h: again and again")
		alice.WaitForText("bob is banned from #ops for 2 h.")
		bob.WaitForText("#lobby bob> ")
		bob.WaitForText("#lobby bob> for ops alone")
		bob.Type("\r")
		bob.WaitForText("Not sent, because you were moved to #lobby.")
		bob.Type("\x03/join ops\r")
		bob.WaitForText("You are banned from #ops by alice for 2 h more: again and again.")
		alice.Type("/invite bob\r")
		alice.WaitForText("bob is banned from #ops by alice for 2 h more: again and again. /unban bob\r\nfirst.")
		carol.Type("/invite bob\r") // Carol is not a room operator, so she gets no /unban hint.
		carol.WaitForText("bob is banned from #ops by alice for 2 h more: again and again.")
		alice.Type("/unban bob\r")
		alice.WaitForText("bob is no longer banned from #ops.")
		carol.AssertNotShown("/unban")
		bob.WaitForText("--  You can join #ops again")
		bob.Type("/join ops\r")
		waitUntilInRoom(h, "#ops", "bob")
		alice.Type("/mute bob 10m\r")
		bob.WaitForText("--  You are muted in #ops by alice for 10 min")
		bob.Type("hear me\r")
		bob.WaitForText("You are muted in #ops by alice for 10 min more. What you typed is back in your")
		bob.WaitForText("#ops bob> hear me")
		alice.Type("/unmute bob\r")
		bob.WaitForText("--  You may write in #ops again")
		bob.Type("\r")
		carol.WaitForText("bob  hear me")
	})
}

func TestUserKickedWhileOfflineIsNotifiedAtLogin(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, bob, carol := h.LogInToOps("alice"), h.LogInToOps("bob"), h.LogInToOps("carol")
	for _, p := range []*fronttest.User{bob, carol} {
		p.Type("/quit\r")
		p.WaitExit()
	}
	alice.Type("/kick bob not now\r")
	alice.WaitForText("bob was kicked by alice: not now")
	alice.Type("/ban carol\r")
	alice.WaitForText("carol is banned from #ops without an end.")
	bob, carol = h.LogIn("bob"), h.LogIn("carol")
	bob.WaitForText("You were kicked from #ops by alice: not now")
	carol.WaitForText("You were banned from #ops by alice without an end\r\n")
	alice.Type("/unban carol\r")
	carol.WaitForText("--  You can join #ops again")
	alice.Type("/invite bob\r")
	bob.WaitForText("alice invites you to #ops")
	alice.Type("/kick bob not yet\r")
	bob.WaitForText("--  alice withdrew the invitation to #ops: not yet")
	bob.Type("/quit\r")
	bob.WaitExit()
	bob = h.LogIn("bob")
	bob.WaitForText("#lobby bob> ")
	bob.AssertNotShown("kicked")
}

func TestBannedUserIsShownReason(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, bob := h.LogInToLobby("alice"), h.LogInToLobby("bob")
	who := h.Owner("bob")
	w.MustApply(w.N1.Inc, fsm.Ban{What: ban.Out, Subject: string(who), For: id.Hour, Reason: "scans"})
	bob.WaitForText("You are banned from this cluster for 1 h more: scans.")
	bob.WaitExit()
	again := h.LogIn("bob")
	again.WaitForText("You are banned from this cluster for 1 h more: scans.")
	again.WaitExit()
	w.MustApply(w.N1.Inc, fsm.Unban{What: ban.Out, Subject: string(who)})
	again = h.LogIn("bob")
	again.WaitForText("Welcome back, bob.")
	w.MustApply(w.N1.Inc, fsm.Ban{What: ban.Mute, Subject: string(who)})
	again.WaitForText("--  You are muted in this cluster")
	again.Type("/msg alice psst\r")
	again.WaitForText("You are muted in this cluster.")
	w.MustApply(w.N1.Inc, fsm.Allow{Identity: h.Owner("alice")})
	w.Set(setting.Allowlist, 1)
	for _, unlisted := range []*fronttest.User{again, h.LogIn("carol")} {
		unlisted.WaitForText("This server has an allowlist, and your key is not on it:")
		unlisted.WaitExit()
	}
	alice.Type("still here\r")
	alice.WaitForText("alice  still here")
}

func TestOperatorRenamesAConnectedUser(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, bob := h.LogInToLobby("alice"), h.LogInToLobby("bob")
	w.MustApply(w.N1.Inc, fsm.RenameNick{Key: "bob", To: fake.Name("robert")})
	bob.WaitForText("--  An operator has renamed you: you are robert now.")
	bob.WaitForText("#lobby robert> ")
	alice.WaitForText("--  bob is now robert")
	bob.Type("it is me\r")
	alice.WaitForText("robert  it is me")
}

func TestInFlightLineReturnsToPromptAfterForcedRename(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		h := fronttest.StartServer(t, w.N1, nil)
		alice, bob := h.LogInToLobby("alice"), h.LogInToLobby("bob")
		w.PauseCommits()
		bob.Type("hello\r")
		fakecluster.WaitUntil(t, "it is under way", func() bool { return w.PendingProposals() == 1 })
		w.MustApply(w.N1.Inc, fsm.RenameNick{Key: "bob", To: fake.Name("robert")})
		bob.WaitForText("--  An operator has renamed you: you are robert now.")
		w.ResumeCommits()
		bob.WaitForText("You are robert now, and this was typed as bob. What you typed is back in your")
		bob.WaitForText("#lobby robert> hello")
		bob.Type("\r")
		alice.WaitForText("robert  hello")
		w.PauseCommits()
		bob.Type("/away lunch\r")
		fakecluster.WaitUntil(t, "a command is under way", func() bool { return w.PendingProposals() == 1 })
		w.MustApply(w.N1.Inc, fsm.RenameNick{Key: "robert", To: fake.Name("rob")})
		w.ResumeCommits()
		bob.WaitForText("You are rob now, and this was typed as robert.")
		bob.WaitForText("#lobby rob> ")
	})
}

func TestMessageOfTheDayIsShownAtLogin(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice := h.LogInToOps("alice")
	alice.Type("/motd\r")
	alice.WaitForText("There is no message of the day.")
	w.MustApply(w.N1.Inc, fsm.SetMotd{Text: "disks are changed at noon", By: h.Owner("alice")})
	alice.WaitForText("--  From alice: disks are changed at noon")
	bob := h.LogIn("bob")
	bob.WaitForText("From alice: disks are changed at noon")
	bob.Type("/ignore alice\r")
	bob.WaitForText("You ignore alice")
	w.MustApply(w.N1.Inc, fsm.SetMotd{Text: "they are changed at one", By: h.Owner("alice")})
	bob.WaitForText("--  From alice: they are changed at one") // The message of the day is shown even if its author is ignored.
	w.MustApply(w.N1.Inc, fsm.SetMotd{})
	carol := h.LogIn("carol")
	carol.WaitForText("#lobby carol> ")
	carol.AssertNotShown("From alice")
}

// After a refused /join or /query, the following lines are not posted in the old place. This holds both for programs
// and for users who type ahead.
func TestInputAfterRefusedPlaceSwitchIsNotPostedInOldPlace(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, carol := h.LogInToOps("alice"), h.LogIn("carol")
	carol.WaitForText("#lobby carol> ")
	alice.Type("/private\r")
	alice.WaitForText("alice made #ops private")
	bot := h.LogInWithKey("bob", "bob", false)
	bot.Type("/join #ops\nfor ops alone\n/query nosuch\nfor nosuch alone\n/me waves\n/msg carol psst\n/join #bots\nhello bots\n")
	carol.WaitForText("[bob]  psst")
	waitUntilInRoom(h, "#bots", "bob")
	bot.Err.Await(func(s string) bool { return strings.Contains(s, "Not sent: /me waves") })
	carol.Type("/join #bots\r")
	carol.WaitForText("bob  hello bots")
	carol.Type("/join #lobby\r/join #ops\rtyped ahead\r/names\r")
	carol.WaitForText("That room is private.")
	carol.WaitForText("#lobby, 3: alice, bob, carol")
	carol.WaitForText("Set aside (Up brings it back): typed ahead")
	bot.In.Close()
	if got := bot.WaitExit(); got != 1 {
		t.Errorf("exit status %d", got)
	}
	for _, text := range []string{"for ops alone", "for nosuch alone", "waves", "typed ahead"} {
		if strings.Contains(w.LobbyTexts(), text) {
			t.Errorf("%q was sent: %s", text, w.LobbyTexts())
		}
	}
}

func TestKickedScriptSendsNothingToAnotherRoom(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice := h.LogInToOps("alice")
	bot := h.LogInWithKey("bob", "bob", false)
	bot.Type("/join #ops\none\n")
	alice.WaitForText("bob  one")
	alice.Type("/kick bob\r")
	bot.WaitForText("You were kicked from #ops by alice")
	bot.Type("two\n")
	bot.In.Close()
	if got := bot.WaitExit(); got != 1 || strings.Contains(w.LobbyTexts(), "two") {
		t.Errorf("exit status %d; said was %s", got, w.LobbyTexts())
	}
}

// A user is not notified of moderation actions against them in a room that they have not joined.
func TestModerationNoticesAreNotShownToNonMembers(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	mallory, bob := h.LogInToOps("mallory"), h.LogIn("bob")
	bob.WaitForText("#lobby bob> ")
	for _, line := range []string{"/mute bob 5m buy pills", "/unmute bob", "/ban bob 5m buy pills", "/unban bob"} {
		mallory.Type(line + "\r")
		mallory.WaitForText("#ops mallory> " + line)
	}
	mallory.WaitForText("bob is no longer banned from #ops.")
	mallory.Type("/join #lobby\rhello bob\r")
	bob.WaitForText("mallory  hello bob")
	bob.AssertNotShown("#ops")
	bob.AssertNotShown("pills")
	bob.Type("/ignore mallory\r/join #ops\r")
	bob.WaitForText("#ops bob> ")
	w.MustApply(w.N1.Inc, fsm.AddOperator{Identity: h.Owner("mallory")})
	mallory.Type("/join #ops\r/mute bob 5m buy pills\r")
	bob.WaitForText("You are muted in #ops by mallory for 5 min") // Bob sees the mute but not the reason, because he ignores mallory.
	bob.AssertNotShown("pills")
}

func TestMutedUserIsNotifiedAtLogin(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	bob := h.LogInToOps("bob")
	bob.Type("/quit\r")
	bob.WaitExit()
	alice := h.LogInToOps("alice")
	w.MustApply(w.N1.Inc, fsm.Ban{What: ban.Mute, Subject: string(testkey.ID("bob")), For: id.Hour, Reason: "spam"})
	alice.Type("still here\r")
	h.LogIn("bob").WaitForText("You are muted in this cluster for 1 h more: spam.")
}

func TestAuthorSeesWhoDeletedTheirMessage(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, bob := h.LogInToOps("alice"), h.LogInToOps("bob")
	bob.Type("rude\r")
	alice.WaitForText("bob  rude")
	alice.Type("/delete bob\r")
	alice.WaitForText("Deleted: bob: rude")
	bob.WaitForText("--  alice deleted a message that bob sent at 10:30")
}

// waitForRestoredLine waits until the output contains the given preceding text and ends with the given line in the
// prompt.
func waitForRestoredLine(p *fronttest.User, line, after string) {
	p.T.Helper()
	if s, ok := p.Out.Await(func(s string) bool {
		_, since, seen := strings.Cut(s, after)
		return seen && strings.HasSuffix(since, "> "+line)
	}); !ok {
		p.T.Fatalf("%q is not in the prompt behind %q:\n%s", line, after, s)
	}
}

// A command appended to a restored line would be posted as text, which could leak a code or a direct message.
func TestCommandIsNotAppendedToRestoredDraft(t *testing.T) {
	w := fakecluster.New(t)
	w.AdvanceAndRenew(id.Second)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, bob := h.LogInToOps("alice"), h.LogInToOps("bob")
	alice.Type("/slow 1h\r")
	bob.WaitForText("alice put #ops in slow mode")
	bob.Type("first\rone\r")
	bob.WaitForText("The room is in slow mode.")
	bob.WaitForText("#ops bob> one")
	bob.Type("/msg alice psst\r")
	waitForRestoredLine(bob, "one", "[to alice]  psst")
	bob.Type("\x1b[200~/msg alice hush\x1b[201~\r")
	waitForRestoredLine(bob, "one", "[to alice]  hush")
	bob.Type("\x1b[D/") // Once the cursor has moved, input edits the restored line.
	bob.WaitForText("on/e")
	w.N1.View(func(st *fsm.State) {
		if said := st.History().Last("#ops", 9); len(said) != 1 || said[0].Text != "first" {
			t.Errorf("said in #ops: %+v", said)
		}
	})
}

// A draft that is hidden by a Ctrl-R history search is treated like any other draft.
func TestKickDuringHistorySearchHoldsDraft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := fakecluster.New(t)
		h := fronttest.StartServer(t, w.N1, nil)
		alice, bob := h.LogInToOps("alice"), h.LogInToOps("bob")
		bob.Type("for ops only\x12")
		bob.WaitForText("not found [for ops only]:")
		alice.Type("/kick bob out\r")
		bob.WaitForText("You were kicked")
		bob.Type("\x1b[27u\r") // Press Esc, then Enter.
		bob.WaitForText("you were moved to #lobby")
		bob.Type("\x03here\r")
		alice.Type("/join #lobby\r")
		alice.WaitForText("bob  here")
		bob.Type("unfinished\x12")
		bob.WaitForText("not found [unfinished]:")
		h.Stop()
		bob.WaitForText("Not sent: unfinished")
		if strings.Contains(w.LobbyTexts(), "for ops only") {
			t.Errorf("said: %s", w.LobbyTexts())
		}
	})
}

func TestUserBannedWhileOfflineSeesRemainingBanTimeAtLogin(t *testing.T) {
	h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
	alice := h.LogInToOps("alice")
	for _, name := range []string{"bob", "carol"} {
		u := h.LogInToOps(name)
		u.Type("/quit\r")
		u.WaitExit()
		alice.Type("/ban " + name + " 2h spam\r")
		alice.WaitForText(name + " is banned from #ops")
	}
	alice.Type("/unban carol\r")
	alice.WaitForText("carol is no longer banned")
	h.LogIn("bob").WaitForText("You were banned from #ops by alice for 2 h more: spam")
	h.LogIn("carol").WaitForText("You were banned from #ops by alice, and can join it again: spam")
}

func TestCommandIsNotAppendedToRestoredDraftAfterKeyThatDoesNotEdit(t *testing.T) {
	for name, key := range map[string]string{
		"Ctrl-L": "\x0c", "Ctrl-G": "\x07", "Esc": "\x1b[27u", "F5": "\x1b[15~", "terminal reply": "\x1b]11;rgb:0000/0000/0000\x1b\\",
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
				h.LogInToLobby("alice")
				bob := h.LogInToOps("bob")
				bob.Type("one\x1b1")
				synctest.Wait()
				bob.Type("/join #ops\r")
				synctest.Wait()
				bob.Type(key)
				synctest.Wait()
				bob.Type("/msg alice psst\r")
				waitForRestoredLine(bob, "one", "[to alice]  psst")
				bob.Type(key + "/msg alice hush\r") // A slow link delivers both in one packet.
				waitForRestoredLine(bob, "one", "[to alice]  hush")
			})
		})
	}
}

func TestCommandIsNotAppendedToRestoredDraftAfterHistoryOrFromInputMethod(t *testing.T) {
	for name, keys := range map[string][]string{
		"Up and Down": {"\x1b[A", "\x1b[B", "/"}, "cancelled search": {"\x12", "j", "\x07", "/"}, "full-width slash": {"／"},
		"slow link": {"\x1b[A", "\x1b[B/"}, "ideographic comma": {"、"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := fronttest.StartServer(t, fakecluster.New(t).N1, nil)
				h.LogInToLobby("alice")
				bob := h.LogInToOps("bob")
				for _, input := range append([]string{"one\x1b1", "/join #ops\r"}, keys...) {
					bob.Type(input)
					synctest.Wait()
				}
				bob.Type("msg alice psst\r")
				waitForRestoredLine(bob, "one", "[to alice]  psst")
			})
		})
	}
}
