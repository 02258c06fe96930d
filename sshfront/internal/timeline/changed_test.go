package timeline_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/room"
	"moniker/sshfront/fake"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/internal/testkey"
)

const changedMarker = "changed meanwhile"

// prints checks that a terminal prints each text so many times during a step.
func prints(o fronttest.Office, out *fake.Tape, times int, step func(), texts ...string) {
	o.T.Helper()
	from := len(out.String())
	step()
	p := fronttest.User{T: o.T}
	_, _ = p.Out.Write([]byte(out.String()[from:]))
	got := p.ScreenOf(80, fronttest.Tall)
	for _, text := range texts {
		if n := strings.Count(got, text); n != times {
			o.T.Errorf("%q is printed %d times, want %d:\n%s", text, n, times, got)
		}
	}
}

// passMinute lets a minute of virtual time pass.
func passMinute() {
	time.Sleep(time.Minute)
	synctest.Wait()
}

// pressing returns a step that types keys.
func pressing(o fronttest.Office, at fronttest.Typist, keys ...string) func() {
	return func() { o.Press(at, keys...) }
}

// loginPrints checks how often a login of alice to the lobby prints some texts. She presses no key.
func loginPrints(o fronttest.Office, times int, texts ...string) {
	o.T.Helper()
	var out fake.Tape
	prints(o, &out, times, func() {
		alice := o.H1.InLobby("alice")
		passMinute() // her client confirms the output
		_, _ = out.Write([]byte(alice.Out.String()))
		alice.Session.Close()
		o.Press(o.Bob, "")
	}, texts...)
}

// failOver returns a step in which bob types while alice's terminal has no node.
func failOver(o fronttest.Office, alice *fronttest.Carrier, keys ...string) func() {
	return func() {
		alice.Kill("n2")
		alice.Kill("n1")
		o.Press(o.Bob, keys...)
		alice.Revive("n2")
		passMinute()
	}
}

func TestChangesAreShownOnceOnComingBackToARoom(t *testing.T) {
	fronttest.InOffice(t, func(o fronttest.Office) {
		alice := o.H1.InLobby("alice")
		o.Press(alice, "/join #ops\r", "restart db2?\r")
		o.Press(o.Bob, "at ten\r", "tpyo\r", "/edit typo\r", "wrong\r")
		o.Press(alice, "/join #dev\r")
		prints(o, &alice.Out, 0, pressing(o, o.Bob, "/delete\r", "/edit s/ten/eight/\r", "/react +1\r"), "eight", "deleted")
		prints(o, &alice.Out, 0, func() {
			prints(o, &alice.Out, 1, pressing(o, alice, "/join #ops\r"),
				"at eight (edited, 10:30)", "#ops: what bob said at 10:30 is deleted", "to alice: restart db2?")
		}, "typo")
		prints(o, &alice.Out, 0, pressing(o, alice, "/join #dev\r", "/join #ops\r"), changedMarker)
		o.Log.Archive.Fail(archival.ErrIncomplete)
		prints(o, &alice.Out, 1, pressing(o, alice, "/join #dev\r", "/join #ops\r"), "may have changed", "at eight", "typo")
	})
}

func TestChangesOfAMentionFromAnotherRoomAreShownAtOnce(t *testing.T) {
	fronttest.InOffice(t, func(o fronttest.Office) {
		alice := o.H1.InLobby("alice")
		o.Press(o.Bob, "alice: push\r")
		prints(o, &alice.Out, 1, pressing(o, o.Bob, "/edit alice: wait\r"), "alice: wait (edited")
		prints(o, &alice.Out, 1, pressing(o, o.Bob, "/edit never mind\r"), "never mind (edited")
		prints(o, &alice.Out, 1, pressing(o, o.Bob, "/delete\r"), "#ops: what bob said")
		carol := o.H1.InLobby("carol")
		o.Press(carol, "/join #ops\r")
		for i := range 5 {
			o.Press(carol, fmt.Sprint("alice: buy ", i, "\r"))
		}
		o.OK(o.N1.Inc, fsm.Clear{Room: "#ops", Who: testkey.ID("carol")})
		alice.Sees("#ops: An operator deleted 5 messages of carol")
	})
}

func TestChangesAreShownAfterAFocus(t *testing.T) {
	for _, end := range []string{"/focus off\r", "/join #dev\r"} {
		for _, moves := range []bool{false, true} {
			fronttest.InOffice(t, func(o fronttest.Office) {
				alice := fronttest.Carry(o.T, "alice", o.H1, o.H2)
				alice.Sees("#lobby alice> ")
				o.Press(o.Bob, "alice: push\r", "/query alice\r", "at ten\r")
				o.Press(alice, "/focus\r")
				prints(o, &alice.Out, 0, pressing(o, o.Bob, "/edit at eight\r", "/join #ops\r", "/edit s/alice: push/stop/\r"), "edited")
				if moves {
					prints(o, &alice.Out, 0, failOver(o, alice), "edited")
				}
				prints(o, &alice.Out, 1, pressing(o, alice, end, "/focus\r", "/focus off\r"), "at eight (edited", "stop (edited")
			})
		}
	}
}

func TestChangesAreShownOnAnotherNode(t *testing.T) {
	fronttest.InOffice(t, func(o fronttest.Office) {
		alice := fronttest.Carry(o.T, "alice", o.H1, o.H2)
		alice.Sees("#lobby alice> ")
		o.Press(alice, "/join #dev\r")
		o.Press(o.Bob, "alice: push\r", "/join #dev\r", "at ten\r", "/topic calm\r")
		prints(o, &alice.Out, 0, failOver(o, alice), changedMarker)
		prints(o, &alice.Out, 1, failOver(o, alice, "/edit at eight\r", "/topic frozen\r", "/join #ops\r", "/edit s/alice: push/stop/\r"),
			"at eight (edited", "bob set the topic: frozen", "stop (edited")
		prints(o, &alice.Out, 0, failOver(o, alice), changedMarker)
	})
}

func TestChangesOfReadMessagesAreShownAtOneLogin(t *testing.T) {
	fronttest.InOffice(t, func(o fronttest.Office) {
		o.Press(o.Bob, "alice: push\r", "/query alice\r", "at ten\r", "tpyo\r", "/edit typo\r")
		loginPrints(o, 1, "at ten", "typo", "alice: push")
		loginPrints(o, 0, changedMarker)
		o.Press(o.Bob, "/delete\r", "/edit s/ten/eight/\r", "/join #ops\r", "/edit s/push/wait/\r")
		loginPrints(o, 1, "at eight (edited, 10:30)", "@bob: what bob said at 10:30 is deleted", "alice: wait (edited")
		loginPrints(o, 0, changedMarker)
	})
}

func TestChangesAtAnUnattendedTerminalWaitForAKey(t *testing.T) {
	for _, change := range []string{"/edit at eight\r", "/delete\r"} {
		for key, times := range map[string]int{"": 1, "\r": 0} {
			fronttest.InOffice(t, func(o fronttest.Office) {
				desk := o.H1.InLobby("alice")
				o.Press(o.Bob, "/query alice\r", "at ten\r")
				o.Press(desk, "\r")
				o.Press(o.Bob, change)
				o.Press(desk, key)
				passMinute() // her client confirms the output
				desk.Session.Close()
				o.Press(o.Bob, "")
				loginPrints(o, times, changedMarker)
			})
		}
	}
}

func TestChangesSumUpManyDeletions(t *testing.T) {
	fronttest.InOffice(t, func(o fronttest.Office) {
		o.Press(o.Bob, "/query alice\r", "a\r", "b\r", "c\r", "d\r")
		loginPrints(o, 0, changedMarker)
		o.Press(o.Bob, "/delete\r", "/delete\r", "/delete\r", "/delete\r")
		loginPrints(o, 1, "deleted", "@bob: 4 messages of bob are deleted")
	})
}

func TestChangesWithoutAnArchiveAreShownOnComingBackButAtNoLogin(t *testing.T) {
	fronttest.InOffice(t, func(o fronttest.Office) {
		o.Log.Archive.Fail(archival.ErrNone)
		alice := o.H1.InLobby("alice")
		o.Press(o.Bob, "at ten\r", "/query alice\r", "tpyo\r")
		o.Press(alice, "/join #ops\r", "/join #lobby\r")
		o.Press(o.Bob, "/edit typo\r", "/join #ops\r", "/edit s/ten/eight/\r")
		prints(o, &alice.Out, 1, pressing(o, alice, "/join #ops\r"), "may have changed", "at eight")
		o.Press(alice, "/join #lobby\r", "/quit\r")
		loginPrints(o, 0, changedMarker, "typo")
	})
}

func TestChangesEndNoDoubtAboutATarget(t *testing.T) {
	fronttest.InOffice(t, func(o fronttest.Office) {
		alice := fronttest.Carry(o.T, "alice", o.H1, o.H2)
		alice.Sees("#lobby alice> ")
		o.Press(alice, "/join #ops\r")
		o.Press(o.Bob, "at ten\r", "other\r", "/msg alice in private\r")
		o.Press(alice, "\r")
		prints(o, &alice.Out, 1, failOver(o, alice, "/edit s/ten/eight/\r"), "at eight")
		prints(o, &alice.Out, 1, pressing(o, alice, "/react +1\r"), "Nothing was changed")
	})
}

func TestChangesAreNotReadByAMessageOfAScript(t *testing.T) {
	atDesk(t, func(d *desk) {
		said := d.As("bob", fsm.Post{To: fake.Name("alice").Key, Text: "at ten"})
		d.press("\r")
		d.As("bob", fsm.Amend{Place: room.Conversation(testkey.ID("alice"), testkey.ID("bob")), Of: said, Text: "at eight"})
		d.Command("send @bob from a script")
		d.Wait(5 * time.Second)
		d.Renew("ops")
		d.Equal("shown on the phone", strings.Contains(d.logIn(), "at eight"), true)
	})
}
