package replica

import (
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// measureSnapshotPauses returns the total pause time of a simulated snapshot. Each chunk takes 10 ms, during which
// the node applies the given number of messages.
func measureSnapshotPauses(t *testing.T, m *Machine, chunks int, messages int64) (paused time.Duration) {
	snapshot, err := m.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	for range chunks {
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

func TestSnapshotPausesOnlyUnderLoadAndWithinBudget(t *testing.T) {
	for name, c := range map[string]struct {
		pieces      int
		messages    int64
		eraseWithin time.Duration
		want        time.Duration
	}{
		"a quiet node":         {100, 0, time.Hour, 0},
		"a busy node":          {100, 1, time.Hour, pauseFactor * time.Second},
		"a huge state":         {10_000, 1, time.Hour, maxTotalPause},
		"a short erase.within": {100, 1, 64 * time.Second, time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := newTestMachine(t).machine
			m.summary.Store(&Summary{EraseWithin: c.eraseWithin})
			if got := measureSnapshotPauses(t, m, c.pieces, c.messages); got != c.want {
				t.Errorf("%s: it pauses for %v, and not %v", name, got, c.want)
			}
		})
	}
}

func TestSnapshotAbortsAtAnyChunkWhenNodeStops(t *testing.T) {
	image := newTestMachine(t).machine.Image()
	var writing, reading bool
	for stopAt := 1; ; stopAt++ {
		chunks := 0
		_, err := writeAndVerifySnapshot(io.Discard, image, func() error {
			chunks++
			if chunks >= stopAt {
				return errNodeStopping
			}
			return nil
		})
		if chunks < stopAt {
			break
		}
		if !errors.Is(err, errNodeStopping) || strings.Contains(err.Error(), "bug") {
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
