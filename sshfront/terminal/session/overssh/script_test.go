package overssh

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

// startScript logs alice in with a pty that has neither size nor modes, and sends input ahead of the prompt.
func startScript(o fronttest.TwoNodeFixture, input string) *fronttest.User {
	script := o.H1.NewSession(o.H1.Dial("alice", "alice"))
	o.H1.Must(script.Session.RequestPty("xterm", 0, 0, nil))
	script.Type(input)
	o.H1.Must(script.Session.Shell())
	o.Press(script, "")
	return script
}

func TestScriptWithPtyDeliversItsLines(t *testing.T) {
	for name, c := range map[string]struct {
		input   string
		inLobby []string
		status  int
	}{
		"line feeds":            {"one\n\ntwo", []string{"one", "two"}, 0},
		"line break":            {"one\ntwo\rthree\n", []string{"one\ntwo"}, 1},
		"direct message":        {"/msg bob one\rtwo\r", []string{"two"}, 0},
		"refused message":       {"/msg nobody one\ntwo\n", []string{"two"}, 1},
		"more than a queue":     {strings.Repeat("x\n", 45), slices.Repeat([]string{"x"}, 45), 0},
		"refused switch":        {"/join #a,#b\n" + strings.Repeat("x\n", 45) + "/quit\n", nil, 1},
		"switch after all":      {"/join #a,#b\nheld\n/join #dev\n", nil, 1},
		"behind a refused line": {"/join #a,#b\nheld\n/join #lobby\n" + strings.Repeat("x\n", 45), slices.Repeat([]string{"x"}, 45), 1},
		"not UTF-8":             {"one\ncaf\xe9\n", nil, 1},
		"too long":              {strings.Repeat("line\n", 4000), nil, 1},
	} {
		t.Run(name, func(t *testing.T) {
			fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
				script := startScript(o, c.input)
				o.H1.Must(script.In.Close())
				if status := script.WaitExit(); status != c.status {
					o.T.Errorf("exit status %d", status)
				}
				o.AssertAlicePosted("#lobby", c.inLobby...)
			})
		})
	}
}

func TestScriptFailsIfClusterRefusesItsDirectMessage(t *testing.T) {
	fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
		o.MustApply(o.N1.Inc, fsm.Ban{What: ban.Mute, Subject: string(testkey.ID("alice"))})
		script := startScript(o, "/msg bob one\r")
		o.H1.Must(script.In.Close())
		if status := script.WaitExit(); status != 1 {
			o.T.Errorf("exit status %d after\n%s", status, script.Out.String())
		}
	})
}

func TestEmptyRowsOfScriptConfirmNothing(t *testing.T) {
	fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
		script := o.H1.LogInToLobby("alice")
		for _, row := range []string{"/join #a,#b", "one", "", "", "", "\ttwo"} {
			script.Type(row + "\r")
			synctest.Sleep(200 * time.Millisecond)
		}
		o.AssertAlicePosted("#lobby")
	})
}

func TestRefusedLineOfScriptNeverReturns(t *testing.T) {
	fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
		o.Press(startScript(o, "/query nobody\rsecret\r"), "\r", "after a pause\r", "\r", "/join #lobby\r", "public\r", "\r")
		o.AssertAlicePosted("#lobby", "public")
	})
}

func TestScriptLeavesSavedDraftAlone(t *testing.T) {
	fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
		alice := o.H1.LogInToLobby("alice")
		o.Press(alice, "/join #dev\r", "unfinished")
		alice.Client.Close()
		o.Press(o.Bob, "")
		script := startScript(o, "hi\n")
		o.H1.Must(script.In.Close())
		script.WaitExit()
		o.AssertAlicePosted("#dev", "hi")
		o.H1.LogIn("alice").WaitForText("#dev alice> unfinished")
	})
}

func TestScriptDraftIsNotEnteredAfterKick(t *testing.T) {
	fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
		alice := o.H1.LogInToLobby("alice")
		o.Press(alice, "/join #ops\r", "here\r", "/quit\r")
		script := startScript(o, "for ops\n")
		o.Press(o.Bob, "/kick alice\r")
		o.H1.Must(script.In.Close())
		script.WaitForText("Not sent: for ops")
		o.AssertAlicePosted("#lobby")
	})
}

func TestLineFeedIsNotExplainedAfterFailover(t *testing.T) {
	fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
		alice := fronttest.StartChatClient(o.T, "alice", o.H1, o.H2)
		alice.WaitForText("#lobby alice> ")
		o.Press(alice, "first\r")
		alice.MakeNodeUnreachable("n1")
		alice.WaitForText("reconnected to n2")
		o.Press(alice, "one\n", "two\r")
		o.AssertAlicePosted("#lobby", "first", "one\ntwo")
		if shown := alice.WaitForText("two"); strings.Contains(shown, "A line feed begins") {
			t.Errorf("alice is shown\n%s", shown)
		}
	})
}

func TestLineFeedIsExplainedOnceUntilCarriageReturnIsSent(t *testing.T) {
	const pasteStart = "\x1b[200~"
	for first, want := range map[string]int{"": 1, "\r": 0, pasteStart: 0, pasteStart + "a\nb": 0} {
		fronttest.WithTwoNodes(t, func(o fronttest.TwoNodeFixture) {
			alice := o.H1.LogInToLobby("alice")
			o.Press(alice, first, "one\n", "two\n")
			if got := strings.Count(alice.Out.String(), "(Ctrl-M)"); got != want {
				t.Errorf("after %q the hint is shown %d times", first, got)
			}
		})
	}
}
