package fakecluster

import (
	"testing"
	"time"

	"moniker/fsm/id"
)

// Sessions call WallTime inside View, which holds a read lock on Mu. If WallTime locked Mu again, it would deadlock
// with a commit that is waiting for the write lock.
func TestWallTimeDoesNotTakeStateLock(t *testing.T) {
	w := New(t)
	want := w.WallTime().Add(time.Hour)
	w.Advance(id.Hour)
	w.WithLock(func() {
		read := make(chan time.Time, 1)
		go func() { read <- w.WallTime() }()
		select {
		case got := <-read:
			if !got.Equal(want) {
				t.Errorf("the clock shows %v, want %v", got, want)
			}
		case <-time.After(time.Minute):
			t.Error("the clock waits for the lock of the state")
		}
	})
}
