package session

import (
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/room"
)

func carolConversationWith(n string) string { return room.Conversation(idOf("carol"), idOf(n)) }

func sendFromBobToCarol(r *testEnv) {
	r.apply(fsm.Post{Session: bobSession, Token: r.token("bob"), To: "carol", Text: "well?"})
	time.Sleep(settleTime)
}

func TestSlashReplyIsHeldBackIfLatestDirectMessageIsUnseen(t *testing.T) {
	withAlice := carolConversationWith("alice")
	for roundTrip, want := range map[time.Duration]string{shortRTT: "lunch?|yes", slowRTT: "lunch?"} {
		withSlowLink(t, roundTrip, func(r *testEnv, carol *client) {
			sendFromBobToCarol(r)
			r.all[0].typeAndWait("/msg carol lunch?\r", 0)
			carol.typeAndWait("/re", settleTime)
			carol.typeAndWait("ply yes", 0)
			carol.typeAndWait("\r", settleTime)
			r.checkPosted(t, carol, withAlice, want)
			carol.typeAndWait("\r", settleTime)
			r.checkPosted(t, carol, withAlice, "lunch?|yes")
		})
	}
}

func TestLineIsHeldBackIfUserHasNotSeenRoomBecomePublic(t *testing.T) {
	withSlowLink(t, slowRTT, func(r *testEnv, carol *client) {
		r.apply(fsm.SetPrivate{Session: bobSession, Token: r.token("bob"), Room: "#ops", On: true})
		carol.typeAndWait("/join #ops\r", settleTime)
		r.apply(fsm.SetPrivate{Session: bobSession, Token: r.token("bob"), Room: "#ops"})
		synctest.Wait()
		carol.typeAndWait("between us\r", settleTime)
		r.checkPosted(t, carol, "#ops", "news")
		carol.typeAndWait("\r", settleTime)
		r.checkPosted(t, carol, "#ops", "news|between us")
	})
}

func TestConfirmationIsIgnoredUntilWarningReachesClient(t *testing.T) {
	withSlowLink(t, slowRTT, func(r *testEnv, carol *client) {
		carol.typeAndWait("/join #mine\rnotes\r", settleTime)
		carol.typeAndWait("/part\r", typingPause)
		carol.typeAndWait("/part\r", settleTime)
		r.checkPosted(t, carol, "#mine", "notes")
		carol.typeAndWait("/part\r", settleTime)
		r.checkPosted(t, carol, "#mine", "")
	})
}

func TestIncomingDirectMessageLeavesRestoredDraftInPrompt(t *testing.T) {
	withSlowLink(t, 300*time.Millisecond, func(r *testEnv, carol *client) {
		carol.typeAndWait("/msg bob one\rthe password is\r", settleTime)
		r.all[0].typeAndWait("/msg carol lunch?\r", 0)
		carol.typeAndWait("\x05 ", settleTime)
		carol.typeAndWait("hunter2", settleTime)
		carol.typeAndWait("\r", settleTime)
		r.checkPosted(t, carol, "#lobby", "")
		r.checkPosted(t, carol, carolConversationWith("bob"), "one|the password is hunter2")
	})
}

func TestNewDirectMessageDoesNotChangeRecipientOfReplyBeingTyped(t *testing.T) {
	withSlowLink(t, slowRTT, func(r *testEnv, carol *client) {
		sendFromBobToCarol(r)
		carol.typeAndWait("/re", time.Second)
		r.all[0].typeAndWait("/msg carol lunch?\r", 0)
		carol.typeAndWait("ply ", settleTime)
		carol.typeAndWait("secret", settleTime)
		carol.typeAndWait("\r", settleTime)
		carol.typeAndWait("\r", settleTime)
		r.checkPosted(t, carol, carolConversationWith("bob"), "well?|secret")
		r.checkPosted(t, carol, carolConversationWith("alice"), "lunch?")
	})
}

func TestHeldBackReplyKeepsRecipientAcrossRoomSwitch(t *testing.T) {
	withSlowLink(t, slowRTT, func(r *testEnv, carol *client) {
		r.all[0].typeAndWait("/msg carol lunch?\r", 0)
		carol.typeAndWait("/reply secret\r", settleTime)
		carol.typeAndWait("/join #ops\r", settleTime)
		sendFromBobToCarol(r)
		carol.typeAndWait("/join #lobby\r", settleTime)
		carol.typeAndWait("\r", settleTime)
		r.checkPosted(t, carol, carolConversationWith("bob"), "well?")
	})
}

func TestConfirmationIsAcceptedAfterOneRoundTrip(t *testing.T) {
	withSlowLink(t, slowRTT, func(r *testEnv, carol *client) {
		carol.typeAndWait("/join #mine\rnotes\r", settleTime)
		carol.typeAndWait("/part\r", slowRTT+typingPause)
		carol.typeAndWait("/part\r", settleTime)
		r.checkPosted(t, carol, "#mine", "")
	})
}

func TestReplyAfterResumeGoesToLastVisibleSender(t *testing.T) {
	for reaction, partner := range map[time.Duration]string{0: "bob", 400 * time.Millisecond: "alice"} {
		withSlowLink(t, 0, func(r *testEnv, carol *client) {
			sendFromBobToCarol(r)
			carol.session.StandStillSince(time.Now())
			synctest.Wait()
			r.all[0].typeAndWait("/msg carol well?\r", time.Second)
			carol.session.GoOn()
			synctest.Wait()
			time.Sleep(reaction)
			carol.typeAndWait("/reply yes\r", settleTime)
			r.checkPosted(t, carol, carolConversationWith(partner), "well?|yes")
		})
	}
}

func TestHeldBackReplyStaysUnsentWhenUserTypesAnotherReply(t *testing.T) {
	withSlowLink(t, verySlowRTT, func(r *testEnv, carol *client) {
		r.all[0].typeAndWait("/msg carol lunch?\r", 0)
		carol.typeAndWait("/reply secret\r", 300*time.Millisecond)
		r.apply(fsm.Post{Session: bobSession, Token: r.token("bob"), To: "carol", Text: "well?"})
		synctest.Wait()
		carol.typeAndWait("/reply two\r", 300*time.Millisecond)
		carol.typeAndWait("\r", settleTime)
		r.checkPosted(t, carol, carolConversationWith("alice"), "lunch?")
	})
}
