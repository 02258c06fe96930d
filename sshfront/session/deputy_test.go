package session

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// stuckTest runs f while alice's session is stuck in the write of a message, which free ends.
func stuckTest(t *testing.T, f func(t *testing.T, r *run, alice *user, free func())) {
	t.Helper()
	lagTest(t, func(t *testing.T, r *run, alice *user) {
		hold := make(chan struct{})
		alice.hold.Store(&hold)
		r.bobSays("first")
		if alice.shows("first") || !alice.talk.deputy.vacant.Load() {
			t.Error("the session is not in a write of its own")
		}
		f(t, r, alice, func() { close(hold) })
	})
}

func TestUserSpeaksWhileAWriteIsStuck(t *testing.T) {
	stuckTest(t, func(t *testing.T, r *run, alice *user, free func()) {
		alice.types("second\r")
		if got := r.texts("#ops"); got != "first|second" {
			t.Errorf("said: %q", got)
		}
		r.bobSays("third")
		free()
		synctest.Wait()
		r.bobSays("fourth")
		synctest.Wait()
		screen, at := alice.out.String(), 0
		for _, line := range []string{"bob  first", "alice  second", "bob  third", "bob  fourth"} {
			if strings.Count(screen, line) != 1 || strings.Index(screen, line) < at {
				t.Fatalf("%q is not shown once and in order:\n%s", line, screen)
			}
			at = strings.Index(screen, line)
		}
	})
}

func TestSessionLeavesWhileAWriteIsStuck(t *testing.T) {
	stuckTest(t, func(t *testing.T, r *run, alice *user, free func()) {
		alice.stop()
		<-time.After(maxSettle) // for which it tries to learn what its client has read
		synctest.Wait()
		if alice.talk.base.user.Seat().Holds().Attached {
			t.Error("the session has not left its seat")
		}
		free()
		if !alice.shows("n2 is stopping") || !alice.ended() || alice.status != exitBroken {
			t.Errorf("exit status %d after:\n%s", alice.status, alice.out.String())
		}
	})
}
