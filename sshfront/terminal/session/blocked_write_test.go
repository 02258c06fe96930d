package session

import (
	"runtime"
	"strings"
	"sync/atomic"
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
		if alice.outputContains("first") || alice.session.base.screen.Out.WaitDrained(time.Millisecond) {
			t.Error("the session is not blocked in a write")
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

// No virtual time passes, so no timer can be what frees the reader. The Go scheduler has one core to give.
func TestHundredsOfBlockedWritesDoNotDelayReader(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	synctest.Test(t, func(t *testing.T) {
		crowd := newTerminalCrowd(t)
		defer crowd.close()
		unblock := make(chan struct{})
		defer close(unblock)
		var blocked, read atomic.Int64
		for range 500 {
			crowd.add(func() {
				blocked.Add(1)
				<-unblock
			})
		}
		crowd.add(func() { read.Add(1) })
		for line := range int64(3) {
			crowd.post(1)
			synctest.Wait()
			if blocked.Load() != 500 || read.Load() != line+1 {
				t.Fatalf("with %d blocked writes, the reader has %d of %d messages", blocked.Load(), read.Load(), line+1)
			}
		}
	})
}
