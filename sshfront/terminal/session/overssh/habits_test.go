package overssh

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/test/support/fronttest"
)

const (
	esc          = fronttest.KeyEsc
	up           = fronttest.KeyUp
	ctrlC        = "\x03"
	failover     = "<failover>"
	failedSwitch = "/query bbo\r"
	bobAsks      = "bob:/msg alice secret?\r"
)

// story is a test case for alice's "moniker chat" session, which starts in #ops.
type story struct {
	name   string
	steps  []string // alice's keys, "bob:" and his keys, "exec:" and a command of alice, or failover
	posted string   // alice's messages, as checkReplies describes them
	ends   string   // the end of her screen, with single spaces between words
}

func runStories(t *testing.T, all []story) {
	for _, s := range all {
		t.Run(s.name, func(t *testing.T) {
			fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
				alice := fronttest.StartChatClient(o.T, "alice", o.H1, o.H2)
				o.Press(alice, "/join #ops\r")
				for _, step := range s.steps {
					switch who, rest, _ := strings.Cut(step, ":"); who {
					case "bob":
						o.Press(o.Bob, strings.SplitAfter(rest, "\r")...)
					case "exec":
						o.H2.Exec("alice", rest)
						o.Press(alice, "")
					case failover:
						alice.MakeNodeUnreachable("n1")
						alice.WaitForText("reconnected to n2")
						o.Press(alice, "")
					default:
						o.Press(alice, step)
					}
				}
				checkReplies(o, s.posted)
				viewer := fronttest.User{T: o.T}
				fmt.Fprint(&viewer.Out, alice.Out.String())
				if screen := viewer.Screen(); !strings.HasSuffix(strings.Join(strings.Fields(screen), " "), s.ends) {
					o.T.Errorf("the screen does not end in %q:\n%s", s.ends, screen)
				}
			})
		})
	}
}

func TestEnterSendsTheLineThatWasJustTyped(t *testing.T) {
	const two = "#ops:  > two"
	runStories(t, []story{
		{"failed switch", []string{failedSwitch, "one\r", "two\r", "\r", "\r"}, two, "alice>"},
		{"burst", []string{failedSwitch + "one\rtwo\r", "\r", "\r"}, two, "alice>"},
		{"kick", []string{"on", "bob:/kick alice\r", "e\r", "two\r", "\r", "\r"}, "#lobby:  > two", "alice>"},
		{"opened room", []string{"bob:/private\r", "on", "bob:/open\r", "e\r", "two\r", "\r"}, two, "alice>"},
		{"burst in an opened room", []string{"bob:/private\r", "on", "bob:/open\r", "e\r2\r3\r"}, "", "2 #ops alice> 3"},
		{"after that burst", []string{"bob:/private\r", "on", "bob:/open\r", "e\r2\r3\r", "two\r", "\r", "\r"}, two, "alice>"},
		{"switch in that burst", []string{"bob:/private\r", "on", "bob:/open\r", "e\r2\r/query bob\rhi\r", "\r"}, "", "#ops alice>"},
		{"command in a burst", []string{failedSwitch + "one\r/names\r", "\r"}, "", "#ops alice>"},
		{"failover below the held line", []string{failedSwitch, "one\r", "tw", failover, "o\r", "\r", "\r"}, two, "alice>"},
		{"direct message next", []string{failedSwitch, "one\r", "/msg bob two\r", "\r"}, "@bob:  > two", "alice>"},
		{"Ctrl-C", []string{failedSwitch, "one\r", "two\r", ctrlC, "\r"}, "", "(Up brings it back): two #ops alice>"},
		{"Ctrl-C below the held line", []string{failedSwitch, "one\r", "tw", ctrlC, "\r"}, "", "alice>"},
		{"erased line", []string{failedSwitch, "one\r", "x\x7f", "\r", "\r"}, "", "alice>"},
		{"Up after the right switch", []string{failedSwitch, "one\r", "/query bob\r", up, "\r"}, "@bob:  > one", "alice>"},
		{"away by a key, and back", []string{failedSwitch, "one\r", altOne, "/join #ops\r", "\r"}, "", "#ops alice>"},
		{"Up keeps the order", []string{failedSwitch + "1\r2\r3\r", "/query bob\r", up + up + up + up}, "", "alice> 1"},
		{"the held line does not come next", []string{failedSwitch, "one\r", "tw"}, "", "one 1 unsent #ops alice> tw"},
		{"a refused line waits", []string{"bob:/mute alice 1h\r", "one\r", "/rooms\r"}, "", "alice> one"},
	})
}

func TestHeldLineThatWasSavedLeavesAtTheNextLine(t *testing.T) {
	fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
		alice := o.H1.LogInToLobby("alice")
		o.Press(alice, failedSwitch, "one\r")
		alice.Client.Close()
		o.Press(o.Bob, "", "")
		alice = o.H2.LogIn("alice")
		alice.WaitForText("alice> one")
		o.Press(alice, "two\r", "\r")
		o.AssertAlicePosted("#lobby", "two")
	})
}

func TestQuitFailsUnlessHeldLineWasGivenUp(t *testing.T) {
	for keys, want := range map[string]int{"": 1, ctrlC: 0, "/query bob\r": 0} {
		fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
			script := o.H1.LogInToLobby("alice")
			o.Press(script, failedSwitch+"one\r", keys, "/quit\r")
			exit, out := script.WaitExit(), script.Out.String()
			if exit != want || strings.Count(out, "Not sent: one\r\n") != want {
				o.T.Errorf("after %q, exit status %d:\n%s", keys, exit, out)
			}
		})
	}
}

func TestDirectMessageKeepsItsCountUntilVisitedOrAnswered(t *testing.T) {
	const hi, one, nothing = "#ops:  > hi", "@bob 1 Alt-A: next unread #ops alice>", "Nothing is unread. #ops alice>"
	runStories(t, []story{
		{"while typing", []string{"h", bobAsks, "i\r", altA, "no\r"}, hi + ", @bob:  > no", "@bob alice>"},
		{"second message", []string{bobAsks, "hi\r", bobAsks, ctrlC}, hi, "@bob 2 Alt-A: next unread #ops alice>"},
		{"visited", []string{bobAsks, "hi\r", altA, altA, altA}, hi, nothing},
		{"visit undone", []string{bobAsks, "hi\r", bobAsks, replyKey, esc}, hi, "@bob 2 Alt-A: next unread #ops alice>"},
		{"undone after a failover", []string{bobAsks, replyKey, failover, esc}, "", "| @bob 1 #ops alice>"},
		{"after a visit", []string{bobAsks, altA, altA, bobAsks, "hi\r"}, hi, one},
		{"answered here", []string{bobAsks, "/reply no\r", altA}, "@bob:  > no", nothing},
		{"answered elsewhere", []string{bobAsks, ctrlC, "exec:send @bob no"}, "@bob:  > no", "[to bob] no #ops alice>"},
		{"after an answer", []string{bobAsks, "/reply no\r", bobAsks, ctrlC}, "@bob:  > no", one},
		{"unseen despite an answer", []string{"/focus\r", bobAsks, "/msg bob no\r"}, "@bob:  > no", one},
		{"failover", []string{bobAsks, "hi\r", failover}, hi, "| @bob 1 #ops alice>"},
		{"recount", []string{bobAsks, "hi\r", "/set keywords db\r"}, hi, one},
		{"one is deleted", []string{"bob:/query alice\rone\rtwo\r", "hi\r", "bob:/delete\r"}, hi, one},
		{"ignored", []string{bobAsks, "hi\r", "/ignore bob\r", altA}, hi, nothing},
		{"listed", []string{bobAsks, "/rooms\r"}, "", "@bob DM 1 " + one},
		{"listed after a visit", []string{bobAsks, altA, "/rooms\r"}, "", "@bob here @bob alice>"},
	})
}

func TestLoginCountsUnreadDirectMessagesAndMarksThemRead(t *testing.T) {
	fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
		o.Press(o.Bob, "/msg alice one\r", "/msg alice two\r")
		alice := o.H1.LogInToLobby("alice")
		o.Press(alice, "hi\r")
		if screen := alice.Screen(); !strings.Contains(screen, "hi\n @bob 2 ") {
			o.T.Errorf("the screen is\n%s", screen)
		}
		o.Press(alice, "/quit\r")
		o.H1.LogInToLobby("alice").AssertNotShown("@bob")
	})
}

func TestPipeSeesNoConversationInRoomsOrNext(t *testing.T) {
	fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
		o.Press(o.Bob, "/msg alice one\r")
		pipe := o.H1.LogInWithKey("alice", "alice", false)
		o.Press(pipe, "/rooms\n", "/next\n")
		if out := pipe.WaitForText("#ops"); strings.Contains(out, "DM") {
			o.T.Errorf("the output is\n%s", out)
		}
	})
}

func TestEscUndoesTheMoveOfAltUp(t *testing.T) {
	const dm, mention = "/query bob\r", "bob:morning\ralice?\r"
	runStories(t, []story{
		{"to a conversation", []string{dm, mention, replyKey, esc, "x\r"}, "@bob:  > x", "@bob alice>"},
		{"is offered", []string{dm, mention, replyKey}, "", "alice? (Esc: back) #ops alice>"},
		{"with the draft", []string{dm, "dra", mention, replyKey, esc, "ft\r"}, "@bob:  > draft", "@bob alice>"},
		{"past another draft", []string{"dra", altOne, dm, mention, replyKey, esc}, "", "@bob alice>"},
		{"from an earlier message", []string{dm, mention, replyKey, replyKey, esc}, "", "@bob alice>"},
		{"within a round of Alt-A", []string{bobAsks, altA, "bob:/join #dev\ralice?\r", replyKey, esc}, "", "@bob alice>"},
		{"after a failover", []string{dm, mention, replyKey, failover, esc}, "", "@bob alice>"},
		{"only once", []string{dm, mention, replyKey, esc, esc}, "", "@bob alice>"},
		{"not after typing", []string{bobAsks, replyKey, "n", "\x7f", esc, "x\r"}, "@bob:  > x", "@bob alice>"},
		{"not after a reply", []string{bobAsks, replyKey, "x\r", esc}, "@bob: secret? > x", "@bob alice>"},
		{"not after Alt-Down", []string{bobAsks, replyKey, fronttest.AltDown, esc}, "", "@bob alice>"},
		{"not after Ctrl-C", []string{bobAsks, replyKey, ctrlC, esc}, "", "@bob alice>"},
		{"not after the key of this room", []string{dm, mention, replyKey, "\x1b3", esc}, "", "#ops alice>"},
		{"not after a kick", []string{dm, mention, replyKey, "bob:/kick alice\r", esc}, "", "#lobby alice>"},
		{"not to a lost room", []string{bobAsks, replyKey, "bob:/kick alice\r", esc, "x\r"}, "", "@bob alice> x"},
	})
}

func TestEscWithdrawsAltUpThatWaits(t *testing.T) {
	fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
		alice := o.H1.LogInToLobby("alice")
		o.Press(alice, "/query bob\r")
		o.Press(o.Bob, "alice?\r")
		o.PauseCommits()
		o.Press(alice, "one\r", "tw", replyKey, replyKey, esc)
		o.ResumeCommits()
		o.Press(alice, "", "o\r")
		checkReplies(o, "@bob:  > one, @bob:  > two")
	})
}

func TestTabPassesReply(t *testing.T) {
	fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
		alice := o.H1.LogInToLobby("alice")
		o.Press(o.Bob, "/msg alice lunch?\r")
		o.Press(alice, "/re", "\t", "\t", "\t", "\t")
		alice.WaitForText("/react")
		o.Press(alice, ctrlC, "/re", "\t", "y")
		o.AssertPrompt(&alice.Out, "#lobby alice> /msg bob y")
	})
}

func TestRoomHeadingIsRepeatedOnlyIfItHasChanged(t *testing.T) {
	const back = "/join #ops\r"
	runStories(t, []story{
		{"same", []string{altOne, back}, "", "Back in #ops. #ops alice>"},
		{"room of the login", []string{altOne}, "", "Back in #lobby. #lobby alice>"},
		{"topic", []string{altOne, "bob:/topic db\r", back}, "", "Topic: db (bob) #ops alice>"},
		{"private", []string{altOne, "bob:/private\r", back}, "", "#ops on n1 is private. Here: alice, bob. #ops alice>"},
		{"readers", []string{altOne, "bob:/private\r", back, altOne, "bob:/part\r", back}, "", "Here: alice. #ops alice>"},
		{"opened", []string{altOne, "bob:/private\r", back, altOne, "bob:/open\r", back}, "", "#ops on n1. Here: alice, bob. #ops alice>"},
	})
}

func TestInviteNamesAllUsersInOneRow(t *testing.T) {
	for isScript, want := range map[bool]string{false: "Invited to #new: bob and dave.", true: "dave is invited to #new."} {
		for _, ban := range []string{"", "/ban carol 1h\r"} {
			fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
				o.H1.LogInToLobby("dave")
				o.H1.LogInToLobby("carol")
				alice := o.H1.LogInToLobby("alice")
				if isScript {
					alice = startScript(o, "")
				}
				o.Press(alice, "/join #new\r", cmp.Or(ban, "/invite carol\r"), "/invite bob dave carol\r")
				if out := alice.WaitForText(want); strings.Contains(out, "Not invited: carol.") != (ban != "") {
					o.T.Errorf("the output is\n%s", out)
				}
			})
		}
	}
}

func TestQuietAbsenceDoesNotReadAsFailure(t *testing.T) {
	fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
		alice := fronttest.StartChatClient(o.T, "alice", o.H1)
		o.Press(alice, "")
		alice.MakeNodeUnreachable("n1")
		synctest.Sleep(130 * time.Second)
		alice.MakeNodeReachable("n1")
		alice.WaitForText("Back after 2 min.\r\n")
	})
}

func TestGreetingNamesOnlyTerminalThatIsKnownToBeUp(t *testing.T) {
	fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
		o.H1.LogInToLobby("alice")
		o.H1.LogIn("alice").WaitForText("Your other terminal logged in at 10:30.")
		again := o.H1.LogIn("bob")
		again.WaitForText("bob> ")
		again.AssertNotShown("other terminal")
	})
}

func TestOfferToSplitIsPrintedIfStatusRowIsTaken(t *testing.T) {
	paste := "\x1b[200~" + strings.Repeat("x\n", 70) + "\x1b[201~"
	fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
		alice := fronttest.StartChatClient(o.T, "alice", o.H1, o.H2)
		o.Press(alice, "")
		alice.MakeNodeUnreachable("n1")
		alice.WaitForText("reconnected to n2")
		o.Press(alice, paste, "\r")
		alice.WaitForText("It is still in your prompt.")
	})
}
