package sshfront

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
)

// withReader runs f while alice has a `tail -f` and bob is at a terminal in #ops.
func withReader(t *testing.T, f func(s *scene, h *testServer, bob *testUser)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newScene(t, wayNamed("tail -f"))
		h := startServer(t, s.w.n2, nil)
		s.open(s.way, s.connection(), "ops")
		bob := h.come("bob", "bob", false)
		bob.types("/join #ops\n")
		s.settle()
		f(s, h, bob)
	})
}

// answerTo returns what a user is shown after they have typed a line.
func (p *testUser) answerTo(line string) string {
	p.out.Clear()
	p.types(line + "\n")
	synctest.Wait()
	return p.out.String()
}

func TestReaderDoesNotMakeItsUserLookPresent(t *testing.T) {
	withReader(t, func(s *scene, h *testServer, bob *testUser) {
		for _, list := range []string{"/who", "/names", "/join #spare"} {
			if got := bob.answerTo(list); strings.Contains(got, "alice") || !strings.Contains(got, "carol") {
				s.Errorf("%s shows\n%s", list, got)
			}
		}
		for _, line := range []string{"/msg alice hello", "/query alice"} {
			if got := bob.answerTo(line); !strings.Contains(got, "is not connected") {
				s.Errorf("%s shows\n%s", line, got)
			}
		}
		for command, want := range map[string]string{"who": "carol", "whois alice": "alice", "whois --json alice": `"sessions":[],"away_ms":null`, "rooms --json": `"members":3,"connected":2`} {
			if _, got, _ := h.runs("bob", command); !strings.Contains(got, want) || strings.Contains(got, "n1") || strings.Contains(got, "away,") {
				s.Errorf("%s shows\n%s", command, got)
			}
		}
		h.come("alice", "mallory", true).sees("a script of its owner keeps it")
	})
}

func TestLoginsAndLogoutsBesideAReaderAreAnnounced(t *testing.T) {
	withReader(t, func(s *scene, h *testServer, bob *testUser) {
		announced := func(step, want string) {
			s.Helper()
			s.settle()
			if _, got, _ := strings.Cut(bob.out.String(), "--  "); strings.TrimSpace(got) != want {
				s.Errorf("after %s bob sees %q, want %q", step, got, want)
			}
			bob.out.Clear()
		}
		s.w.pass(id.Hour)
		bob.out.Clear()
		first := h.arrive("alice")
		announced("the first login", "alice joined")
		second := h.arrive("alice")
		announced("a second terminal", "")
		second.types("/quit\r")
		announced("its /quit", "")
		first.types("/quit\r")
		announced("the last /quit", "alice left")
		first = h.arrive("alice")
		announced("a login after /quit", "alice joined")
		first.client.Close()
		announced("a lost connection", "")
		first = h.arrive("alice")
		announced("a return at once", "")
		first.types("/quit\r")
		announced("/quit", "alice left")
		s.operate(fsm.Kick{Session: s.sessions()[0].ID})
		s.w.pass(id.Hour)
		announced("the end of the reader and of the grace period", "")
	})
}

func TestReaderChangesNeitherTheLastVisitNorAway(t *testing.T) {
	withReader(t, func(s *scene, h *testServer, _ *testUser) {
		alice := h.arrive("alice")
		alice.types("/join #ops\r")
		s.settle()
		s.says("bob", "ops", "good night")
		alice.types("/away dinner\r")
		s.wait(5 * time.Second)
		alice.client.Close()
		s.settle()
		s.w.pass(id.Hour)
		s.says("bob", "ops", "good morning")
		h.arrive("alice").sees("since you left at 10:30")
		s.settle()
		if a, is := s.w.away("alice"); is {
			s.Errorf("alice is still away: %+v", a)
		}
	})
}
