package session

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/sshfront/terminal/line"
	"moniker/sshfront/terminal/queue"
	"moniker/sshfront/terminal/resume"
)

// slowConn is a connection whose client answers after a round trip.
type slowConn struct {
	responsiveConn
	roundTrip time.Duration
	probe     chan struct{} // allows only one ping in flight, as on an SSH connection
}

func (c slowConn) Answers(limit time.Duration) bool {
	c.probe <- struct{}{}
	defer func() { <-c.probe }()
	time.Sleep(min(c.roundTrip, limit))
	return c.roundTrip <= limit
}

const (
	probeAnswer = "\x1b[1;3R"
	altA        = "\x1ba"
	shortRTT    = 20 * time.Millisecond // a key can overtake a receipt by this much
	slowRTT     = 900 * time.Millisecond
	verySlowRTT = 2 * time.Second
	settleTime  = 10 * time.Second       // long enough for all receipts to arrive and for the user to read the screen
	typingPause = 700 * time.Millisecond // shorter than slowRTT, and longer than the pause of a script
)

// typeAndWait sends input, and lets time pass.
func (c *client) typeAndWait(keys string, pause time.Duration) {
	c.typeInput(keys)
	synctest.Sleep(pause)
}

func connectCarol(r *testEnv, roundTrip time.Duration, was *resume.State) *client {
	conn := slowConn{roundTrip: roundTrip, probe: make(chan struct{}, 1)}
	carol := startSessionOnConn(conn, r.host, "carol", idOf("carol").First(), wideTerminal(), was)
	carol.typeInput(probeAnswer)
	return carol
}

// withSlowLink runs f with carol in the lobby, on a link with the given round-trip time. She has an unread message in
// #ops.
func withSlowLink(t *testing.T, roundTrip time.Duration, f func(r *testEnv, carol *client)) {
	t.Helper()
	withLaggingNode(t, func(_ *testing.T, r *testEnv, _ *testUser) {
		carol := connectCarol(r, roundTrip, nil)
		defer carol.hangUp()
		carol.typeAndWait("/join #ops\r/join #lobby\r", settleTime)
		r.postAsBob("news")
		synctest.Wait()
		f(r, carol)
	})
}

// checkPosted checks that the messages posted in a place, joined by "|", equal want.
func (e *testEnv) checkPosted(t *testing.T, at *client, place, want string) {
	t.Helper()
	if got := e.postedTexts(place); got != want {
		t.Errorf("%s has %q, want %q\n%s", place, got, want, at.out.String())
	}
}

func TestMessageRightAfterRoomSwitchShortcutIsSentOnlyIfLatencyIsLow(t *testing.T) {
	for roundTrip, want := range map[time.Duration]string{shortRTT: "news|hello", verySlowRTT: "news"} {
		withSlowLink(t, roundTrip, func(r *testEnv, carol *client) {
			carol.typeAndWait(altA, 0)
			carol.typeAndWait("hello\r", settleTime)
			r.checkPosted(t, carol, "#ops", want)
			carol.typeAndWait("\r", settleTime)
			r.checkPosted(t, carol, "#ops", "news|hello")
		})
	}
}

func TestInputIsEchoedWhileAcknowledgementIsLate(t *testing.T) {
	withSlowLink(t, verySlowRTT, func(_ *testEnv, carol *client) {
		carol.typeAndWait(altA, 0)
		carol.typeAndWait("walrus", 100*time.Millisecond)
		if !strings.Contains(carol.out.String(), "walrus") {
			t.Errorf("carol was shown\n%s", carol.out.String())
		}
	})
}

func TestTypeAheadStaysHeldBackAfterUnrelatedCommands(t *testing.T) {
	for _, keys := range []string{"/msg bob |password\r", "/msg bob |password\r|/who\r", "/part\r", "\x1b9|/part\r", "/part #lobby\r"} {
		withSlowLink(t, 2*verySlowRTT, func(r *testEnv, carol *client) {
			for read := range strings.SplitSeq(altA+"|"+keys+"|/|me secret\r", "|") {
				carol.typeAndWait(read, typingPause)
			}
			time.Sleep(settleTime)
			r.checkPosted(t, carol, "#ops", "news")
			r.checkPosted(t, carol, "#lobby", "")
			if !r.cluster.Leader.Rooms().In("#ops", idOf("carol")) {
				t.Errorf("after %q carol has left a room that she has not seen", keys)
			}
		})
	}
}

func TestTypeAheadAfterExplicitJoinIsSentOnSlowLink(t *testing.T) {
	for _, keys := range []string{altA + "|secret\r/join #dev\r", altA + "secret\r/join #dev\r"} {
		withSlowLink(t, verySlowRTT, func(r *testEnv, carol *client) {
			for read := range strings.SplitSeq(keys, "|") {
				carol.typeAndWait(read, 80*time.Millisecond)
			}
			carol.typeAndWait("for dev\r", settleTime)
			r.checkPosted(t, carol, "#ops", "news")
			r.checkPosted(t, carol, "#dev", "for dev")
		})
	}
}

func TestInputIsHeldBackUntilUserHasTimeToSeeKick(t *testing.T) {
	for _, roundTrip := range []time.Duration{0, slowRTT} {
		withSlowLink(t, roundTrip, func(r *testEnv, carol *client) {
			carol.typeAndWait("/join #ops\r", settleTime)
			carol.typeAndWait("the first ", 0)
			r.apply(fsm.RoomKick{Session: bobSession, Token: r.token("bob"), Room: "#ops", Who: idOf("carol")})
			time.Sleep(settleTime)
			carol.typeAndWait("secret\r", roundTrip+50*time.Millisecond)
			carol.typeAndWait("the second secret\r", settleTime)
			r.checkPosted(t, carol, "#lobby", "")
		})
	}
}

func TestPastedDirectMessageStaysPrivateIfItsLaterLinesAreDelayed(t *testing.T) {
	withSlowLink(t, verySlowRTT, func(r *testEnv, carol *client) {
		carol.typeAndWait("/msg bob ", 0)
		carol.typeAndWait("user\r", time.Second)
		carol.typeAndWait("password\r", settleTime)
		r.checkPosted(t, carol, "#lobby", "")
	})
}

// On a busy machine, a script's answer to the first prompt can arrive well before the receipt.
func TestAnswerToFirstPromptMayOvertakeItsReceipt(t *testing.T) {
	withSlowLink(t, 0, func(r *testEnv, _ *client) {
		script := connectCarol(r, 200*time.Millisecond, nil)
		defer script.hangUp()
		for !strings.Contains(script.out.String(), "carol> ") {
			time.Sleep(time.Millisecond)
		}
		script.typeAndWait("done\r", settleTime)
		r.checkPosted(t, script, "#ops", "news|done")
	})
}

func TestAnswerToFirstPromptReturnsIfItsReceiptIsTooLate(t *testing.T) {
	withSlowLink(t, 0, func(r *testEnv, _ *client) {
		carol := connectCarol(r, 700*time.Millisecond, nil)
		defer carol.hangUp()
		for !strings.Contains(carol.out.String(), "carol> ") {
			time.Sleep(time.Millisecond)
		}
		carol.typeAndWait("back\r", settleTime)
		r.checkPosted(t, carol, "#ops", "news")
		if !strings.Contains(carol.out.String(), "Not sent, because you typed it before you saw that you are in #ops.") {
			t.Errorf("carol was shown\n%s", carol.out.String())
		}
		carol.typeAndWait("\r", settleTime)
		r.checkPosted(t, carol, "#ops", "news|back")
	})
}

func TestLineTypedDuringSlowLoginIsHeldBack(t *testing.T) {
	for _, roundTrip := range []time.Duration{slowRTT, verySlowRTT} {
		withSlowLink(t, 0, func(r *testEnv, _ *client) {
			carol := connectCarol(r, roundTrip, nil)
			defer carol.hangUp()
			time.Sleep(roundTrip + 400*time.Millisecond)
			carol.typeAndWait("on friday\r", settleTime)
			r.checkPosted(t, carol, "#lobby", "")
			r.checkPosted(t, carol, "#ops", "news")
		})
	}
}

func TestTypeAheadProtectionSurvivesFailover(t *testing.T) {
	for _, keys := range []string{altA, "/join #a,#b\r", "/msg bob one\rtwo\r"} {
		withSlowLink(t, verySlowRTT, func(r *testEnv, carol *client) {
			carol.typeAndWait(keys, time.Second)
			saved := resume.State{Typed: &resume.Typed{}}
			carol.session.base.queue.Save(&saved, nil)
			next := connectCarol(r, verySlowRTT, &resume.State{
				Who: &resume.Who{Nick: "carol"}, Where: &resume.Where{Place: "#lobby", Room: "#lobby"}, Shown: &resume.Shown{},
				Typed: &resume.Typed{Ahead: saved.Typed.Ahead}, Live: &line.Live{},
			})
			defer next.hangUp()
			time.Sleep(time.Second)
			next.typeAndWait("secret\r", settleTime)
			next.typeAndWait("\x03hello\r", settleTime)
			r.checkPosted(t, next, "#lobby", "hello")
		})
	}
}

func TestPromptStaysUsableWithManyHeldBackLines(t *testing.T) {
	withSlowLink(t, 0, func(r *testEnv, carol *client) {
		carol.typeAndWait("/join #a,#b\r", 0)
		for i := range 60 {
			carol.typeAndWait(fmt.Sprint("line ", i, "\r"), 20*time.Millisecond)
		}
		if n := len(carol.session.base.queue.Returned()); n > 0 || !strings.Contains(carol.out.String(), "(Up brings it back): line 58") {
			t.Errorf("%d lines wait\n%s", n, carol.out.String())
		}
		carol.typeAndWait("/join #a\r", 0)
		carol.typeAndWait("hello\r", settleTime)
		r.checkPosted(t, carol, "#lobby", "")
		r.checkPosted(t, carol, "#a", "hello")
	})
}

func TestOverlongPastedLinesRespectQueueLimit(t *testing.T) {
	withSlowLink(t, 0, func(r *testEnv, carol *client) {
		for range 2 * queue.MaxLines {
			for range r.host.TextLimit()/readSize + 1 {
				carol.typeInput(strings.Repeat("x", readSize))
			}
			carol.typeAndWait("\rx", 0)
		}
		if n := len(carol.session.base.queue.Returned()); n == 0 || n > queue.MaxLines {
			t.Errorf("%d lines wait", n)
		}
	})
}

func TestJoinWorksWhenHeldBackLinesFillQueue(t *testing.T) {
	withSlowLink(t, 0, func(r *testEnv, carol *client) {
		carol.typeAndWait("/join #a,#b\r"+strings.Repeat("x\r", queue.MaxLines-1), settleTime)
		carol.typeAndWait("/join #dev\r", settleTime)
		early := connectCarol(r, 50*time.Millisecond, nil)
		defer early.hangUp()
		early.typeAndWait(strings.Repeat("x\r", queue.MaxLines), settleTime)
		early.typeAndWait("/join #new\r", settleTime)
		if rooms := r.cluster.Leader.Rooms(); !rooms.In("#dev", idOf("carol")) || !rooms.In("#new", idOf("carol")) {
			t.Errorf("carol is in %v", rooms.OfUser(idOf("carol")))
		}
	})
}

func TestTypeAheadOnSlowLinkIsNotAppendedToRestoredDraft(t *testing.T) {
	for _, keys := range []string{altA + "one\r", "/msg bob zero\rone\r", "/join #a,#b\r/msg bob one\r"} {
		withSlowLink(t, slowRTT, func(_ *testEnv, carol *client) {
			carol.typeAndWait(keys, typingPause)
			carol.typeAndWait("two\r", settleTime)
			if out := carol.out.String(); strings.Contains(out, "onetwo") || !strings.Contains(out, "two") {
				t.Errorf("after %q carol was shown\n%s", keys, out)
			}
		})
	}
}

func TestRefusedJoinHoldsBackTypeAheadUntilNextPlaceSwitch(t *testing.T) {
	for command, inDev := range map[string]string{"/part #ops\r": "", "/join #dev\r": "one|two"} {
		withSlowLink(t, verySlowRTT, func(r *testEnv, carol *client) {
			for _, keys := range []string{"/join #a,#b\r", command, "one\r", "two\r"} {
				carol.typeAndWait(keys, 400*time.Millisecond)
			}
			r.checkPosted(t, carol, "#lobby", "")
			r.checkPosted(t, carol, "#dev", inDev)
		})
	}
}

func TestPasteProtectionEndsWhenDraftIsCleared(t *testing.T) {
	withSlowLink(t, 0, func(r *testEnv, carol *client) {
		carol.typeAndWait("/join #ops\r", settleTime)
		carol.typeAndWait("/msg bob one\rtwo\rthree", settleTime)
		r.apply(fsm.RoomKick{Session: bobSession, Token: r.token("bob"), Room: "#ops", Who: idOf("carol")})
		time.Sleep(settleTime)
		carol.typeAndWait("\x03/join #dev\rhello\r", settleTime)
		r.checkPosted(t, carol, "#dev", "hello")
	})
}

func TestPasteWarningIsRepeatedIfPasteContinuesAfterPause(t *testing.T) {
	withSlowLink(t, verySlowRTT, func(_ *testEnv, carol *client) {
		carol.typeAndWait("/msg bob one\rtwo\rthree\r", typingPause)
		carol.typeAndWait("four\r", settleTime)
		if out := carol.out.String(); strings.Count(out, "The lines after your direct message") != 2 {
			t.Errorf("carol was shown\n%s", out)
		}
	})
}

func TestHeldBackLineIsShownBeforeClientAcknowledgesOutput(t *testing.T) {
	withSlowLink(t, 90*time.Millisecond, func(_ *testEnv, carol *client) {
		carol.typeAndWait("/join #a,#b\r", 0)
		carol.typeAndWait("walrus\r", 50*time.Millisecond)
		if !strings.Contains(carol.out.String(), "walrus") {
			t.Errorf("carol was shown\n%s", carol.out.String())
		}
	})
}

func TestLastLineAfterRefusedJoinReturnsToPromptWithReason(t *testing.T) {
	for _, keys := range []string{"/join #a,#b\rone\rtwo\r", "/join #a,#b\r|one\r|two\r"} {
		withSlowLink(t, verySlowRTT, func(r *testEnv, carol *client) {
			for read := range strings.SplitSeq(keys, "|") {
				carol.typeAndWait(read, typingPause)
			}
			time.Sleep(settleTime)
			if out := carol.out.String(); !strings.Contains(out, "you are still in #lobby") {
				t.Errorf("after %q carol was shown\n%s", keys, out)
			}
			carol.typeAndWait("\r", settleTime)
			carol.typeAndWait("\r", settleTime)
			r.checkPosted(t, carol, "#lobby", "two")
		})
	}
}

func TestPartingOtherRoomDoesNotEndTypeAheadProtection(t *testing.T) {
	withSlowLink(t, verySlowRTT, func(r *testEnv, carol *client) {
		carol.typeAndWait("/join #dev\r/join #lobby\r", settleTime)
		for _, k := range []string{"/join #a,#b\r", "/part #typo\r", "/part #dev\r", "secret\r"} {
			carol.typeAndWait(k, 400*time.Millisecond)
		}
		r.checkPosted(t, carol, "#lobby", "")
	})
}

func TestDoubtHoldsNoDirectMessage(t *testing.T) {
	withSlowLink(t, 0, func(r *testEnv, carol *client) {
		carol.typeAndWait("/join #a,#b\r/msg bob one\r", settleTime)
		carol.typeAndWait("/msg bob two\r", settleTime)
		r.checkPosted(t, carol, carolConversationWith("bob"), "one|two")
	})
}

func TestTypeAheadProtectionSurvivesSuspension(t *testing.T) {
	withSlowLink(t, 2*verySlowRTT, func(r *testEnv, carol *client) {
		carol.typeAndWait("/join #ops\r", settleTime)
		r.apply(fsm.RoomKick{Session: bobSession, Token: r.token("bob"), Room: "#ops", Who: idOf("carol")})
		time.Sleep(verySlowRTT)
		carol.session.StandStillSince(time.Now())
		time.Sleep(verySlowRTT)
		carol.session.GoOn()
		carol.typeAndWait("secret\r\rmore\r", settleTime)
		r.checkPosted(t, carol, "#lobby", "")
	})
}

func TestPauseBetweenCRAndLFAddsNoBlankLine(t *testing.T) {
	withSlowLink(t, 0, func(r *testEnv, carol *client) {
		carol.typeAndWait("\x1b[200~one\r\x00\ntwo\x1b[201~\r", settleTime)
		r.checkPosted(t, carol, "#lobby", "one\ntwo")
	})
}

func TestReceiptForOlderOutputDoesNotCoverLaterChange(t *testing.T) {
	withSlowLink(t, slowRTT, func(r *testEnv, carol *client) {
		carol.typeAndWait(altA, typingPause)
		carol.typeAndWait(altA, typingPause)
		carol.typeAndWait("for ops\r", settleTime)
		r.checkPosted(t, carol, "#lobby", "")
	})
}

func TestEnterBeforeHeldLineIsShownConfirmsNothing(t *testing.T) {
	withSlowLink(t, slowRTT, func(r *testEnv, carol *client) {
		carol.typeAndWait("/join #a,#b\r", settleTime)
		carol.typeAndWait("secret\r", typingPause)
		carol.typeAndWait("\r", settleTime)
		r.checkPosted(t, carol, "#lobby", "")
		carol.typeAndWait("\r", settleTime)
		r.checkPosted(t, carol, "#lobby", "secret")
	})
}

func TestKeysOfStalledLinkDoNotWaitForReceipt(t *testing.T) {
	withSlowLink(t, verySlowRTT, func(r *testEnv, carol *client) {
		carol.typeAndWait(altA, verySlowRTT-time.Millisecond)
		carol.typeAndWait("secret\r", settleTime)
		r.checkPosted(t, carol, "#ops", "news")
	})
}

func TestLineTypedBeforeUnexpectedQuestionIsNoNickname(t *testing.T) {
	withSlowLink(t, slowRTT, func(r *testEnv, carol *client) {
		carol.session.StandStillSince(time.Now())
		synctest.Wait()
		r.apply(fsm.FreeNick{Key: "carol"})
		r.apply(fsm.Claim{Session: bobSession, Nick: nameOf("carol")})
		carol.session.GoOn()
		time.Sleep(typingPause)
		carol.typeAndWait("secret\r", settleTime)
		carol.typeAndWait("caroline\r", settleTime)
		if name := carol.session.Nick(); name != "caroline" {
			t.Errorf("the nickname is %q", name)
		}
	})
}
