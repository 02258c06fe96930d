package backupset

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm/archival"
)

// checkFailure checks that the cause of the schedule's failure contains want, or that the schedule works if want is "".
func (n *testNode) checkFailure(t *testing.T, want string) {
	t.Helper()
	synctest.Wait()
	if cause, _ := n.Stats.ScheduleFailure(); !strings.Contains(cause, want) || (cause == "") != (want == "") {
		t.Errorf("the cause of the failure is %q, want %q", cause, want)
	}
}

// failUntilRepaired sets a hook of a schedule to return err. The returned function ends the fault.
func failUntilRepaired(hook *func() error, err error) (repair func()) {
	var repaired atomic.Bool
	*hook = func() error {
		if repaired.Load() {
			return nil
		}
		return err
	}
	return func() { repaired.Store(true) }
}

func TestFailedBackupIsReportedAndRetriedWithoutPruning(t *testing.T) {
	for _, c := range []struct {
		cause  string
		retry  time.Duration
		inject func(*testing.T, *Schedule) (repair func())
	}{
		{"create or mount", pollInterval, func(t *testing.T, s *Schedule) func() {
			s.Dir = filepath.Join(s.Dir, "missing")
			return func() { must(t, os.Mkdir(s.Dir, 0o700)) }
		}},
		{"free some space", maxRetryDelay, func(_ *testing.T, s *Schedule) func() {
			return failUntilRepaired(&s.CheckSpace, syscall.ENOSPC)
		}},
		{"no majority", pollInterval, func(_ *testing.T, s *Schedule) func() {
			var read func() error
			s.Sync = func(context.Context) error { return read() }
			return failUntilRepaired(&read, errors.New("no majority"))
		}},
	} {
		synctest.Test(t, func(t *testing.T) {
			dir := t.TempDir()
			old := createFiles(t, dir, backupName(time.Now(), -3), backupName(time.Now(), -2))
			n := newTestNode(t, dir, "n1")
			n.Keep = 1
			repair := c.inject(t, n.Schedule)
			n.start(t)
			advanceTime(testInterval)
			n.Stats.RecordSuccess(time.Now()) // as after `admin backup`
			n.checkFailure(t, c.cause)
			checkFiles(t, dir, old...)
			attempts := int64(testInterval / c.retry)
			if _, failures := n.Stats.Values(); failures < attempts || failures > attempts+8 {
				t.Errorf("%s: %d failures", c.cause, failures)
			}

			repair()
			_, retryIn := n.Stats.ScheduleFailure()
			if retryIn <= 0 || retryIn > c.retry {
				t.Errorf("%s: the next attempt is in %v", c.cause, retryIn)
			}
			advanceTime(retryIn + time.Second)
			n.checkFailure(t, "")
			n.stop()
			if !strings.Contains(n.log.String(), c.cause) {
				t.Errorf("want %q in\n%s", c.cause, &n.log)
			}
		})
	}
}

func TestBackupOfAnotherNodeInSharedDirEndsFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		n := newTestNode(t, dir, "n1")
		failUntilRepaired(&n.CheckSpace, syscall.ENOSPC)
		n.start(t)
		advanceTime(2 * time.Second)
		n.checkFailure(t, "free some space")
		newTestNode(t, dir, "n2").runFor(t, time.Minute)
		n.checkFailure(t, "")
	})
}

func TestBackupSlowerThanIntervalEndsFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newTestNode(t, t.TempDir(), "n1")
		n.Interval = time.Second / 2
		n.Stats.RecordScheduleFailure("earlier", 0)
		n.runFor(t, 2*time.Second)
		n.checkFailure(t, "")
	})
}

func TestHungBackupFailsUntilItContinues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, unblock := newTestNode(t, t.TempDir(), "n1"), make(chan struct{})
		n.CheckSpace = func() error {
			<-unblock
			return nil
		}
		n.start(t)
		advanceTime(abandonAfter - time.Second)
		n.checkFailure(t, "")
		advanceTime(pollInterval + time.Second)
		n.checkFailure(t, "no progress for over 5 minutes")
		_, before := n.Stats.Values()
		advanceTime(maxRetryDelay)
		if _, after := n.Stats.Values(); after == before {
			t.Error("the count of failures stands still, so the alert would end")
		}
		close(unblock)
		n.checkFailure(t, "")
	})
}

func TestSlowBackupThatMakesProgressDoesNotFail(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newTestNode(t, t.TempDir(), "n1")
		n.Write = func(_ context.Context, w io.Writer) (archival.Coverage, error) {
			for range 10 {
				advanceTime(abandonAfter - time.Second)
				io.WriteString(w, "a part")
			}
			return archival.Coverage{}, nil
		}
		n.runFor(t, 10*abandonAfter)
		if last, failures := n.Stats.Values(); last == 0 || failures > 0 {
			t.Errorf("last backup %d, %d failures", last, failures)
		}
	})
}

func TestLongWaitForBackfillFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newTestNode(t, t.TempDir(), "n1")
		repair := failUntilRepaired(&n.CheckSpace, archival.ErrIncomplete)
		n.start(t)
		advanceTime(maxBackfillWait)
		n.checkFailure(t, "")
		advanceTime(maxRetryDelay * 2)
		n.checkFailure(t, archival.ErrIncomplete.Error())
		repair()
		advanceTime(pollInterval + time.Second)
		n.checkFailure(t, "")
	})
}
