package overssh

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/sshfront/chat/record"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
)

// buildLog returns a message of twelve lines, the last of which is "step 12 of NAME".
func buildLog(name string) string {
	var lines []string
	for i := range 12 {
		lines = append(lines, fmt.Sprintf("step %d of %s", i+1, name))
	}
	return strings.Join(lines, "\n")
}

func pasteAndSend(text string) []string { return []string{"\x1b[200~" + text + "\x1b[201~", "\r"} }

func TestFoldingEditingAndHistoryMatchGoldenScreens(t *testing.T) {
	messageID := regexp.MustCompile(`/raw \d+-\d+`)
	for _, width := range []int{80, 40} {
		fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
			o.Press(o.Bob, pasteAndSend(buildLog("ops")+"\nalice: run `make` again")...)
			o.Press(o.Bob, "/msg alice psst\r", "/join #lobby\r")
			o.Press(o.Bob, pasteAndSend(buildLog("lobby"))...)
			alice := o.H1.OpenShell(o.H1.Dial("alice", "alice"), true, width, fronttest.TallScreenRows)
			o.Press(alice, "", "/search all \"run make again\"\r", "the wiki has the notes\r", "3 servers are down\r",
				"/edit 2 servers are down\r", "/delete\r", "/history\r")
			screen := alice.ScreenWithSize(width, fronttest.TallScreenRows)
			got := messageID.ReplaceAllString(screen[strings.Index(screen, "10:30      bob"):], "/raw ID") + "\n"
			checkGolden(o.T, fmt.Sprint("fold-", width), got)
		})
	}
}

func TestCommandBelowFoldedMessagePrintsItWhileItIsReadable(t *testing.T) {
	fronttest.WithSelectionFixture(t, func(p *fronttest.SelectionFixture) {
		p.PressKeys("/join #spare\n")
		at := record.ID(p.Post("bob", "ops", buildLog("ops"))).String()
		p.PressKeys("/join #ops\n")
		p.AssertShown("7 more rows: /raw " + at)
		p.AssertNotShown("step 6")
		p.Post("bob", "ops", buildLog("live"))
		evictOpsHistory(p.Fixture)
		p.AssertShown("step 12 of live")
		p.PressKeys("/join #spare\n", "/raw "+at+"\n")
		p.AssertShown("step 12 of ops")
		p.PressKeys("/search all live\n", "/raw [1]\n")
		p.AssertShown("7 more rows.*step 12 of live")
		reply := p.OpenJSONClient().MustSucceed(fronttest.Req{Do: "command", Text: "/raw " + at})
		p.AssertEqual("the room in JSON", reply.Messages[0].Room, "#ops")
		p.PressKeys("/part #ops\n", "/raw "+at+"\n")
		p.AssertShown("you cannot read it")
		p.AssertNotShown("step")
	})
}

func TestProgramsGetWholeMessagesAndDMsInHistory(t *testing.T) {
	for _, pty := range []bool{false, true} {
		fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
			o.Press(o.Bob, "/msg alice psst\r", "/join #lobby\r")
			o.Press(o.Bob, pasteAndSend(buildLog("lobby"))...)
			script := o.H1.OpenShell(o.H1.Dial("alice", "alice"), pty, 0, 0)
			o.Press(script, "", "/search step\r\n", "/history\r\n", "oops\r\n", "/delete\r\n")
			out := script.WaitForText("One message that you sent at 10:30 is deleted.")
			if strings.Count(out, "step 12") != 3 || strings.Count(out, "psst") != 2 || strings.Contains(out, "Deleted") {
				t.Errorf("pty %v:\n%s", pty, out)
			}
		})
	}
}

func TestOtherTerminalShowsDeletionWithoutText(t *testing.T) {
	fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
		here, there := o.H1.LogInToLobby("alice"), o.H2.LogInToLobby("alice")
		o.Press(here, "two\r", "/delete\r")
		here.WaitForText("Deleted: two")
		there.WaitForText("alice deleted a message that they sent at 10:30")
		there.AssertNotShown("Deleted")
	})
}

func TestFeedGapNamesHistoryOfEachPlace(t *testing.T) {
	fronttest.WithSelectionFixture(t, func(p *fronttest.SelectionFixture) {
		p.Cluster.FallBehind()
		p.Post("bob", "ops", "public")
		p.ApplyAsUser("bob", fsm.Post{To: "alice", Text: "psst"})
		p.Cluster.CatchUp(fakecluster.CatchUpFromSnapshot)
		p.WaitIdle()
		p.AssertShown("1 message skipped, /history @bob", "1 message skipped, /history -")
	})
}

func TestMessagesAreFoldedAfterAbsenceButNotAfterQuickFailover(t *testing.T) {
	for away, want := range map[time.Duration]string{0: "step 12 of lobby", 2 * time.Minute: "7 more rows"} {
		fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
			alice := fronttest.StartChatClient(o.T, "alice", o.H1, o.H2)
			o.Press(o.Bob, "/join #lobby\r")
			alice.MakeNodeUnreachable("n2")
			alice.MakeNodeUnreachable("n1")
			o.Press(o.Bob, pasteAndSend(buildLog("lobby"))...)
			synctest.Sleep(away)
			alice.MakeNodeReachable("n2")
			alice.WaitForText(want)
		})
	}
}
