package session

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/sshfront/internal/queue"
	"moniker/sshfront/line"
	"moniker/sshfront/resume"
)

// slowConn is a connection whose client answers after a round trip.
type slowConn struct {
	liveConn
	roundTrip time.Duration
	probe     chan struct{} // one is in flight at a time, as on an SSH connection
}

func (c slowConn) Answers(limit time.Duration) bool {
	c.probe <- struct{}{}
	defer func() { <-c.probe }()
	time.Sleep(min(c.roundTrip, limit))
	return c.roundTrip <= limit
}

const (
	altA        = "\x1ba"
	slowTrip    = 900 * time.Millisecond
	longTrip    = 2 * time.Second
	settled     = 10 * time.Second // all receipts have come, and the user has read the screen
	overAGlance = 700 * time.Millisecond
)

// typesAndWaits sends input, and lets time pass.
func (c *client) typesAndWaits(keys string, pause time.Duration) {
	c.types(keys)
	time.Sleep(pause)
	synctest.Wait()
}

func connectCarol(r *run, roundTrip time.Duration, was *resume.State) *client {
	conn := slowConn{roundTrip: roundTrip, probe: make(chan struct{}, 1)}
	return connectOver(conn, r.host, "carol", idOf("carol").First(), wideTerminal(), was)
}

// slowLinkTest runs f with carol in the lobby. She has an unread message in #ops.
func slowLinkTest(t *testing.T, roundTrip time.Duration, f func(r *run, carol *client)) {
	t.Helper()
	lagTest(t, func(_ *testing.T, r *run, _ *user) {
		carol := connectCarol(r, roundTrip, nil)
		defer carol.hangUp()
		carol.typesAndWaits("/join #ops\r/join #lobby\r", settled)
		r.bobSays("news")
		synctest.Wait()
		f(r, carol)
	})
}

// checkTexts checks what was said in a place.
func (r *run) checkTexts(t *testing.T, at *client, place, want string) {
	t.Helper()
	if got := r.texts(place); got != want {
		t.Errorf("%s has %q, want %q\n%s", place, got, want, at.out.String())
	}
}

func TestLineAfterAltAIsSentOnlyIfThePromptCameAtOnce(t *testing.T) {
	for roundTrip, want := range map[time.Duration]string{50 * time.Millisecond: "news|hello", longTrip: "news"} {
		slowLinkTest(t, roundTrip, func(r *run, carol *client) {
			carol.typesAndWaits(altA, 0)
			carol.typesAndWaits("hello\r", settled)
			r.checkTexts(t, carol, "#ops", want)
			carol.typesAndWaits("\r", settled)
			r.checkTexts(t, carol, "#ops", "news|hello")
		})
	}
}

func TestKeysAreShownWhileAReceiptIsLate(t *testing.T) {
	slowLinkTest(t, longTrip, func(_ *run, carol *client) {
		carol.typesAndWaits(altA, 0)
		carol.typesAndWaits("walrus", 100*time.Millisecond)
		if !strings.Contains(carol.out.String(), "walrus") {
			t.Errorf("carol was shown\n%s", carol.out.String())
		}
	})
}

func TestUnseenPlaceStaysInDoubtAfterOtherCommands(t *testing.T) {
	for _, keys := range []string{"/msg bob |password\r", "/msg bob |password\r|/who\r", "/part\r", "\x1b9|/part\r", "/part #lobby\r"} {
		slowLinkTest(t, 2*longTrip, func(r *run, carol *client) {
			for read := range strings.SplitSeq(altA+"|"+keys+"|/|me secret\r", "|") {
				carol.typesAndWaits(read, overAGlance)
			}
			time.Sleep(settled)
			r.checkTexts(t, carol, "#ops", "news")
			r.checkTexts(t, carol, "#lobby", "")
			if !r.cluster.Leader.Rooms().In("#ops", idOf("carol")) {
				t.Errorf("after %q carol has left a room that she has not seen", keys)
			}
		})
	}
}

func TestJoinEndsTheDoubtOnASlowLink(t *testing.T) {
	for _, keys := range []string{altA + "|secret\r/join #dev\r", altA + "secret\r/join #dev\r"} {
		slowLinkTest(t, longTrip, func(r *run, carol *client) {
			for read := range strings.SplitSeq(keys, "|") {
				carol.typesAndWaits(read, 80*time.Millisecond)
			}
			carol.typesAndWaits("for dev\r", settled)
			r.checkTexts(t, carol, "#ops", "news")
			r.checkTexts(t, carol, "#dev", "for dev")
		})
	}
}

func TestLinesComeBackUntilTheReasonCanBeRead(t *testing.T) {
	for _, roundTrip := range []time.Duration{0, slowTrip} {
		slowLinkTest(t, roundTrip, func(r *run, carol *client) {
			carol.typesAndWaits("/join #ops\r", settled)
			carol.typesAndWaits("the first ", 0)
			r.do(fsm.RoomKick{Session: bobs, Token: r.token("bob"), Room: "#ops", Who: idOf("carol")})
			time.Sleep(settled)
			carol.typesAndWaits("secret\r", roundTrip+50*time.Millisecond)
			carol.typesAndWaits("the second secret\r", settled)
			r.checkTexts(t, carol, "#lobby", "")
		})
	}
}

func TestDelayedRestOfAPrivatePasteStaysPrivate(t *testing.T) {
	slowLinkTest(t, longTrip, func(r *run, carol *client) {
		carol.typesAndWaits("/msg bob ", 0)
		carol.typesAndWaits("user\r", time.Second)
		carol.typesAndWaits("password\r", settled)
		r.checkTexts(t, carol, "#lobby", "")
	})
}

func TestLineOfASlowLoginComesBack(t *testing.T) {
	for _, roundTrip := range []time.Duration{slowTrip, longTrip} {
		slowLinkTest(t, 0, func(r *run, _ *client) {
			carol := connectCarol(r, roundTrip, nil)
			defer carol.hangUp()
			time.Sleep(roundTrip + 400*time.Millisecond)
			carol.typesAndWaits("on friday\r", settled)
			r.checkTexts(t, carol, "#lobby", "")
			r.checkTexts(t, carol, "#ops", "news")
		})
	}
}

func TestDoubtSurvivesAFailover(t *testing.T) {
	for _, keys := range []string{altA, "/join #a,#b\r", "/msg bob one\rtwo\r"} {
		slowLinkTest(t, longTrip, func(r *run, carol *client) {
			carol.typesAndWaits(keys, time.Second)
			next := connectCarol(r, longTrip, &resume.State{
				Who: &resume.Who{Name: "carol"}, Where: &resume.Where{Place: "#lobby", Room: "#lobby"}, Shown: &resume.Shown{},
				Typed: &resume.Typed{Ahead: carol.talk.base.queue.Ahead()}, Live: &line.Live{},
			})
			defer next.hangUp()
			time.Sleep(time.Second)
			next.typesAndWaits("secret\r", settled)
			next.typesAndWaits("\x03hello\r", settled)
			r.checkTexts(t, next, "#lobby", "hello")
		})
	}
}

func TestManyReturnedLinesLeaveThePromptUsable(t *testing.T) {
	slowLinkTest(t, 0, func(r *run, carol *client) {
		carol.typesAndWaits("/join #a,#b\r", 0)
		for i := range 60 {
			carol.typesAndWaits(fmt.Sprint("line ", i, "\r"), 20*time.Millisecond)
		}
		if n := len(carol.talk.base.queue.Returned()); n > queue.MaxLines || !strings.Contains(carol.out.String(), "Not sent: line 59") {
			t.Errorf("%d lines wait\n%s", n, carol.out.String())
		}
		carol.typesAndWaits("/join #a\r", 0)
		carol.typesAndWaits("hello\r", settled)
		r.checkTexts(t, carol, "#lobby", "")
		r.checkTexts(t, carol, "#a", "hello")
	})
}

func TestOverlongLinesOfAPasteDoNotPileUp(t *testing.T) {
	slowLinkTest(t, 0, func(r *run, carol *client) {
		for range 2 * queue.MaxLines {
			for range r.host.TextLimit()/readSize + 1 {
				carol.types(strings.Repeat("x", readSize))
			}
			carol.typesAndWaits("\rx", 0)
		}
		if n := len(carol.talk.base.queue.Returned()); n == 0 || n > queue.MaxLines {
			t.Errorf("%d lines wait", n)
		}
	})
}

func TestFullPromptDoesNotRefuseAJoin(t *testing.T) {
	slowLinkTest(t, 0, func(r *run, carol *client) {
		carol.typesAndWaits("/join #a,#b\r"+strings.Repeat("x\r", queue.MaxLines-1), settled)
		carol.typesAndWaits("/join #dev\r", settled)
		early := connectCarol(r, 50*time.Millisecond, nil)
		defer early.hangUp()
		early.typesAndWaits(strings.Repeat("x\r", queue.MaxLines), settled)
		early.typesAndWaits("/join #new\r", settled)
		if rooms := r.cluster.Leader.Rooms(); !rooms.In("#dev", idOf("carol")) || !rooms.In("#new", idOf("carol")) {
			t.Errorf("carol is in %v", rooms.Of(idOf("carol")))
		}
	})
}

func TestBlindTextIsNotAddedToAReturnedLine(t *testing.T) {
	for _, keys := range []string{altA + "one\r", "/msg bob zero\rone\r", "/join #a,#b\r/msg bob one\r"} {
		slowLinkTest(t, slowTrip, func(_ *run, carol *client) {
			carol.typesAndWaits(keys, overAGlance)
			carol.typesAndWaits("two\r", settled)
			if out := carol.out.String(); strings.Contains(out, "onetwo") || !strings.Contains(out, "two") {
				t.Errorf("after %q carol was shown\n%s", keys, out)
			}
		})
	}
}

func TestOnlyAMoveEndsTheDoubtAfterARefusedJoin(t *testing.T) {
	for command, inDev := range map[string]string{"/part #ops\r": "", "/join #dev\r": "one|two"} {
		slowLinkTest(t, longTrip, func(r *run, carol *client) {
			for _, keys := range []string{"/join #a,#b\r", command, "one\r", "two\r"} {
				carol.typesAndWaits(keys, 400*time.Millisecond)
			}
			r.checkTexts(t, carol, "#lobby", "")
			r.checkTexts(t, carol, "#dev", inDev)
		})
	}
}

func TestPrivatePasteEndsWithItsDraft(t *testing.T) {
	slowLinkTest(t, 0, func(r *run, carol *client) {
		carol.typesAndWaits("/join #ops\r", settled)
		carol.typesAndWaits("/msg bob one\rtwo\rthree", settled)
		r.do(fsm.RoomKick{Session: bobs, Token: r.token("bob"), Room: "#ops", Who: idOf("carol")})
		time.Sleep(settled)
		carol.typesAndWaits("/join #dev\rhello\r", settled)
		r.checkTexts(t, carol, "#dev", "hello")
	})
}

func TestPastedLineAfterAPauseGetsItsOwnNotice(t *testing.T) {
	slowLinkTest(t, longTrip, func(_ *run, carol *client) {
		carol.typesAndWaits("/msg bob one\rtwo\rthree\r", overAGlance)
		carol.typesAndWaits("four\r", settled)
		if out := carol.out.String(); strings.Count(out, "The lines after your private message") != 2 {
			t.Errorf("carol was shown\n%s", out)
		}
	})
}

func TestLinesThatComeBackAnywayWaitForNoReceipt(t *testing.T) {
	slowLinkTest(t, 90*time.Millisecond, func(_ *run, carol *client) {
		carol.typesAndWaits("/join #a,#b\r", 0)
		carol.typesAndWaits("walrus\r", 0)
		if !strings.Contains(carol.out.String(), "walrus") {
			t.Errorf("carol was shown\n%s", carol.out.String())
		}
	})
}

func TestLinesAfterARefusedJoinWaitInThePromptWithAReason(t *testing.T) {
	for _, keys := range []string{"/join #a,#b\rone\rtwo\r", "/join #a,#b\r|one\r|two\r"} {
		slowLinkTest(t, longTrip, func(r *run, carol *client) {
			for read := range strings.SplitSeq(keys, "|") {
				carol.typesAndWaits(read, overAGlance)
			}
			time.Sleep(settled)
			if out := carol.out.String(); !strings.Contains(out, "you are still in #lobby") {
				t.Errorf("after %q carol was shown\n%s", keys, out)
			}
			carol.typesAndWaits("\r", settled)
			carol.typesAndWaits("\r", settled)
			r.checkTexts(t, carol, "#lobby", "one|two")
		})
	}
}

func TestOtherPartDoesNotEndTheDoubt(t *testing.T) {
	slowLinkTest(t, longTrip, func(r *run, carol *client) {
		carol.typesAndWaits("/join #dev\r/join #lobby\r", settled)
		for _, k := range []string{"/join #a,#b\r", "/part #typo\r", "/part #dev\r", "secret\r"} {
			carol.typesAndWaits(k, 400*time.Millisecond)
		}
		r.checkTexts(t, carol, "#lobby", "")
	})
}

func TestPrivateLineIsNotSaidToGoHere(t *testing.T) {
	slowLinkTest(t, 0, func(_ *run, carol *client) {
		carol.typesAndWaits("/join #a,#b\r/msg bob one\r", settled)
		if strings.Contains(carol.out.String(), "Enter sends it here") {
			t.Error("a /msg is said to go to the room")
		}
		if !strings.Contains(carol.out.String(), "Not sent: /msg bob one") {
			t.Error("the /msg comes back without a notice")
		}
	})
}

func TestDoubtOutlastsASuspension(t *testing.T) {
	slowLinkTest(t, 2*longTrip, func(r *run, carol *client) {
		carol.typesAndWaits("/join #ops\r", settled)
		r.do(fsm.RoomKick{Session: bobs, Token: r.token("bob"), Room: "#ops", Who: idOf("carol")})
		time.Sleep(longTrip)
		carol.talk.StandStill()
		time.Sleep(longTrip)
		carol.talk.GoOn()
		carol.typesAndWaits("secret\r\rmore\r", settled)
		r.checkTexts(t, carol, "#lobby", "")
	})
}

func TestPauseBetweenCRAndLFAddsNoRow(t *testing.T) {
	slowLinkTest(t, 0, func(r *run, carol *client) {
		carol.typesAndWaits("\x1b[200~one\r\x00\ntwo\x1b[201~\r", settled)
		r.checkTexts(t, carol, "#lobby", "one\ntwo")
	})
}
