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
	"moniker/test/support/fake"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

const changedMarker = "changed meanwhile"

// checkPrinted runs step and checks that the terminal prints each text the given number of times.
func checkPrinted(o fronttest.TwoNodeFixture, out *fake.Tape, times int, step func(), texts ...string) {
	o.T.Helper()
	from := len(out.String())
	step()
	p := fronttest.User{T: o.T}
	_, _ = p.Out.Write([]byte(out.String()[from:]))
	got := p.ScreenWithSize(80, fronttest.TallScreenRows)
	for _, text := range texts {
		if n := strings.Count(got, text); n != times {
			o.T.Errorf("%q is printed %d times, want %d:\n%s", text, n, times, got)
		}
	}
}

// sleepOneMinute lets a minute of virtual time pass.
func sleepOneMinute() {
	synctest.Sleep(time.Minute)
}

// postContext posts the three messages that every return to #ops prints again.
func postContext(o fronttest.TwoNodeFixture) {
	o.Press(o.H2.LogInToLobby("carol"), "/join #ops\r", "one\r", "two\r", "three\r")
}

// typingStep returns a step that types keys.
func typingStep(o fronttest.TwoNodeFixture, at fronttest.Terminal, keys ...string) func() {
	return func() { o.Press(at, keys...) }
}

// checkPrintedAtLogin logs alice in to the lobby and checks that each text is printed the given number of times. She
// presses no key.
func checkPrintedAtLogin(o fronttest.TwoNodeFixture, times int, texts ...string) {
	o.T.Helper()
	var out fake.Tape
	checkPrinted(o, &out, times, func() {
		alice := o.H1.LogInToLobby("alice")
		sleepOneMinute() // Let the client acknowledge the output.
		_, _ = out.Write([]byte(alice.Out.String()))
		alice.Session.Close()
		o.Press(o.Bob, "")
	}, texts...)
}

// failoverStep returns a step that disconnects alice, has bob type the keys, and reconnects her to n2.
func failoverStep(o fronttest.TwoNodeFixture, alice *fronttest.ChatClient, keys ...string) func() {
	return func() {
		alice.MakeNodeUnreachable("n2")
		alice.MakeNodeUnreachable("n1")
		o.Press(o.Bob, keys...)
		alice.MakeNodeReachable("n2")
		sleepOneMinute()
	}
}

func TestMissedChangesAreShownOnceOnReturnToRoom(t *testing.T) {
	fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
		alice := o.H1.LogInToLobby("alice")
		o.Press(alice, "/join #ops\r", "restart db2?\r")
		o.Press(o.Bob, "at ten\r", "tpyo\r", "/edit typo\r", "wrong\r")
		postContext(o)
		o.Press(alice, "/join #dev\r")
		checkPrinted(o, &alice.Out, 0, typingStep(o, o.Bob, "/delete\r", "/edit s/ten/eight/\r", "/react alice +1\r"), "eight", "deleted")
		checkPrinted(o, &alice.Out, 0, func() {
			checkPrinted(o, &alice.Out, 1, typingStep(o, alice, "/join #ops\r"),
				"at eight (edited, 10:30)", "#ops: a message that bob sent at 10:30 is deleted", "to alice: restart db2?")
		}, "typo")
		checkPrinted(o, &alice.Out, 0, typingStep(o, alice, "/join #dev\r", "/join #ops\r"), changedMarker)
		o.Log.Archive.Fail(archival.ErrIncomplete)
		checkPrinted(o, &alice.Out, 1, typingStep(o, alice, "/join #dev\r", "/join #ops\r"), "may have changed", "at eight", "typo")
	})
}

func TestChangesToMentionInOtherRoomAreShownImmediately(t *testing.T) {
	fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
		alice := o.H1.LogInToLobby("alice")
		o.Press(o.Bob, "alice: push\r")
		checkPrinted(o, &alice.Out, 1, typingStep(o, o.Bob, "/edit alice: wait\r"), "alice: wait (edited")
		checkPrinted(o, &alice.Out, 1, typingStep(o, o.Bob, "/edit never mind\r"), "never mind (edited")
		checkPrinted(o, &alice.Out, 1, typingStep(o, o.Bob, "/delete\r"), "#ops: a message that bob sent")
		carol := o.H1.LogInToLobby("carol")
		o.Press(carol, "/join #ops\r")
		for i := range 5 {
			o.Press(carol, fmt.Sprint("alice: buy ", i, "\r"))
		}
		o.MustApply(o.N1.Inc, fsm.Clear{Room: "#ops", Who: testkey.ID("carol")})
		alice.WaitForText("#ops: An operator deleted 5 messages of carol")
	})
}

func TestHiddenEditsAreShownWhenFocusModeEnds(t *testing.T) {
	for _, end := range []string{"/focus off\r", "/join #dev\r"} {
		for _, moves := range []bool{false, true} {
			fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
				alice := fronttest.StartChatClient(o.T, "alice", o.H1, o.H2)
				alice.WaitForText("#lobby alice> ")
				o.Press(o.Bob, "alice: push\r", "/query alice\r", "at ten\r")
				o.Press(alice, "/focus\r")
				checkPrinted(o, &alice.Out, 0, typingStep(o, o.Bob, "/edit at eight\r", "/join #ops\r", "/edit s/alice: push/stop/\r"), "edited")
				if moves {
					checkPrinted(o, &alice.Out, 0, failoverStep(o, alice), "edited")
				}
				checkPrinted(o, &alice.Out, 1, typingStep(o, alice, end, "/focus\r", "/focus off\r"), "at eight (edited", "stop (edited")
			})
		}
	}
}

func TestMissedChangesAreShownAfterFailover(t *testing.T) {
	fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
		alice := fronttest.StartChatClient(o.T, "alice", o.H1, o.H2)
		alice.WaitForText("#lobby alice> ")
		o.Press(alice, "/join #dev\r")
		o.Press(o.Bob, "alice: push\r", "/join #dev\r", "at ten\r", "/topic calm\r")
		checkPrinted(o, &alice.Out, 0, failoverStep(o, alice), changedMarker)
		checkPrinted(o, &alice.Out, 1, failoverStep(o, alice, "/edit at eight\r", "/topic frozen\r", "/join #ops\r", "/edit s/alice: push/stop/\r"),
			"at eight (edited", "bob set the topic: frozen", "stop (edited")
		checkPrinted(o, &alice.Out, 0, failoverStep(o, alice), changedMarker)
	})
}

func TestNextLoginShowsChangesToAlreadyReadMessagesOnce(t *testing.T) {
	fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
		o.Press(o.Bob, "alice: push\r", "/query alice\r", "at ten\r", "tpyo\r", "/edit typo\r")
		checkPrintedAtLogin(o, 1, "at ten", "typo", "alice: push")
		checkPrintedAtLogin(o, 0, changedMarker)
		o.Press(o.Bob, "/delete\r", "/edit s/ten/eight/\r", "/join #ops\r", "/edit s/push/wait/\r")
		checkPrintedAtLogin(o, 1, "at eight (edited, 10:30)", "@bob: a message that bob sent at 10:30 is deleted", "alice: wait (edited")
		checkPrintedAtLogin(o, 0, changedMarker)
	})
}

func TestMessageChangesStayUnreadUntilKeypress(t *testing.T) {
	for _, change := range []string{"/edit at eight\r", "/delete\r"} {
		for key, times := range map[string]int{"": 1, "\r": 0} {
			fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
				desk := o.H1.LogInToLobby("alice")
				o.Press(o.Bob, "/query alice\r", "at ten\r")
				o.Press(desk, "\r")
				o.Press(o.Bob, change)
				o.Press(desk, key)
				sleepOneMinute() // Let the client acknowledge the output.
				desk.Session.Close()
				o.Press(o.Bob, "")
				checkPrintedAtLogin(o, times, changedMarker)
			})
		}
	}
}

func TestManyMissedDeletionsAreSummarized(t *testing.T) {
	fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
		o.Press(o.Bob, "/query alice\r", "a\r", "b\r", "c\r", "d\r")
		checkPrintedAtLogin(o, 0, changedMarker)
		o.Press(o.Bob, "/delete\r", "/delete\r", "/delete\r", "/delete\r")
		checkPrintedAtLogin(o, 1, "deleted", "@bob: 4 messages of bob are deleted")
	})
}

func TestShowingMissedEditDoesNotMakeItTheReactionTarget(t *testing.T) {
	fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
		alice := fronttest.StartChatClient(o.T, "alice", o.H1, o.H2)
		alice.WaitForText("#lobby alice> ")
		o.Press(alice, "/join #ops\r")
		o.Press(o.Bob, "at ten\r", "other\r", "/msg alice in private\r")
		o.Press(alice, "\r")
		checkPrinted(o, &alice.Out, 1, failoverStep(o, alice, "/edit s/ten/eight/\r"), "at eight")
		checkPrinted(o, &alice.Out, 1, typingStep(o, alice, "/react +1\r"), "Nothing was changed")
	})
}

func TestSendingFromScriptDoesNotMarkEditsRead(t *testing.T) {
	withTerminalFixture(t, func(d *terminalFixture) {
		said := d.ApplyAsUser("bob", fsm.Post{To: fake.Name("alice").Key, Text: "at ten"})
		d.press("\r")
		d.ApplyAsUser("bob", fsm.Amend{Place: room.Conversation(testkey.ID("alice"), testkey.ID("bob")), Of: said, Text: "at eight"})
		d.RunCommand("send @bob from a script")
		d.Wait(5 * time.Second)
		d.CommitReadPositions("ops")
		d.AssertEqual("shown on the phone", strings.Contains(d.logIn(), "at eight"), true)
	})
}
