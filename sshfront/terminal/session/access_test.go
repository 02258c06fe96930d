package session

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/test/support/fakecluster"
)

// withLaggingNode runs f with alice in #ops on a node that can fall behind. Bob is the room's operator.
func withLaggingNode(t *testing.T, f func(t *testing.T, r *testEnv, alice *testUser)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		r := newTestEnv(t)
		defer r.close()
		f(t, r, r.all[0])
	})
}

// outputContains waits until all goroutines are idle and reports whether the terminal's output contains text.
func (u *testUser) outputContains(text string) bool {
	synctest.Wait()
	return strings.Contains(u.out.String(), text)
}

// postedTexts returns the messages posted in a place, joined by "|".
func (e *testEnv) postedTexts(place string) string {
	synctest.Wait()
	var all []string
	for _, m := range e.cluster.Leader.History().Last(place, 100) {
		all = append(all, m.Text)
	}
	return strings.Join(all, "|")
}

func (e *testEnv) postAsBob(text string) {
	e.apply(fsm.Post{Session: bobSession, Token: e.token("bob"), Room: "#ops", Text: text})
}

func TestConversationSurvivesSnapshotRestore(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
		alice.typeInput("/query bob\r")
		synctest.Wait()
		r.cluster.FallBehind()
		r.postAsBob("anything")
		r.cluster.CatchUp(fakecluster.CatchUpFromSnapshot)
		synctest.Wait()
		alice.typeInput("for bob alone\r")
		if got := r.postedTexts(aliceBobConversation); got != "for bob alone" {
			t.Errorf("said in the conversation: %q", got)
		}
		if alice.outputContains("You have left") {
			t.Errorf("alice was told that she left:\n%s", alice.out.String())
		}
	})
}

// The node applies the ban in the same batch as the messages before and after it.
func TestRoomContentIsHiddenAfterBan(t *testing.T) {
	for _, how := range []fakecluster.CatchUpMode{fakecluster.CatchUpWithAllEvents, fakecluster.CatchUpWithHalfOfEvents, fakecluster.CatchUpFromSnapshot} {
		withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
			r.postAsBob("seen")
			if !alice.outputContains("seen") {
				t.Fatalf("alice is shown nothing:\n%s", alice.out.String())
			}
			r.cluster.FallBehind()
			r.postAsBob("before")
			r.apply(fsm.RoomBan{Session: bobSession, Token: r.token("bob"), Room: "#ops", What: ban.Out, Who: idOf("alice"), Reason: "spam"})
			r.postAsBob("after")
			r.apply(fsm.SetTopic{Session: bobSession, Token: r.token("bob"), Room: "#ops", Text: "the plan"})
			r.cluster.CatchUp(how)
			synctest.Wait()
			alice.typeInput("/history\r/search after\r/topic\r")
			for _, secret := range []string{"before", "  after", "the plan"} {
				if alice.outputContains(secret) {
					t.Errorf("%d: alice is shown %q:\n%s", how, secret, alice.out.String())
				}
			}
			if !alice.outputContains("#lobby alice> ") || !alice.outputContains("spam") {
				t.Errorf("%d: alice is not told why she is in the lobby:\n%s", how, alice.out.String())
			}
		})
	}
}

func TestSessionReceivesNoMessagesAfterItsKeyIsRemoved(t *testing.T) {
	for _, how := range []fakecluster.CatchUpMode{fakecluster.CatchUpWithAllEvents, fakecluster.CatchUpWithHalfOfEvents, fakecluster.CatchUpFromSnapshot} {
		withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
			phone := r.all[1]
			r.cluster.FallBehind()
			session := alice.session.base.user.Seat().Holds()
			r.cluster.Apply(replicaNode, fsm.RemoveKey{Session: session.Session, Token: session.Token, Key: phone.key})
			r.apply(fsm.Post{Session: bobSession, Token: r.token("bob"), To: "alice", Owner: idOf("alice"), Text: "the door code is 4711"})
			r.cluster.CatchUp(how)
			if phone.outputContains("4711") || !phone.outputContains("Your key was removed") || !phone.hasEnded() {
				t.Errorf("%d: the removed key was shown\n%s", how, phone.out.String())
			}
			if !alice.outputContains("4711") && how == fakecluster.CatchUpWithAllEvents {
				t.Errorf("alice was shown\n%s", alice.out.String())
			}
		})
	}
}

// The node's attempt to reattach the session is refused. No events are shown until the session has a nickname again.
func TestSessionWithoutNicknameReceivesNoMessages(t *testing.T) {
	for _, code := range []fsm.Code{fsm.KeyDenied, fsm.Taken} {
		withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
			seat := alice.session.base.user.Seat().(*fakecluster.Seat)
			seat.ForceDetach(&fsm.Answer{Code: code})
			synctest.Wait()
			r.postAsBob("the door code is 4711")
			if alice.outputContains("4711") {
				t.Errorf("%v: alice was shown\n%s", code, alice.out.String())
			}
		})
	}
}

func TestUserWhoIsBannedWhileJoiningDoesNotEnterRoom(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
		alice.typeInput("/part\r")
		synctest.Wait()
		r.cluster.FallBehind()
		alice.typeInput("/join #ops\r")
		synctest.Wait()
		alice.typeInput("for ops alone\r")
		synctest.Wait()
		r.apply(fsm.RoomBan{Session: bobSession, Token: r.token("bob"), Room: "#ops", What: ban.Out, Who: idOf("alice")})
		r.cluster.CatchUp(fakecluster.CatchUpWithAllEvents)
		synctest.Wait()
		r.postAsBob("4711")
		if alice.outputContains("4711") || alice.outputContains("#ops on n2. Here: alice, bob.\r\n") && alice.session.base.timeline.Place == "#ops" {
			t.Errorf("alice was shown\n%s", alice.out.String())
		}
		if got := r.postedTexts("#lobby"); got != "" {
			t.Errorf("said in the lobby: %q", got)
		}
		if draft := alice.session.base.screen.Editor.Draft(); draft != "for ops alone" {
			t.Errorf("the prompt has %q", draft)
		}
	})
}

func TestLineInterruptedByKickIsHeldWhole(t *testing.T) {
	for _, rest := range []string{"one", "/who", "、李四"} {
		for _, pause := range []time.Duration{0, settleTime} {
			withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
				alice.typeAndWait("for ops al", 0)
				r.apply(fsm.RoomKick{Session: bobSession, Token: r.token("bob"), Room: "#ops", Who: idOf("alice")})
				synctest.Sleep(pause)
				alice.typeAndWait(rest+"\r", settleTime)
				r.checkPosted(t, alice.client, "#lobby", "")
				alice.typeAndWait("\r", settleTime)
				r.checkPosted(t, alice.client, "#lobby", "for ops al"+rest)
			})
		}
	}
}

// A message is refused because its author is kicked while it is in flight.
func TestUnsentLinesAreHeldAfterKick(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
		r.cluster.FallBehind()
		r.apply(fsm.RoomKick{Session: bobSession, Token: r.token("bob"), Room: "#ops", Who: idOf("alice")})
		alice.typeInput("one\r")
		synctest.Wait()
		alice.typeInput("two\r")
		synctest.Wait()
		r.cluster.CatchUp(fakecluster.CatchUpWithAllEvents)
		if !alice.outputContains("you were moved to #lobby") || !alice.outputContains("#lobby alice> two") || !alice.outputContains("brings it back): one") {
			t.Errorf("alice was shown\n%s", alice.out.String())
		}
		if all := alice.session.base.screen.Editor.History(); !slices.Contains(all, "one") || !slices.Contains(all, "two") {
			t.Errorf("Up has %q", all)
		}
		if got := r.postedTexts("#lobby") + r.postedTexts("#ops"); got != "" {
			t.Errorf("said: %q", got)
		}
	})
}

func TestTypeaheadIsNotUsedAsNickname(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, _ *testUser) {
		r.cluster.FallBehind()
		r.connect(2)
		eve := r.all[2]
		eve.typeInput("hello\r")
		synctest.Wait()
		eve.typeInput("is anybody")
		synctest.Wait()
		r.cluster.CatchUp(fakecluster.CatchUpWithAllEvents)
		if !eve.outputContains("Another nickname [alice2]: ") {
			t.Fatalf("eve was shown\n%s", eve.out.String())
		}
		eve.typeInput(" here\r")
		synctest.Wait()
		eve.typeInput("\r")
		if !eve.outputContains("#lobby alice2> ") {
			t.Fatalf("eve was shown\n%s", eve.out.String())
		}
		for _, want := range []string{"hello", "is anybody here"} {
			if draft := eve.session.base.screen.Editor.Draft(); draft != want {
				t.Errorf("the prompt has %q, not %q", draft, want)
			}
			eve.typeInput("\r")
			synctest.Wait()
		}
		if got := r.postedTexts("#lobby"); got != "hello|is anybody here" {
			t.Errorf("said in the lobby: %q", got)
		}
	})
}

func TestKickedSessionIsShownReason(t *testing.T) {
	for _, how := range []fakecluster.CatchUpMode{fakecluster.CatchUpWithAllEvents, fakecluster.CatchUpWithHalfOfEvents, fakecluster.CatchUpFromSnapshot} {
		withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
			r.cluster.FallBehind()
			alice.typeInput("one\r")
			synctest.Wait()
			r.apply(fsm.Kick{Session: alice.session.base.user.Seat().Holds().Session})
			r.cluster.CatchUp(how)
			if !alice.outputContains("An operator has ended this session. alice stays yours, and you can connect again.") || !alice.hasEnded() {
				t.Errorf("%d: alice was shown\n%s", how, alice.out.String())
			}
		})
	}
}

// The nickname's ownership log has overflowed, so it no longer records why the session ended.
func TestSessionEndedForUnknownReasonCanReclaimNickname(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
		r.apply(fsm.SetSetting{Name: setting.LimitNameTrail, Value: 5})
		r.cluster.FallBehind()
		for _, u := range r.all[:2] {
			r.apply(fsm.Kick{Session: u.session.base.user.Seat().Holds().Session})
		}
		for n := range uint64(3) {
			other := id.Session{Incarnation: leaderNode, Number: 10 + n}
			r.apply(fsm.Attach{Session: other, Identity: idOf("alice"), Nick: nameOf("alice")})
			r.apply(fsm.Detach{Session: other})
		}
		r.cluster.CatchUp(fakecluster.CatchUpFromSnapshot)
		if !alice.outputContains("Your session has ended while n2 was behind the other nodes.") || !alice.outputContains("Another nickname [alice]: ") {
			t.Fatalf("alice was shown\n%s", alice.out.String())
		}
		alice.typeInput("\r")
		if !alice.outputContains("Welcome back, alice.") {
			t.Errorf("alice was shown\n%s", alice.out.String())
		}
	})
}

// Events from the time when the node's lease had expired are shown after the session is reattached.
func TestSessionSurvivesNodeLeaseExpiry(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
		l, next := r.cluster, replicaNode+1
		l.FallBehind()
		l.Advance(11 * id.Second)
		r.apply(fsm.SetMotd{}) // This command renews the lease of the leader's node.
		l.Apply(0, fsm.Tick{})
		r.postAsBob("meanwhile")
		l.CatchUp(fakecluster.CatchUpWithAllEvents)
		if alice.outputContains("meanwhile") {
			t.Errorf("alice has no session and was shown\n%s", alice.out.String())
		}
		l.Apply(0, fsm.Register{Node: "SHA256:n2", Incarnation: next, Replaces: replicaNode, Version: fsm.Newest})
		alice.session.base.user.Seat().(*fakecluster.Seat).ReattachInOneBatch(next)
		if !alice.outputContains("meanwhile") || alice.outputContains("is offline") {
			t.Errorf("alice was shown\n%s", alice.out.String())
		}
	})
}

// A kicked user's session reads its backlog of events in several batches. The first batch contains only messages, and
// not the kick.
func TestKickEndsAccessEvenIfSessionHasLongBacklog(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
		r.cluster.FallBehind()
		for range 300 {
			r.postAsBob("before")
		}
		r.apply(fsm.RoomKick{Session: bobSession, Token: r.token("bob"), Room: "#ops", Who: idOf("alice")})
		r.postAsBob("the door code is 4711")
		r.cluster.CatchUp(fakecluster.CatchUpWithAllEvents)
		if got := r.postedTexts("#ops"); !strings.HasSuffix(got, "4711") {
			t.Fatalf("said in #ops: %q", got)
		}
		if alice.outputContains("4711") || alice.session.base.timeline.Place != "#lobby" {
			t.Errorf("alice was shown\n%s", alice.out.String())
		}
	})
}

func TestKickedUserIsNotShownChangesToTheirMessages(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
		alice.typeInput("one\rtwo\r")
		synctest.Wait()
		said := r.cluster.Leader.History().Last("#ops", 2)
		deletes := func(of id.Event) {
			if a := r.cluster.Apply(leaderNode, fsm.Amend{Session: bobSession, Token: r.token("bob"), Place: "#ops", Of: of}); a.Code != fsm.OK {
				t.Fatalf("the deletion was refused with %d", a.Code)
			}
		}
		deletes(said[0].ID)
		synctest.Wait()
		r.cluster.FallBehind()
		r.apply(fsm.RoomKick{Session: bobSession, Token: r.token("bob"), Room: "#ops", Who: idOf("alice")})
		deletes(said[1].ID)
		r.cluster.CatchUp(fakecluster.CatchUpWithAllEvents)
		synctest.Wait()
		if screen := alice.out.String(); strings.Count(screen, "bob deleted a message that alice sent") != 1 {
			t.Errorf("want only the deletion before the kick in\n%s", screen)
		}
	})
}

func TestRenameToRegisteredNickIsNotShownAsJoin(t *testing.T) {
	withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
		r.apply(fsm.JoinTeam{Nick: nameOf("bob"), Owner: idOf("bob")})
		r.apply(fsm.JoinTeam{Nick: nameOf("rob"), Owner: idOf("bob")})
		if !alice.outputContains("bob is now rob") || alice.outputContains("rob joined") || alice.outputContains("rob came online") {
			t.Errorf("alice was shown\n%s", alice.out.String())
		}
	})
}
