package lookup_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/test/support/fronttest"
)

// runWithTailFollow runs f while alice runs `tail -f` and bob is connected to #ops.
func runWithTailFollow(t *testing.T, f func(s *fronttest.Fixture, h *fronttest.Server, bob *fronttest.User)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := fronttest.NewFixture(t, fronttest.InterfaceByName("tail -f"))
		h := fronttest.StartServer(t, s.Cluster.N2, nil)
		s.Open(s.Interface, s.MustDial(), "ops")
		bob := h.LogInWithKey("bob", "bob", false)
		bob.Type("/join #ops\n")
		s.WaitIdle()
		f(s, h, bob)
	})
}

// outputAfterTyping returns what a user is shown after they have typed a line.
func outputAfterTyping(p *fronttest.User, line string) string {
	p.Out.Clear()
	p.Type(line + "\n")
	synctest.Wait()
	return p.Out.String()
}

func TestTailFollowDoesNotShowUserAsOnline(t *testing.T) {
	runWithTailFollow(t, func(s *fronttest.Fixture, h *fronttest.Server, bob *fronttest.User) {
		for _, list := range []string{"/who", "/names", "/join #spare"} {
			if got := outputAfterTyping(bob, list); strings.Contains(got, "alice") || !strings.Contains(got, "carol") {
				s.Errorf("%s shows\n%s", list, got)
			}
		}
		for _, line := range []string{"/msg alice hello", "/query alice"} {
			if got := outputAfterTyping(bob, line); !strings.Contains(got, "is offline") {
				s.Errorf("%s shows\n%s", line, got)
			}
		}
		for command, want := range map[string]string{"who": "carol", "whois alice": "alice",
			"whois --json alice": `"sessions":[],"away_ms":null`, "rooms --json": `"members":3,"connected":2`} {
			if _, got, _ := h.Exec("bob", command); !strings.Contains(got, want) || strings.Contains(got, "n1") || strings.Contains(got, "away,") {
				s.Errorf("%s shows\n%s", command, got)
			}
		}
		h.LogInWithKey("alice", "mallory", true).WaitForText("a script of its owner keeps it")
	})
}

func TestLoginsAndLogoutsAreAnnouncedWhileTailRuns(t *testing.T) {
	runWithTailFollow(t, func(s *fronttest.Fixture, h *fronttest.Server, bob *fronttest.User) {
		announced := func(step, want string) {
			s.Helper()
			s.WaitIdle()
			if _, got, _ := strings.Cut(bob.Out.String(), "--  "); strings.TrimSpace(got) != want {
				s.Errorf("after %s bob sees %q, want %q", step, got, want)
			}
			bob.Out.Clear()
		}
		s.Cluster.AdvanceAndRenew(id.Hour)
		bob.Out.Clear()
		first := h.LogIn("alice")
		announced("the first login", "alice joined")
		second := h.LogIn("alice")
		announced("a second terminal", "")
		second.Type("/quit\r")
		announced("its /quit", "")
		first.Type("/quit\r")
		announced("the last /quit", "alice left")
		first = h.LogIn("alice")
		announced("a login after /quit", "alice joined")
		first.Client.Close()
		announced("a lost connection", "")
		first = h.LogIn("alice")
		announced("a return at once", "")
		first.Type("/quit\r")
		announced("/quit", "alice left")
		s.ApplyAdmin(fsm.Kick{Session: s.Sessions()[0].ID})
		s.Cluster.AdvanceAndRenew(id.Hour)
		announced("the end of the reader and of the grace period", "")
	})
}

func TestTailFollowDoesNotAffectLastSeenOrAwayStatus(t *testing.T) {
	runWithTailFollow(t, func(s *fronttest.Fixture, h *fronttest.Server, _ *fronttest.User) {
		alice := h.LogIn("alice")
		alice.Type("/join #ops\r")
		s.WaitIdle()
		s.Post("bob", "ops", "good night")
		s.WaitIdle()
		alice.Type("/away dinner\r")
		s.Wait(5 * time.Second)
		alice.Client.Close()
		s.WaitIdle()
		s.Cluster.AdvanceAndRenew(id.Hour)
		s.Post("bob", "ops", "good morning")
		h.LogIn("alice").WaitForText("since you left at 10:30")
		s.WaitIdle()
		if a, is := s.Cluster.AwayStatus("alice"); is {
			s.Errorf("alice is still away: %+v", a)
		}
	})
}
