package overssh

import (
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rsc.io/qr"

	"moniker/fsm"
	"moniker/sshfront"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

var pushTopic = regexp.MustCompile(`moniker-[a-z2-7_]{26}`)

// startTeamServer starts a node with push, whose team has alice, bob and heidi.
func startTeamServer(t *testing.T) *fronttest.Server {
	w := fakecluster.New(t)
	for _, c := range fronttest.TeamCommands("alice", "bob", "heidi") {
		w.MustApply(w.N1.Inc, c)
	}
	return fronttest.StartServer(t, w.N1, func(c *sshfront.Config) {
		c.Push.URL = "https://ntfy.example.org"
	})
}

// enter types lines, and lets virtual time pass after each.
func enter(u *fronttest.User, lines ...string) {
	for _, line := range lines {
		u.Type(line + "\r")
		time.Sleep(2 * time.Second)
	}
}

// logInAsPerson logs a user in at a terminal that answers the probe of character widths.
func logInAsPerson(h *fronttest.Server, name string, width, height int) *fronttest.User {
	return logInAndAnswerProbe(h, name, "xterm-256color", width, height, probeAnswer)
}

func logInAndAnswerProbe(h *fronttest.Server, name, term string, width, height int, answer string) *fronttest.User {
	u := h.NewSession(h.Dial(name, name))
	h.Must(u.Session.Setenv("LANG", "en_US.UTF-8"))
	h.Must(u.Session.RequestPty(term, height, width, nil))
	h.Must(u.Session.Shell())
	time.Sleep(time.Second)
	u.Type(answer)
	time.Sleep(time.Second)
	return u
}

func TestPushAddressAndItsQRCodeShareOneScreen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const height = 23 // a usual window without the status line of tmux
		alice := logInAsPerson(startTeamServer(t), "alice", 80, height)
		enter(alice, "/set push on")
		screen := alice.ScreenWithSize(80, height)
		topic := pushTopic.FindString(screen)
		above, below, _ := strings.Cut(screen, "scan this:\n")
		if !strings.HasSuffix(above, "keep it secret:\nhttps://ntfy.example.org/"+topic+"\nOn Android, install ntfy, open it and allow notifications, and ") {
			t.Fatalf("the screen shows\n%s", screen)
		}
		want, err := qr.Encode("ntfy://ntfy.example.org/"+topic, qr.L)
		if err != nil {
			t.Fatal(err)
		}
		const margin = 2
		rows := strings.Split(below, "\n")
		for y := range want.Size + 2*margin {
			cells := []rune(rows[y/2] + strings.Repeat(" ", 80))
			for x := range want.Size + 2*margin {
				isBlack := cells[x] == '█' || cells[x] == []rune("▀▄")[y%2]
				if isBlack != want.Black(x-margin, y-margin) {
					t.Fatalf("module %d, %d is wrong in\n%s", x, y, screen)
				}
			}
		}
	})
}

func TestStepsOfSubscriptionFitUsualWindow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		alice := logInAsPerson(startTeamServer(t), "alice", 80, 24)
		enter(alice, "/set push on")
		if screen := alice.ScreenWithSize(80, 24); !strings.Contains(screen, "lock your phone and type /notify test.") {
			t.Errorf("the screen shows\n%s", screen)
		}
	})
}

func TestQRCodeIsDrawnOnlyWhereItCanBeScanned(t *testing.T) {
	const term, in256, in16 = "xterm-256color", "\x1b[38;5;16;48;5;231m ", "\x1b[30;107m "
	for name, c := range map[string]struct {
		term          string
		width, height int
		answer, first string
		colours       string // empty if the code is left out
	}{
		"smallest window":  {term, 37, 22, probeAnswer, "", in256},
		"16 colours":       {"xterm", 80, 24, probeAnswer, "", in16},
		"light theme":      {term, 80, 24, probeAnswer, "/set theme light", in256},
		"too narrow":       {term, 36, 24, probeAnswer, "", ""},
		"too low":          {term, 80, 21, probeAnswer, "", ""},
		"no colours":       {term, 80, 24, probeAnswer, "/set colour off", ""},
		"mono":             {"vt100", 80, 24, probeAnswer, "", ""},
		"wide characters":  {term, 80, 24, "\x1b[1;4R", "", ""},
		"not UTF-8":        {term, 80, 24, "\x1b[1;5R", "", ""},
		"no cursor report": {term, 80, 24, "", "", in256},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				alice := logInAndAnswerProbe(startTeamServer(t), "alice", c.term, c.width, c.height, c.answer)
				enter(alice, c.first, "/set push on")
				out := alice.Out.String()
				isDrawn := strings.Contains(out, "█")
				if isDrawn != (c.colours != "") || isDrawn != strings.Contains(out, "Android") || !strings.Contains(out, c.colours) {
					t.Errorf("the terminal got %q", out)
				}
				alice.WaitForText("https://ntfy.example.org/" + pushTopic.FindString(out) + "\r\n")
			})
		})
	}
}

func TestQRCodeFollowsOnlyAddressThatIsSafeToUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := startTeamServer(t)
		alice, other := logInAsPerson(h, "alice", 80, 24), logInAsPerson(h, "alice", 80, 24)
		want := func(line string, codes int) {
			t.Helper()
			before := len(alice.Out.String())
			enter(alice, line)
			if got := strings.Count(alice.Out.String()[before:], "scan this"); got != codes {
				t.Errorf("%s draws %d codes", line, got)
			}
		}
		want("/set push", 0)
		want("/set push on", 1)
		want("/set push", 1)
		laptop := testkey.ID("laptop").First()
		h.Cluster.MustApply(h.Cluster.N1.Inc, fsm.AssignKey{Who: testkey.ID("alice"), Key: laptop})
		h.Cluster.MustApply(h.Cluster.N1.Inc, fsm.RevokeKey{Who: testkey.ID("alice"), Key: laptop})
		want("/set push", 0)
		want("/set push text", 1)
		want("/set push off", 0)
		other.AssertNotShown("█")
	})
}

func TestNotifyTestTriesDesktopBesidePushOnlyIfItIsOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		alice := logInAsPerson(startTeamServer(t), "alice", 80, 24)
		enter(alice, "/set push on", "/notify test")
		alice.WaitForText("has accepted a test push")
		alice.AssertNotShown("three forms")
		enter(alice, "/set desktop on", "/notify test")
		alice.WaitForText("three forms")
	})
}
