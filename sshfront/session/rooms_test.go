package session_test

import (
	"strings"
	"testing"

	"moniker/fsm/id"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/resume"
)

const altA = "\x1ba"

func TestAltAGoesRoundTheUnreadPlacesAndBackToTheDraft(t *testing.T) {
	fronttest.InOffice(t, func(o fronttest.Office) {
		alice := o.H1.InLobby("alice")
		o.Press(o.Bob, "alice: look\r/join #dev\rchatter\r")
		alice.Sees("   Alt-A: next unread")
		o.Press(alice, "half a li", altA)
		alice.Sees("Your draft waits in #lobby.")
		o.Shows(&alice.Out, "#ops alice>")
		o.Press(alice, "seen\r", "/next\r")
		o.Shows(&alice.Out, "#dev alice>")
		o.Press(alice, altA)
		alice.Sees("Nothing else is unread")
		o.Shows(&alice.Out, "#lobby alice> half a li")
		o.Press(alice, altA)
		alice.Sees("Nothing is unread.")
		o.Press(alice, "ne\r")
		o.Has("#lobby", "half a line")
		o.Has("#ops", "seen")
	})
}

func TestRoomsHaveKeysUnreadCountsAndDrafts(t *testing.T) {
	fronttest.InOffice(t, func(o fronttest.Office) {
		alice := o.H1.InLobby("alice")
		o.Press(alice, "/query bob\r", "for bob", "\x1b2", "for dev", "\x1b9", "\x1b2", "\x1b1")
		alice.Sees("You have no room with the number 9.")
		o.Press(o.Bob, "one\ralice: two\r/join #dev\rthree\r")
		o.Press(alice, "/rooms\r")
		want := `
ROOM    YOU   PEOPLE  CONNECTED  UNREAD  PRESS
#dev    in         2          2  1       Alt-2
#lobby  here       2          2          Alt-1
#ops    in         2          2  2>      Alt-3
You have a draft in @bob and #dev.
`
		if s := alice.ScreenOf(80, fronttest.Tall); !strings.Contains(s, want) {
			t.Errorf("alice sees\n%s", s)
		}
		script := o.H1.Session(o.H1.Dial("alice", "alice"))
		o.H1.Must(script.Session.Start("rooms --json"))
		script.Sees(`{"room":"#ops","members":2,"connected":2,"joined":true,"unread":2,"mentions":1}`)
		o.Press(alice, "/query bob\r")
		o.Shows(&alice.Out, "@bob alice> for bob")
		o.Press(alice, "\x1b1", "/quit\r")
		alice.Sees("Not sent in #dev: for dev")
		alice.Sees("Not sent in @bob: for bob")
		if exit := alice.Ends(); exit != 0 {
			t.Errorf("the exit status is %d", exit)
		}
	})
}

func TestKeyThatMovesKeepsItsTurn(t *testing.T) {
	for _, dies := range []bool{false, true} {
		fronttest.InOffice(t, func(o fronttest.Office) {
			alice := fronttest.Carry(o.T, "alice", o.H1, o.H2)
			alice.Sees("#lobby alice> ")
			o.Hold()
			o.Press(alice, "one\rtwo\rleft\x1b2three\rright\x1b3")
			if dies {
				alice.Kill("n1")
			}
			o.Press(alice, "four\r")
			o.Release()
			o.Press(alice, "", "\x1b2")
			o.Shows(&alice.Out, "#dev alice> right")
			o.Press(alice, "\x1b1")
			o.Shows(&alice.Out, "#lobby alice> left")
			o.Has("#lobby", "one", "two")
			o.Has("#dev", "three")
			o.Has("#ops", "four")
		})
	}
}

func TestKeysThatAreReplayedSayNothingInAnUnseenPlace(t *testing.T) {
	fronttest.InOffice(t, func(o fronttest.Office) {
		alice := fronttest.Carry(o.T, "alice", o.H1, o.H2)
		alice.Sees("#lobby alice> ")
		o.Press(alice, "\x1b2", "for dev", "\x1b1")
		alice.Kill("n2")
		alice.Kill("n1")
		o.Press(o.Bob, "news\r")
		o.Press(alice, "", "\x1b", "a word\r", "half", altA, "blind\r/part\r")
		alice.Sees("unsent  Alt-A")
		alice.Revive("n2")
		alice.Sees("Not sent, because you typed it before you saw that you are in #ops.")
		o.Shows(&alice.Out, "#ops alice> blind")
		o.Press(alice, "", altA)
		o.Shows(&alice.Out, "#lobby alice> half")
		o.Press(alice, "\x1b2")
		o.Shows(&alice.Out, "#dev alice> for dev")
		o.Has("#lobby", "a word")
		o.Has("#ops")
		if o.KeptDraft("alice") {
			t.Error("the cluster keeps drafts that the terminal has")
		}
	})
}

// A node of 0.2.0 reads only the text of a line that waits.
func TestOlderNodeGivesBackTheLinesBehindAKey(t *testing.T) {
	fronttest.InOffice(t, func(o fronttest.Office) {
		typed := &resume.Typed{Lines: []resume.Line{{Text: resume.KeyText}, {ID: "x", Text: "elsewhere"}}}
		alice := o.Resumed(resume.State{Typed: typed})
		alice.Sees("#lobby alice> elsewhere")
		o.Has("#lobby")
	})
}

func TestNodeThatIsBehindTheTerminalPicksNoOtherMessage(t *testing.T) {
	fronttest.InOffice(t, func(o fronttest.Office) {
		o.Press(o.Bob, "/join #lobby\rolder\r")
		o.Hold()
		alice := o.Resumed(resume.State{Typed: &resume.Typed{}, Shown: &resume.Shown{Past: id.Event{Index: 1000}}})
		o.Press(alice, fronttest.AltUp+"yes\r")
		o.Release()
		alice.Sees("is not here any more")
		o.Has("#lobby")
	})
}

func TestTerminalThatComesBackLeavesTheDraftOfAnother(t *testing.T) {
	fronttest.InOffice(t, func(o fronttest.Office) {
		alice, other := fronttest.Carry(o.T, "alice", o.H1, o.H2), o.H2.InLobby("alice")
		o.Press(alice, "", "ok, see you\r")
		o.Press(other, "\x1b3", "ok")
		other.Session.Close()
		o.Press(alice, "")
		alice.Kill("n1")
		o.Press(alice, "", "")
		alice.Sees("reconnected to n2")
		if !o.KeptDraft("alice") {
			t.Error("the draft of the other terminal is gone")
		}
	})
}

func TestNewRoomIsAnnouncedToItsMaker(t *testing.T) {
	fronttest.InOffice(t, func(o fronttest.Office) {
		alice := o.H1.InLobby("alice")
		o.Press(o.Bob, "/join #secret\r/private\r/join #design\r")
		o.Press(alice, "/j dev\r/j design\r/j lobby\r")
		alice.SawNot("new room")
		for typed, hint := range map[string]string{"des": " If you meant #design", "desing": " If you meant #design", "sec": "\r\n"} {
			o.Press(alice, "/j "+typed+"\r")
			alice.Sees("#" + typed + " is a new room, and you run it." + hint)
		}
		script := o.H1.Session(o.H1.Dial("alice", "alice"))
		o.H1.Must(script.Session.Run("join alerts"))
		if script.Out.String() != "" || !strings.Contains(script.Err.String(), "#alerts is a new room") {
			t.Errorf("a script gets %q and %q", script.Out.String(), script.Err.String())
		}
	})
}

func TestLastMemberConfirmsThatPartClosesTheRoom(t *testing.T) {
	const warning = "You are the last member of #ops, so leaving closes it"
	t.Run("at a terminal", func(t *testing.T) {
		fronttest.InOffice(t, func(o fronttest.Office) {
			alice := o.H1.InLobby("alice")
			o.Press(o.Bob, "/part\r")
			o.Press(alice, "\x1b3", "keep\r", "/part\r/part\r", "/names\r", "/part\r")
			alice.Sees(warning)
			o.Has("#ops", "keep")
			o.Press(alice, "/part #ops\r")
			o.Has("#ops")
		})
	})
	t.Run("the other member leaves first", func(t *testing.T) {
		fronttest.InOffice(t, func(o fronttest.Office) {
			alice := o.H1.InLobby("alice")
			o.Press(alice, "\x1b3", "keep\r")
			o.Hold()
			o.Press(o.Bob, "/part\r")
			o.Press(alice, "/part\r")
			o.Release()
			alice.Sees(warning)
			o.Has("#ops", "keep")
			o.Press(alice, "/part\r")
			o.Has("#ops")
		})
	})
	t.Run("programs are not asked", func(t *testing.T) {
		fronttest.InOffice(t, func(o fronttest.Office) {
			o.Press(o.Bob, "/part\r/part #dev\r")
			o.Press(o.H1.Come("alice", "alice", false), "/join #dev\nx\n/join #ops\nx\n/part\n")
			o.Has("#dev", "x")
			o.H1.Must(o.H1.Session(o.H1.Dial("alice", "alice")).Session.Run("part dev"))
			o.Has("#ops")
			o.Has("#dev")
		})
	})
}
