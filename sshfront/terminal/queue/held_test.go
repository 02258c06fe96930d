package queue_test

import (
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/sshfront/terminal/queue"
	"moniker/test/support/fronttest"
)

const failedSwitch = "/query nobody\r"

// TestHeldLines types at "moniker chat". In the keys, | is a pause of a second, and ~ is a failover.
func TestHeldLines(t *testing.T) {
	for name, c := range map[string]struct{ keys, inLobby, prompt string }{
		"the doubt lasts":               {failedSwitch + "|one\r|two\r", "", "two"},
		"Enter confirms":                {failedSwitch + "|one\r|\r|two\r", "one two", ""},
		"Ctrl-C drops":                  {failedSwitch + "|one\r|\x03two\r", "two", ""},
		"a switch ends the doubt":       {failedSwitch + "|/join #lobby\rone\r", "one", ""},
		"other commands do not":         {failedSwitch + "|/focus on\r|/part #dev\r|\x1baone\r", "", "one"},
		"nothing is unread":             {"\x1baone\r|two\r", "one two", ""},
		"Backspace opens":               {failedSwitch + "|one\r|\x7fly\r", "only", ""},
		"history confirms nothing":      {"old\r|" + failedSwitch + "|one\r|\x10\x10\x10\r", "old", "old"},
		"held across a switch":          {"one|\x1b2|\x1b1two\r|\x1b2|~|\x1b1|three\r", "two three", "one"},
		"left behind after the doubt":   {failedSwitch + "|one\r|/qeury|\x03|/query bob\r|\x1b1", "", ""},
		"history is carried at once":    {failedSwitch + "|one\r|/join #new\r|~|\x1b1|\x10", "", "one"},
		"command below a carried draft": {"on|\x1b2|\x1b1|~|/msg bob secret\r", "", "on"},
		"undo of an edit":               {"one\r|two\r|/edit 2\r|\x15\x15\x1f!\r", "one! two", ""},
		"yank after another edit":       {"one\r|two\r|/edit 2\r|\x15/edit\r|?\r|\x19!\r", "one! two?", ""},
		"yank of a word of an edit":     {"one\r|two\r|/edit 2\r|\x17\x03\x19!\x01/edit \r", "one one!", ""},
		"newest of equal commands":      {"one\r|\x0f/edit\r|\x03two\r|/edit\r|\x03|~|\x10\r", "one two", "/edit two"},
		"left behind in doubt":          {failedSwitch + "|one\r|/query bob\r|\x1b1", "", ""},
		"Up has such a line":            {"\x1b2|" + failedSwitch + "|one\r|/join #lobby\r|\x10\r", "one", ""},
		"Tab is typing":                 {failedSwitch + "|one\r|\ttwo\r", "", "two"},
		"a DM confirms nothing":         {failedSwitch + "|one\r|\x01/msg bob \r|two\r", "", "two"},
		"yank of other text":            {"onee\r|/edit\r|\x7f\r|two\r|2nd\x15\x19\x01/edit \r", "one 2nd", ""},
		"history after a failover":      {"one\r|two\r|\x0f\x0f/edit 1st\r|\x1b2|~|\x1b1|\x10!\r", "1st! two", ""},
		"held across a failover":        {failedSwitch + "|one\r|~|two\r|\r", "two", ""},
		"a draft is continued":          {"on|\x1b2|~|\x1b1|/who\r|e\r", "one", ""},
		"unless a message followed":     {"one|\x1b2|\x1b1two\r|three\r", "two three", "one"},
		"or a switch failed":            {"one|\x1b9|two\r", "", "two"},
		"below a direct message":        {"/msg bob a\rb\r|c\r", "", "c"},
		"a burst below a held line":     {failedSwitch + "|one\r|/join #lobby\r" + strings.Repeat("x\r", 25), strings.Repeat("x ", 25), ""},
		"a held line starts a doubt":    {"\x1b2|/part\rone\r|two\r", "", "two"},
		"so does a garbled switch":      {"/join #caf\xe9\r|one\r", "", "one"},
		"behind /part":                  {"\x1b2|/part\rone\r", "", "one"},
	} {
		t.Run(name, func(t *testing.T) {
			fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
				alice := fronttest.StartChatClient(o.T, "alice", o.H1, o.H2)
				alice.WaitForText("#lobby alice> ")
				for keys := range strings.SplitSeq(c.keys, "|") {
					if keys == "~" {
						alice.MakeNodeUnreachable("n1")
						alice.WaitForText("reconnected to n2")
					} else {
						o.Press(alice, keys)
					}
				}
				o.AssertAlicePosted("#lobby", strings.Fields(c.inLobby)...)
				o.AssertPrompt(&alice.Out, strings.TrimSpace("#lobby alice> "+c.prompt))
			})
		})
	}
}

func TestEnterConfirmsHeldLineOnlyAfterHalfSecondWithoutEnter(t *testing.T) {
	fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
		alice := o.H1.LogInToLobby("alice")
		o.Press(alice, failedSwitch)
		alice.Type("one\r")
		for range 5 {
			time.Sleep(499 * time.Millisecond)
			alice.Type("\r")
		}
		synctest.Sleep(500 * time.Millisecond)
		o.AssertAlicePosted("#lobby")
		o.Press(alice, "\r")
		o.AssertAlicePosted("#lobby", "one")
	})
}

// An expect script that uses its owner's key must not send the draft of a lost connection.
func TestDraftOfEarlierLoginIsContinuedOnlyAfterGlance(t *testing.T) {
	for pause, want := range map[time.Duration]string{100 * time.Millisecond: "done", time.Second: "half done"} {
		fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
			lost := o.H1.LogInToLobby("alice")
			o.Press(lost, "half ")
			o.H1.Must(lost.In.Close())
			lost.WaitExit()
			alice := o.H1.LogInToLobby("alice")
			alice.WaitForText("alice> half ")
			time.Sleep(pause)
			o.Press(alice, "done\r")
			o.AssertAlicePosted("#lobby", want)
		})
	}
}

func TestRefusedLinesLeaveInOrderEvenFromFullQueue(t *testing.T) {
	fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
		alice := o.H1.LogInToLobby("alice")
		o.Press(alice, "/join #ops\r")
		o.Press(o.Bob, "/mute alice 1h\r")
		var lines []string
		for i := range queue.MaxLines + 1 {
			lines = append(lines, strconv.Itoa(i))
			o.Press(alice, lines[i]+"\r")
		}
		o.Press(alice, "\r")
		o.Press(o.Bob, "/unmute alice\r")
		for range lines {
			o.Press(alice, "\r")
		}
		o.AssertAlicePosted("#ops", lines...)
	})
}

func TestLineBehindSwitchKnowsThatItsRoomWasPrivate(t *testing.T) {
	fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
		alice := o.H1.LogInToLobby("alice")
		o.Press(o.Bob, "/private\r")
		o.Press(alice, "/join #ops\rbetween us")
		o.Press(o.Bob, "/open\r")
		o.Press(alice, "\r")
		alice.WaitForText("#ops was opened to everybody")
		o.AssertAlicePosted("#ops")
	})
}

func TestOpeningRoomHoldsOnlyLinesOfOtherUsers(t *testing.T) {
	for opener, want := range map[string][]string{"alice": {"hello"}, "bob": nil} {
		t.Run(opener, func(t *testing.T) {
			fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
				alice, link := o.H1.LogInPausable("alice")
				o.Press(o.Bob, "/private\r", "/op alice\r")
				o.Press(alice, "/join #ops\r")
				link.Sleep() // alice gives no receipt for the notice.
				o.Press(map[string]*fronttest.User{"alice": alice, "bob": o.Bob}[opener], "/open\r")
				o.Press(alice, "hello\r")
				link.Resume()
				alice.WaitForText(opener + " opened #ops to everybody")
				o.AssertAlicePosted("#ops", want...)
			})
		})
	}
}

func TestOfflineTypingBeginsLineBelowHeldLine(t *testing.T) {
	fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
		alice := fronttest.StartChatClient(o.T, "alice", o.H1)
		o.Press(alice, "", failedSwitch, "one\r")
		alice.MakeNodeUnreachable("n1")
		o.Press(alice, "", "two")
		alice.WaitForText("unsent  one")
		o.AssertPrompt(&alice.Out, "#lobby alice> two")
	})
}

func TestSavedLinesKeepTheirValues(t *testing.T) {
	fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
		alice := o.H1.LogInToLobby("alice")
		o.Press(o.Bob, "/private\r")
		o.Press(alice, "held", "\x1b2", "\x1b1sent\r", "/join #ops\r", "between us")
		dropConnection(alice, o.Cluster, "alice")
		if _, out, _ := o.H1.Exec("alice", "export"); !strings.Contains(out, `["held"],["between us"]`) {
			t.Errorf("the export is %s", out)
		}
		o.Press(o.Bob, "/open\r")
		alice = o.H2.LogIn("alice")
		o.Press(alice, "", "\r", "/join #lobby\r", "new\r")
		alice.WaitForText("#ops was opened to everybody")
		o.AssertAlicePosted("#ops")
		o.AssertAlicePosted("#lobby", "sent", "new")
	})
}
