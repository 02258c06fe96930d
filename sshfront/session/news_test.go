package session

import (
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/room"
)

func carolWith(n string) string { return room.Conversation(idOf("carol"), idOf(n)) }

func bobWritesToCarol(r *run) {
	r.do(fsm.Post{Session: bobs, Token: r.token("bob"), To: "carol", Text: "well?"})
	time.Sleep(settled)
}

func TestReplyComesBackIfItsPartnerWasNotOnTheScreen(t *testing.T) {
	withAlice := carolWith("alice")
	for roundTrip, want := range map[time.Duration]string{50 * time.Millisecond: "lunch?|yes", slowTrip: "lunch?"} {
		slowLinkTest(t, roundTrip, func(r *run, carol *client) {
			bobWritesToCarol(r)
			r.all[0].typesAndWaits("/msg carol lunch?\r", 0)
			carol.typesAndWaits("/re", settled)
			carol.typesAndWaits("ply yes", 0)
			carol.typesAndWaits("\r", settled)
			r.checkTexts(t, carol, withAlice, want)
			carol.typesAndWaits("\r", settled)
			r.checkTexts(t, carol, withAlice, "lunch?|yes")
		})
	}
}

func TestLineComesBackIfTheOpeningOfItsRoomWasNotOnTheScreen(t *testing.T) {
	slowLinkTest(t, slowTrip, func(r *run, carol *client) {
		r.do(fsm.SetPrivate{Session: bobs, Token: r.token("bob"), Room: "#ops", On: true})
		carol.typesAndWaits("/join #ops\r", settled)
		r.do(fsm.SetPrivate{Session: bobs, Token: r.token("bob"), Room: "#ops"})
		synctest.Wait()
		carol.typesAndWaits("between us\r", settled)
		r.checkTexts(t, carol, "#ops", "news")
		carol.typesAndWaits("\r", settled)
		r.checkTexts(t, carol, "#ops", "news|between us")
	})
}

func TestQuestionIsNotAnsweredBeforeItArrives(t *testing.T) {
	slowLinkTest(t, slowTrip, func(r *run, carol *client) {
		carol.typesAndWaits("/join #mine\rnotes\r", settled)
		carol.typesAndWaits("/part\r", overAGlance)
		carol.typesAndWaits("/part\r", settled)
		r.checkTexts(t, carol, "#mine", "notes")
		carol.typesAndWaits("/part\r", settled)
		r.checkTexts(t, carol, "#mine", "")
	})
}

func TestNewsDoesNotWithdrawASeenLine(t *testing.T) {
	slowLinkTest(t, 300*time.Millisecond, func(r *run, carol *client) {
		carol.typesAndWaits("/msg bob one\rthe password is\r", settled)
		r.all[0].typesAndWaits("/msg carol lunch?\r", 0)
		carol.typesAndWaits(" ", settled)
		carol.typesAndWaits("hunter2", settled)
		carol.typesAndWaits("\r", settled)
		r.checkTexts(t, carol, "#lobby", "")
		r.checkTexts(t, carol, carolWith("bob"), "one|the password is hunter2")
	})
}

func TestReplyBegunBeforeTheNewsKeepsItsPartner(t *testing.T) {
	slowLinkTest(t, slowTrip, func(r *run, carol *client) {
		bobWritesToCarol(r)
		carol.typesAndWaits("/re", time.Second)
		r.all[0].typesAndWaits("/msg carol lunch?\r", 0)
		carol.typesAndWaits("ply ", settled)
		carol.typesAndWaits("secret", settled)
		carol.typesAndWaits("\r", settled)
		carol.typesAndWaits("\r", settled)
		r.checkTexts(t, carol, carolWith("bob"), "well?|secret")
		r.checkTexts(t, carol, carolWith("alice"), "lunch?")
	})
}

func TestReturnedReplyKeepsItsPartnerAsADraft(t *testing.T) {
	slowLinkTest(t, slowTrip, func(r *run, carol *client) {
		r.all[0].typesAndWaits("/msg carol lunch?\r", 0)
		carol.typesAndWaits("/reply secret\r", settled)
		carol.typesAndWaits("/join #ops\r", settled)
		bobWritesToCarol(r)
		carol.typesAndWaits("/join #lobby\r", settled)
		carol.typesAndWaits("\r", settled)
		r.checkTexts(t, carol, carolWith("bob"), "well?")
	})
}

func TestQuestionCostsOneRoundTrip(t *testing.T) {
	slowLinkTest(t, slowTrip, func(r *run, carol *client) {
		carol.typesAndWaits("/join #mine\rnotes\r", settled)
		carol.typesAndWaits("/part\r", slowTrip+overAGlance)
		carol.typesAndWaits("/part\r", settled)
		r.checkTexts(t, carol, "#mine", "")
	})
}

func TestReplyAfterAnAbsenceGoesToTheWriterThatCanBeSeen(t *testing.T) {
	for reaction, partner := range map[time.Duration]string{0: "bob", 400 * time.Millisecond: "alice"} {
		slowLinkTest(t, 0, func(r *run, carol *client) {
			bobWritesToCarol(r)
			carol.talk.StandStill()
			synctest.Wait()
			r.all[0].typesAndWaits("/msg carol well?\r", time.Second)
			carol.talk.GoOn()
			synctest.Wait()
			time.Sleep(reaction)
			carol.typesAndWaits("/reply yes\r", settled)
			r.checkTexts(t, carol, carolWith(partner), "well?|yes")
		})
	}
}

func TestSecondBlindReplyDoesNotReleaseTheFirst(t *testing.T) {
	slowLinkTest(t, longTrip, func(r *run, carol *client) {
		r.all[0].typesAndWaits("/msg carol lunch?\r", 0)
		carol.typesAndWaits("/reply secret\r", 300*time.Millisecond)
		r.do(fsm.Post{Session: bobs, Token: r.token("bob"), To: "carol", Text: "well?"})
		synctest.Wait()
		carol.typesAndWaits("/reply two\r", 300*time.Millisecond)
		carol.typesAndWaits("\r", settled)
		r.checkTexts(t, carol, carolWith("alice"), "lunch?")
	})
}
