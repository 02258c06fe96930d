package online_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/internal/fronttest"
)

// withReader runs f while alice has a `tail -f` and bob is at a terminal in #ops.
func withReader(t *testing.T, f func(s *fronttest.Scene, h *fronttest.Server, bob *fronttest.User)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := fronttest.NewScene(t, fronttest.WayNamed("tail -f"))
		h := fronttest.StartServer(t, s.World.N2, nil)
		s.Open(s.Way, s.Connection(), "ops")
		bob := h.Come("bob", "bob", false)
		bob.Types("/join #ops\n")
		s.Settle()
		f(s, h, bob)
	})
}

// answerTo returns what a user is shown after they have typed a line.
func answerTo(p *fronttest.User, line string) string {
	p.Out.Clear()
	p.Types(line + "\n")
	synctest.Wait()
	return p.Out.String()
}

func TestReaderDoesNotMakeItsUserLookPresent(t *testing.T) {
	withReader(t, func(s *fronttest.Scene, h *fronttest.Server, bob *fronttest.User) {
		for _, list := range []string{"/who", "/names", "/join #spare"} {
			if got := answerTo(bob, list); strings.Contains(got, "alice") || !strings.Contains(got, "carol") {
				s.Errorf("%s shows\n%s", list, got)
			}
		}
		for _, line := range []string{"/msg alice hello", "/query alice"} {
			if got := answerTo(bob, line); !strings.Contains(got, "is not connected") {
				s.Errorf("%s shows\n%s", line, got)
			}
		}
		for command, want := range map[string]string{"who": "carol", "whois alice": "alice", "whois --json alice": `"sessions":[],"away_ms":null`, "rooms --json": `"members":3,"connected":2`} {
			if _, got, _ := h.Runs("bob", command); !strings.Contains(got, want) || strings.Contains(got, "n1") || strings.Contains(got, "away,") {
				s.Errorf("%s shows\n%s", command, got)
			}
		}
		h.Come("alice", "mallory", true).Sees("a script of its owner keeps it")
	})
}

func TestLoginsAndLogoutsBesideAReaderAreAnnounced(t *testing.T) {
	withReader(t, func(s *fronttest.Scene, h *fronttest.Server, bob *fronttest.User) {
		announced := func(step, want string) {
			s.Helper()
			s.Settle()
			if _, got, _ := strings.Cut(bob.Out.String(), "--  "); strings.TrimSpace(got) != want {
				s.Errorf("after %s bob sees %q, want %q", step, got, want)
			}
			bob.Out.Clear()
		}
		s.World.Pass(id.Hour)
		bob.Out.Clear()
		first := h.Arrive("alice")
		announced("the first login", "alice joined")
		second := h.Arrive("alice")
		announced("a second terminal", "")
		second.Types("/quit\r")
		announced("its /quit", "")
		first.Types("/quit\r")
		announced("the last /quit", "alice left")
		first = h.Arrive("alice")
		announced("a login after /quit", "alice joined")
		first.Client.Close()
		announced("a lost connection", "")
		first = h.Arrive("alice")
		announced("a return at once", "")
		first.Types("/quit\r")
		announced("/quit", "alice left")
		s.Operate(fsm.Kick{Session: s.Sessions()[0].ID})
		s.World.Pass(id.Hour)
		announced("the end of the reader and of the grace period", "")
	})
}

func TestReaderChangesNeitherTheLastVisitNorAway(t *testing.T) {
	withReader(t, func(s *fronttest.Scene, h *fronttest.Server, _ *fronttest.User) {
		alice := h.Arrive("alice")
		alice.Types("/join #ops\r")
		s.Settle()
		s.Says("bob", "ops", "good night")
		alice.Types("/away dinner\r")
		s.Wait(5 * time.Second)
		alice.Client.Close()
		s.Settle()
		s.World.Pass(id.Hour)
		s.Says("bob", "ops", "good morning")
		h.Arrive("alice").Sees("since you left at 10:30")
		s.Settle()
		if a, is := s.World.Away("alice"); is {
			s.Errorf("alice is still away: %+v", a)
		}
	})
}
