package session

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// withBlockedWrite runs f while alice's session is blocked writing a message. Calling unblock lets the write finish.
func withBlockedWrite(t *testing.T, f func(t *testing.T, r *testEnv, alice *testUser, unblock func())) {
	t.Helper()
	withLaggingNode(t, func(t *testing.T, r *testEnv, alice *testUser) {
		hold := make(chan struct{})
		alice.hold.Store(&hold)
		r.postAsBob("first")
		if alice.outputContains("first") || !alice.session.standby.vacant.Load() {
			t.Error("the session is not in a write of its own")
		}
		f(t, r, alice, func() { close(hold) })
	})
}

func TestUserCanPostWhileWriteIsBlocked(t *testing.T) {
	withBlockedWrite(t, func(t *testing.T, r *testEnv, alice *testUser, unblock func()) {
		alice.typeInput("second\r")
		if got := r.postedTexts("#ops"); got != "first|second" {
			t.Errorf("said: %q", got)
		}
		r.postAsBob("third")
		unblock()
		synctest.Wait()
		r.postAsBob("fourth")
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

func TestShutdownDetachesSessionWhileWriteIsBlocked(t *testing.T) {
	withBlockedWrite(t, func(t *testing.T, r *testEnv, alice *testUser, unblock func()) {
		alice.stop()
		<-time.After(drainTimeout) // The session waits this long to find out what its client has read.
		synctest.Wait()
		if alice.session.base.user.Seat().Holds().Attached {
			t.Error("the session has not left its seat")
		}
		unblock()
		if !alice.outputContains("n2 is stopping") || !alice.hasEnded() || alice.status != exitBroken {
			t.Errorf("exit status %d after:\n%s", alice.status, alice.out.String())
		}
	})
}
