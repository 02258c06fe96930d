package overssh

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/slash"
	"moniker/sshfront/terminal/resume"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

const replyKey = "\x0f"

var aliceWithBob = room.Conversation(testkey.ID("alice"), testkey.ID("bob"))

// checkReplies checks all of alice's messages, each given as "PLACE: QUESTION > ANSWER".
func checkReplies(o fronttest.TwoNodeFixture, want string) {
	o.T.Helper()
	var all []string
	o.N1.View(func(st *fsm.State) {
		for _, place := range []string{"#lobby", "#dev", "#ops", aliceWithBob} {
			for _, m := range st.History().Last(place, 100) {
				if question, _ := st.History().Find(place, m.ReplyTo); m.Nick == "alice" {
					all = append(all, fmt.Sprintf("%s: %s > %s", strings.Replace(place, aliceWithBob, "@bob", 1), question.Text, m.Text))
				}
			}
		}
	})
	if got := strings.Join(all, ", "); got != want {
		o.T.Errorf("alice has written %q, want %q", got, want)
	}
}

func TestReplyKeyAnswersWhereTheQuestionCameFrom(t *testing.T) {
	const dm = "/msg alice secret?\r"
	for _, c := range []struct {
		name, bob string // bob types this after "deploy?" in #ops, where alice is
		alice     []string
		want      string
	}{
		{"direct message", dm, []string{replyKey, "yes\r"}, "@bob: secret? > yes"},
		{"mention", "/join #dev\ralice?\rchatter\r", []string{replyKey, "yes\r"}, "#dev: alice? > yes"},
		{"room is lowest", dm + "lunch?\r", []string{replyKey, "yes\r"}, "#ops: lunch? > yes"},
		{"earlier direct message", "/query alice\rone?\rtwo?\r", []string{replyKey, replyKey, "yes\r"}, "@bob: one? > yes"},
		{"search result", "lunch?\r", []string{"/search deploy\r", replyKey, "yes\r"}, "#ops: deploy? > yes"},
		{"Alt-Down stays", dm, []string{fronttest.AltDown, "yes\r"}, "#ops: deploy? > yes"},
		{"Alt-Down alone", "", []string{fronttest.AltDown, "yes\r"}, "#ops:  > yes"},
		{"draft stays behind", dm, []string{"draft", replyKey, "yes\r", "\x1ba", "\r"}, "#ops:  > draft, @bob: secret? > yes"},
		{"blind line is held", dm, []string{replyKey + "yes\r"}, ""},
		{"blind line is confirmed", dm, []string{replyKey + "yes\r", "\r"}, "@bob: secret? > yes"},
		{"question is deleted", "/query alice\rsecret?\r/delete\r", []string{replyKey, "yes\r"}, "@bob:  > yes"},
		{"question is not kept", "/join #dev\r/keep nothing\r/keep nothing\ralice?\r", []string{replyKey, "yes\r"}, ""},
		{"empty place", "", []string{"/query bob\r", replyKey, "yes\r"}, "@bob:  > yes"},
		{"behind a switch", dm, []string{"/join #dev\r" + replyKey + "yes\r", "\r"}, "@bob: secret? > yes"},
		{"raw text", "lunch?\r", []string{"/raw 2\r", replyKey, "yes\r"}, "#ops: deploy? > yes"},
		{"Alt-Down below a search", "lunch?\r", []string{"/search deploy\r", fronttest.AltDown, "yes\r"}, "#ops: lunch? > yes"},
		{"own direct message", "", []string{"/msg bob tpyo\r", replyKey, "/edit typo\r"}, "@bob:  > typo"},
		{"refused correction", "", []string{"hi\r", "/msg bob tpyo\r", "/edit typo\r", replyKey, fronttest.KeyUp, "\r"}, "#ops:  > hi, @bob:  > typo"},
		{"after a return", dm, []string{"/query bob\r", "/query\r", replyKey, "yes\r"}, "#ops: deploy? > yes"},
	} {
		t.Run(c.name, func(t *testing.T) {
			fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
				alice := fronttest.StartChatClient(o.T, "alice", o.H1)
				o.Press(alice, "/join #ops\r")
				o.Press(o.Bob, strings.SplitAfter("deploy?\r"+c.bob, "\r")...)
				o.Press(alice, c.alice...)
				checkReplies(o, c.want)
			})
		})
	}
}

func TestReplyKeyNeedsNoArchive(t *testing.T) {
	fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
		alice := o.H1.LogInToLobby("alice")
		o.Log.Archive.Fail(context.DeadlineExceeded)
		o.Press(o.Bob, "/msg alice secret?\r")
		o.Press(alice, replyKey, "yes\r")
		checkReplies(o, "@bob: secret? > yes")
	})
}

func TestReplyKeyDuringFailoverMeansTheScreenBeforeIt(t *testing.T) {
	fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
		alice := fronttest.StartChatClient(o.T, "alice", o.H1, o.H2)
		o.Press(alice, "/join #ops\r")
		o.Press(o.Bob, "/msg alice secret?\r")
		alice.MakeNodeUnreachable("n2")
		alice.MakeNodeUnreachable("n1")
		o.Press(o.Bob, "deploy?\r")
		o.Press(alice, replyKey)
		alice.MakeNodeReachable("n2")
		alice.WaitForText("reconnected")
		o.Press(alice, "", "yes\r")
		checkReplies(o, "@bob: secret? > yes")
	})
}

func TestWaitingReplyKeyIsResumed(t *testing.T) {
	fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
		o.Press(o.Bob, "/msg alice one?\r", "/msg alice two?\r")
		first := fsm.Query(o.N1.View, func(st *fsm.State) id.Event { return st.History().Last(aliceWithBob, 2)[0].ID })
		key := resume.Line{Key: slash.ReplyKey, Target: &resume.Target{Shown: first, Lowest: first}}
		alice := o.ResumeSession(resume.State{Typed: &resume.Typed{Lines: []resume.Line{key}}})
		o.Press(alice, "", "yes\r")
		checkReplies(o, "@bob: one? > yes")
	})
}

func TestResumeAfterKickShowsTheNewPlace(t *testing.T) {
	fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
		alice := fronttest.StartChatClient(o.T, "alice", o.H1)
		o.Press(o.Bob, "/join #dev\r", "old news\r")
		o.Press(alice, "/part #lobby\r", "/join #ops\r")
		alice.MakeNodeUnreachable("n1")
		o.Press(o.Bob, "/join #ops\r", "/kick alice\r")
		alice.MakeNodeReachable("n1")
		alice.WaitForText("reconnected")
		if _, after, _ := strings.Cut(alice.Out.String(), "reconnecting"); !strings.Contains(after, "old news") {
			o.T.Errorf("#dev is not shown in %q", after)
		}
		o.AssertPrompt(&alice.Out, "#dev alice>")
	})
}

func TestResumeInRejoinedRoomShowsItsMessagesOnce(t *testing.T) {
	fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
		alice := fronttest.StartChatClient(o.T, "alice", o.H1)
		o.Press(alice, "/join #ops\r")
		alice.MakeNodeUnreachable("n1")
		o.Press(o.H2.LogIn("alice"), "", "/part #ops\r", "/join #ops\r", "/quit\r")
		o.Press(o.Bob, "news\r")
		synctest.Sleep(70 * time.Second)
		alice.MakeNodeReachable("n1")
		if out := alice.WaitForText("reconnected"); strings.Count(out, "news") != 1 || strings.Contains(out, "Back after") {
			o.T.Errorf("alice sees %q", out)
		}
		o.AssertPrompt(&alice.Out, "#ops alice>")
	})
}

func TestConversationMatchesGoldenScreens(t *testing.T) {
	for _, width := range []int{80, 40} {
		fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
			alice := o.H1.OpenShell(o.H1.Dial("alice", "alice"), true, width, fronttest.TallScreenRows)
			screen := func() string { return alice.ScreenWithSize(width, fronttest.TallScreenRows) + "\n" }
			o.Press(alice, "", "/join #ops\r")
			o.Press(o.Bob, "morning\r", "db2 is slow\r", "I have a fix\r", "deploy at ten?\r", "/msg alice are you leaving us?\r")
			o.Press(alice, "ten is", replyKey, "not yet")
			replying := screen()
			o.Press(alice, "\r", "\x0c", "\x1ba")
			checkGolden(o.T, fmt.Sprint("conversation-", width), "== the reply key\n"+replying+"\n== Enter, Ctrl-L and Alt-A\n"+screen())
		})
	}
}
