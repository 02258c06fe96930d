package exec_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/setting"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

// startAndHangUp starts a command, and closes the connection without waiting for the exit status.
func startAndHangUp(f *fronttest.Fixture, command string, signals ...ssh.Signal) {
	c := f.MustDial()
	defer c.Close()
	s, err := c.NewSession()
	f.Must(err)
	s.Stdin = strings.NewReader("piped\n")
	f.Must(s.Start(command))
	for _, signal := range signals {
		f.Must(s.Signal(signal))
	}
	f.Wait(0)
}

func TestSendWithTextOutlivesHangUpByTwoSeconds(t *testing.T) {
	for name, c := range map[string]struct {
		command string
		login   time.Duration
		signals []ssh.Signal
		want    string
	}{
		"in time":       {"send ops hello", 1900 * time.Millisecond, nil, "hello"},
		"too late":      {"send ops hello", 2100 * time.Millisecond, nil, ""},
		"unread output": {"send --json --lines ops one\ntwo", time.Second, nil, "one | two"},
		"piped text":    {"send ops -", time.Second, nil, ""},
		"interrupted":   {"send ops hello", time.Second, []ssh.Signal{ssh.SIGINT}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			fronttest.WithFixture(t, func(f *fronttest.Fixture) {
				f.Cluster.PauseCommits()
				startAndHangUp(f, c.command, c.signals...)
				f.Wait(c.login)
				f.Cluster.ResumeCommits()
				f.Wait(time.Minute)
				f.AssertOpsRoomHistory(c.want)
				f.AssertEqual("sessions", len(f.Sessions()), 0)
			})
		})
	}
}

func TestHastySendsShareTheSessionLimit(t *testing.T) {
	fronttest.WithFixture(t, func(f *fronttest.Fixture) {
		f.Cluster.Set(setting.LimitSessions, 2)
		f.Cluster.PauseCommits()
		for n := range 6 {
			startAndHangUp(f, fmt.Sprint("send ops line ", n))
		}
		f.Cluster.ResumeCommits()
		f.Wait(time.Minute)
		f.AssertEqual("messages", len(f.TextsPostedByAlice("ops")), 6)
	})
}

func TestHangUpDoesNotPassRateLimit(t *testing.T) {
	fronttest.WithFixture(t, func(f *fronttest.Fixture) {
		f.Cluster.Set(setting.RateBurst, 3)
		f.Cluster.Set(setting.RateLines, 40) // one more line after 1.5 s
		for n := range 8 {
			startAndHangUp(f, fmt.Sprint("send ops line ", n))
		}
		f.Wait(time.Minute)
		f.AssertEqual("messages", len(f.TextsPostedByAlice("ops")), 4)
	})
}

// Only the front end enforces the ban of a network.
func TestHangUpDoesNotPassBan(t *testing.T) {
	for _, subject := range []string{string(testkey.ID("alice")), fronttest.AliceAddress + "/32"} {
		t.Run(subject, func(t *testing.T) {
			fronttest.WithFixture(t, func(f *fronttest.Fixture) {
				f.Cluster.PauseCommits()
				startAndHangUp(f, "send ops hello")
				f.ApplyAdmin(fsm.Ban{What: ban.Out, Subject: subject})
				f.WaitIdle()
				f.Cluster.ResumeCommits()
				f.Wait(time.Minute)
				f.AssertOpsRoomHistory("")
			})
		})
	}
}
