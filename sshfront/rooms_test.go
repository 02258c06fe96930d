package sshfront

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/internal/queue"
	"moniker/sshfront/line"
	"moniker/sshfront/resume"
)

const altA = "\x1ba"

// typist is a terminal of plain ssh or of moniker chat.
type typist interface {
	types(string)
	sees(string) string
}

// office is a cluster in virtual time, in which alice and bob have joined #dev and then #ops.
type office struct {
	*world
	t      *testing.T
	h1, h2 *testServer
	bob    *testUser
}

func inOffice(t *testing.T, f func(o office)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		o := office{world: w, t: t, h1: startServer(t, w.n1, nil), h2: startServer(t, w.n2, nil)}
		o.bob = o.h2.inLobby("bob")
		alice := o.h1.inLobby("alice")
		o.press(o.bob, "/join #dev\r/join #ops\r")
		o.press(alice, "/join #dev\r/join #ops\r/join #lobby\r/quit\r")
		f(o)
	})
}

// press types each of keys, and leaves the user time to look at the screen.
func (o office) press(at typist, keys ...string) {
	for _, k := range keys {
		at.types(k)
		time.Sleep(time.Second)
		synctest.Wait()
	}
}

// shows checks the last row of a screen.
func (o office) shows(out *tape, prompt string) {
	o.t.Helper()
	synctest.Wait()
	p := testUser{t: o.t}
	_, _ = p.out.Write([]byte(out.String()))
	if s := p.screenOf(80, tall); !strings.HasSuffix(strings.TrimSpace(s), "\n"+prompt) {
		o.t.Fatalf("the prompt is not %q:\n%s", prompt, s)
	}
}

func (o office) has(place string, texts ...string) {
	o.t.Helper()
	var got []string
	o.n1.View(func(st *fsm.State) {
		for _, m := range st.History().Last(place, 100) {
			if m.From == idOf("alice") {
				got = append(got, m.Text)
			}
		}
	})
	if !slices.Equal(got, texts) {
		o.t.Errorf("alice has said %q in %s, want %q", got, place, texts)
	}
}

func TestAltAGoesRoundTheUnreadPlacesAndBackToTheDraft(t *testing.T) {
	inOffice(t, func(o office) {
		alice := o.h1.inLobby("alice")
		o.press(o.bob, "alice: look\r/join #dev\rchatter\r")
		alice.sees("   Alt-A: next unread")
		o.press(alice, "half a li", altA)
		alice.sees("Your draft waits in #lobby.")
		o.shows(&alice.out, "#ops alice>")
		o.press(alice, "seen\r", "/next\r")
		o.shows(&alice.out, "#dev alice>")
		o.press(alice, altA)
		alice.sees("Nothing else is unread")
		o.shows(&alice.out, "#lobby alice> half a li")
		o.press(alice, altA)
		alice.sees("Nothing is unread.")
		o.press(alice, "ne\r")
		o.has("#lobby", "half a line")
		o.has("#ops", "seen")
	})
}

func TestRoomsHaveKeysUnreadCountsAndDrafts(t *testing.T) {
	inOffice(t, func(o office) {
		alice := o.h1.inLobby("alice")
		o.press(alice, "/query bob\r", "for bob", "\x1b2", "for dev", "\x1b9", "\x1b2", "\x1b1")
		alice.sees("You have no room with the number 9.")
		o.press(o.bob, "one\ralice: two\r/join #dev\rthree\r")
		o.press(alice, "/rooms\r")
		want := `
ROOM    YOU   PEOPLE  CONNECTED  UNREAD  PRESS
#dev    in         2          2  1       Alt-2
#lobby  here       2          2          Alt-1
#ops    in         2          2  2>      Alt-3
You have a draft in @bob and #dev.
`
		if s := alice.screenOf(80, tall); !strings.Contains(s, want) {
			t.Errorf("alice sees\n%s", s)
		}
		script := o.h1.session(o.h1.dial("alice", "alice"))
		o.h1.must(script.session.Start("rooms --json"))
		script.sees(`{"room":"#ops","members":2,"connected":2,"joined":true,"unread":2,"mentions":1}`)
		o.press(alice, "/query bob\r")
		o.shows(&alice.out, "@bob alice> for bob")
		o.press(alice, "\x1b1", "/quit\r")
		alice.sees("Not sent in #dev: for dev")
		alice.sees("Not sent in @bob: for bob")
		if exit := alice.ends(); exit != 0 {
			t.Errorf("the exit status is %d", exit)
		}
	})
}

func TestKeyThatMovesKeepsItsTurn(t *testing.T) {
	for _, dies := range []bool{false, true} {
		inOffice(t, func(o office) {
			alice := carry(o.t, "alice", o.h1, o.h2)
			alice.sees("#lobby alice> ")
			o.hold()
			o.press(alice, "one\rtwo\rleft\x1b2three\rright\x1b3")
			if dies {
				alice.kill("n1")
			}
			o.press(alice, "four\r")
			o.release()
			o.press(alice, "", "\x1b2")
			o.shows(&alice.out, "#dev alice> right")
			o.press(alice, "\x1b1")
			o.shows(&alice.out, "#lobby alice> left")
			o.has("#lobby", "one", "two")
			o.has("#dev", "three")
			o.has("#ops", "four")
		})
	}
}

func TestKeysThatAreReplayedSayNothingInAnUnseenPlace(t *testing.T) {
	inOffice(t, func(o office) {
		alice := carry(o.t, "alice", o.h1, o.h2)
		alice.sees("#lobby alice> ")
		o.press(alice, "\x1b2", "for dev", "\x1b1")
		alice.kill("n2")
		alice.kill("n1")
		o.press(o.bob, "news\r")
		o.press(alice, "", "\x1b", "a word\r", "half", altA, "blind\r/part\r")
		alice.sees("unsent  Alt-A")
		alice.revive("n2")
		alice.sees("Not sent, because you typed it before you saw that you are in #ops.")
		o.shows(&alice.out, "#ops alice> blind")
		o.press(alice, "", altA)
		o.shows(&alice.out, "#lobby alice> half")
		o.press(alice, "\x1b2")
		o.shows(&alice.out, "#dev alice> for dev")
		o.has("#lobby", "a word")
		o.has("#ops")
		if o.keptDraft("alice") {
			t.Error("the cluster keeps drafts that the terminal has")
		}
	})
}

// A node of 0.2.0 reads only the text of a line that waits.
func TestOlderNodeGivesBackTheLinesBehindAKey(t *testing.T) {
	inOffice(t, func(o office) {
		typed := &resume.Typed{Lines: []resume.Line{{Text: resume.KeyText}, {ID: "x", Text: "elsewhere"}}}
		alice := o.resumed(resume.State{Typed: typed})
		alice.sees("#lobby alice> elsewhere")
		o.has("#lobby")
	})
}

func TestNodeThatIsBehindTheTerminalPicksNoOtherMessage(t *testing.T) {
	inOffice(t, func(o office) {
		o.press(o.bob, "/join #lobby\rolder\r")
		o.hold()
		alice := o.resumed(resume.State{Typed: &resume.Typed{}, Shown: &resume.Shown{Past: id.Event{Index: 1000}}})
		o.press(alice, altUp+"yes\r")
		o.release()
		alice.sees("is not here any more")
		o.has("#lobby")
	})
}

func TestTerminalThatComesBackLeavesTheDraftOfAnother(t *testing.T) {
	inOffice(t, func(o office) {
		alice, other := carry(o.t, "alice", o.h1, o.h2), o.h2.inLobby("alice")
		o.press(alice, "", "ok, see you\r")
		o.press(other, "\x1b3", "ok")
		other.session.Close()
		o.press(alice, "")
		alice.kill("n1")
		o.press(alice, "", "")
		if alice.sees("reconnected to n2"); !o.keptDraft("alice") {
			t.Error("the draft of the other terminal is gone")
		}
	})
}

// ssh's ControlMaster closes the channel of a window, and keeps the connection.
func TestDraftOfAClosedChannelIsKept(t *testing.T) {
	inOffice(t, func(o office) {
		h := startServer(o.t, o.n1, nil)
		alice := h.inLobby("alice")
		o.press(alice, "half a thought")
		if h.closeEarly(alice); !o.keptDraft("alice") {
			o.t.Error("the cluster has no draft")
		}
	})
}

func TestDraftForAUserWithoutANameGoesIntoTheHistory(t *testing.T) {
	inOffice(t, func(o office) {
		alice := o.h1.inLobby("alice")
		o.press(alice, "/query bob\r", "for bob", "\x1b2")
		o.press(o.bob, "/release\r")
		alice.sees("was not sent. To get it back")
		o.press(alice, keyUp)
		o.shows(&alice.out, "#dev alice> for bob")
	})
}

// resumed starts a session of alice in the lobby from a state that a client brings.
func (o office) resumed(st resume.State) *testUser {
	st.Who, st.Where = &resume.Who{Name: "alice"}, &resume.Where{Place: "#lobby", Room: "#lobby"}
	st.Shown, st.Live = cmp.Or(st.Shown, &resume.Shown{}), &line.Live{}
	c, requests, err := o.h1.dial("alice", "alice").OpenChannel("session", nil)
	o.h1.must(err)
	go ssh.DiscardRequests(requests)
	p := &testUser{t: o.t, in: c}
	go func() { _, _ = io.Copy(&p.out, c) }()
	data, err := json.Marshal(st)
	o.h1.must(err)
	pty := ssh.Marshal(struct {
		Term       string
		W, H, X, Y uint32
		Modes      string
	}{Term: "xterm", W: 80, H: 24})
	for _, r := range []ssh.Request{{Type: "pty-req", Payload: pty}, {Type: resume.StateRequest, Payload: data}, {Type: resume.ResumeRequest}} {
		_, err := c.SendRequest(r.Type, true, r.Payload)
		o.h1.must(err)
	}
	return p
}

func TestDraftsOfTwoLostTerminalsWaitInTheirPlaces(t *testing.T) {
	inOffice(t, func(o office) {
		one, two := o.h1.inLobby("alice"), o.h2.inLobby("alice")
		o.press(one, "same", "\x1b2", "same", "\x1b3", "ops one", "\x1b1", "/query bob\r", "for bob")
		o.press(two, "/join #own\r", "for own", "\x1b3", "ops two", "\x1b4")
		two.client.Close()
		synctest.Wait()
		one.vanish(o.world, "alice")
		alice := o.h1.arrive("alice")
		alice.sees("You have a draft in #lobby, #ops, #dev, #own.")
		o.shows(&alice.out, "@bob alice> for bob")
		o.press(alice, "\x1b1", "\r", "\x1b2", "\r", "\x1b3", "\r", "\r", "\x1b4", "\r")
		o.has("#lobby", "same")
		o.has("#dev", "same")
		o.has("#ops", "ops one", "ops two")
		o.has("#own", "for own")
	})
}

func TestDraftBehindAMoveIsNotKeptForThePlaceBefore(t *testing.T) {
	inOffice(t, func(o office) {
		alice := o.h1.inLobby("alice")
		o.hold()
		o.press(alice, "one\r/query bob\rfor bob")
		alice.client.Close()
		synctest.Wait()
		o.release()
		synctest.Wait()
		alice = o.h1.inLobby("alice")
		alice.sees("What you typed for another place was not sent.")
		o.shows(&alice.out, "#lobby alice>")
	})
}

func TestDraftsSurviveAClosedLaptop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := office{world: restless(t), t: t}
		alice, tap := startServer(t, o.n1, nil).tapped("alice")
		alice.sees("#lobby alice> ")
		o.press(alice, "/join #dev\r", "for dev", "\x1b1")
		tap.shut()
		until(t, "kept", func() bool { return o.keptDraft("alice") })
		tap.open()
		until(t, "forgotten", func() bool { return !o.keptDraft("alice") })
		o.press(alice, "\x1b2")
		o.shows(&alice.out, "#dev alice> for dev")
	})
}

func TestDraftIsNotPutIntoANewRoomOfTheSameName(t *testing.T) {
	for _, away := range []bool{false, true} {
		inOffice(t, func(o office) {
			alice := carry(o.t, "alice", o.h1, o.h2)
			alice.sees("#lobby alice> ")
			o.press(alice, "\x1b3", "secret", "\x1b1")
			if away {
				alice.kill("n2")
				alice.kill("n1")
			}
			o.press(o.bob, "/kick alice\r/part\r/join #ops\r")
			script := o.h2.session(o.h2.dial("alice", "alice"))
			o.h2.must(script.session.Run("join ops"))
			alice.revive("n2")
			alice.sees("What you typed for #ops was not sent. To get it back, press Up.")
			o.press(alice, "", "\x1b3")
			o.shows(&alice.out, "#ops alice>")
		})
	}
}

func TestDraftsOfATerminalAreBounded(t *testing.T) {
	for size, fit := range map[int]int{1: queue.MaxDrafts, 15_000: 3} {
		inOffice(t, func(o office) {
			alice := o.h1.inLobby("alice")
			for n := range fit + 1 {
				alice.sawNot("press Up")
				o.press(alice, fmt.Sprintf("/join #room%d\r", n), strings.Repeat("x", size)+"\x1b1")
			}
			alice.sees("What you typed for #room0 was not sent. To get it back, press Up.")
		})
	}
}

func TestNewRoomIsAnnouncedToItsMaker(t *testing.T) {
	inOffice(t, func(o office) {
		alice := o.h1.inLobby("alice")
		o.press(o.bob, "/join #secret\r/private\r/join #design\r")
		o.press(alice, "/j dev\r/j design\r/j lobby\r")
		alice.sawNot("new room")
		for typed, hint := range map[string]string{"des": " If you meant #design", "desing": " If you meant #design", "sec": "\r\n"} {
			o.press(alice, "/j "+typed+"\r")
			alice.sees("#" + typed + " is a new room, and you run it." + hint)
		}
		script := o.h1.session(o.h1.dial("alice", "alice"))
		o.h1.must(script.session.Run("join alerts"))
		if script.out.String() != "" || !strings.Contains(script.err.String(), "#alerts is a new room") {
			t.Errorf("a script gets %q and %q", script.out.String(), script.err.String())
		}
	})
}

func TestLastMemberConfirmsThatPartClosesTheRoom(t *testing.T) {
	const warning = "You are the last member of #ops, so leaving closes it"
	t.Run("at a terminal", func(t *testing.T) {
		inOffice(t, func(o office) {
			alice := o.h1.inLobby("alice")
			o.press(o.bob, "/part\r")
			o.press(alice, "\x1b3", "keep\r", "/part\r/part\r", "/names\r", "/part\r")
			alice.sees(warning)
			o.has("#ops", "keep")
			o.press(alice, "/part #ops\r")
			o.has("#ops")
		})
	})
	t.Run("the other member leaves first", func(t *testing.T) {
		inOffice(t, func(o office) {
			alice := o.h1.inLobby("alice")
			o.press(alice, "\x1b3", "keep\r")
			o.hold()
			o.press(o.bob, "/part\r")
			o.press(alice, "/part\r")
			o.release()
			alice.sees(warning)
			o.has("#ops", "keep")
			o.press(alice, "/part\r")
			o.has("#ops")
		})
	})
	t.Run("programs are not asked", func(t *testing.T) {
		inOffice(t, func(o office) {
			o.press(o.bob, "/part\r/part #dev\r")
			o.press(o.h1.come("alice", "alice", false), "/join #dev\nx\n/join #ops\nx\n/part\n")
			o.has("#dev", "x")
			o.h1.must(o.h1.session(o.h1.dial("alice", "alice")).session.Run("part dev"))
			o.has("#ops")
			o.has("#dev")
		})
	})
}
