package replica

import (
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// pausesOf returns how long a snapshot pauses whose pieces take 10 ms each. The node applies so many messages during each.
func pausesOf(t *testing.T, m *Machine, pieces int, messages int64) (paused time.Duration) {
	snapshot, err := m.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	for range pieces {
		<-time.After(10 * time.Millisecond)
		m.messages.Add(messages)
		began := time.Now()
		if err := snapshot.(*snapshotWriter).pause(); err != nil {
			t.Fatal(err)
		}
		paused += time.Since(began)
	}
	return paused
}

func TestSnapshotPausesOnlyWhileUsersWriteAndNotForEver(t *testing.T) {
	for name, c := range map[string]struct {
		pieces      int
		messages    int64
		eraseWithin time.Duration
		want        time.Duration
	}{
		"a quiet node":         {100, 0, time.Hour, 0},
		"a busy node":          {100, 1, time.Hour, pauseFactor * time.Second},
		"a huge state":         {10_000, 1, time.Hour, maxPauses},
		"a short erase.within": {100, 1, 64 * time.Second, time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := newTestMachine(t).machine
			m.sum.Store(&Summary{EraseWithin: c.eraseWithin})
			if got := pausesOf(t, m, c.pieces, c.messages); got != c.want {
				t.Errorf("%s: it pauses for %v, and not %v", name, got, c.want)
			}
		})
	}
}

func TestSnapshotEndsAtAnyPieceWhenTheNodeStops(t *testing.T) {
	image := newTestMachine(t).machine.Image()
	var writing, reading bool
	for stopAt := 1; ; stopAt++ {
		pieces := 0
		_, err := writeChecked(io.Discard, image, func() error {
			pieces++
			if pieces >= stopAt {
				return errStops
			}
			return nil
		})
		if pieces < stopAt {
			break
		}
		if !errors.Is(err, errStops) || strings.Contains(err.Error(), "bug") {
			t.Fatalf("a stop at piece %d gives %v", stopAt, err)
		}
		if strings.HasPrefix(err.Error(), "read the snapshot") {
			reading = true
		} else {
			writing = true
		}
	}
	if !writing || !reading {
		t.Errorf("it pauses while it writes: %v; while it reads: %v", writing, reading)
	}
}
