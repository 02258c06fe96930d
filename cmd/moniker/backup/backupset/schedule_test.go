package backupset

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"moniker/cmd/moniker/node/datadir"
	"moniker/fsm/archival"
)

const testInterval = time.Hour

// testNode runs a Schedule in virtual time.
type testNode struct {
	*Schedule
	clockOffset atomic.Int64 // nanoseconds by which the node's wall clock is ahead
	log         strings.Builder
	stop        func()
}

func newTestNode(t *testing.T, dir, name string) *testNode {
	f, err := datadir.Open(t.TempDir(), datadir.Node)
	must(t, err)
	t.Cleanup(func() { f.Close() })
	n := new(testNode)
	now := func() time.Time { return time.Now().Add(time.Duration(n.clockOffset.Load())) }
	n.Schedule = &Schedule{
		Dir: dir, Interval: testInterval, Keep: 3, Cluster: "c1", Node: name, Now: now, Stats: NewStats(f, now), Log: hclog.New(&hclog.LoggerOptions{Output: &n.log}),
		Sync: func(context.Context) error { return nil }, CheckSpace: func() error { return nil },
		Write: func(_ context.Context, w io.Writer) (archival.Coverage, error) {
			advanceTime(time.Second)
			_, err := io.WriteString(w, "a backup")
			return archival.Coverage{}, err
		},
	}
	return n
}

func (n *testNode) start(t *testing.T) *testNode {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { n.Run(ctx) })
	n.stop = func() { cancel(); running.Wait() }
	t.Cleanup(n.stop)
	return n
}

// runFor starts the schedule and stops it after d.
func (n *testNode) runFor(t *testing.T, d time.Duration) {
	n.start(t)
	advanceTime(d)
	n.stop()
}

// advanceTime sleeps for d of virtual time.
func advanceTime(d time.Duration) { <-time.After(d) }

func checkFiles(t *testing.T, dir string, want ...string) {
	t.Helper()
	if got := fileNames(t, dir); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		t.Errorf("the directory has %q, want %q", got, want)
	}
}

// createFiles creates placeholder files in dir and returns their names.
func createFiles(t *testing.T, dir string, files ...string) []string {
	for _, name := range files {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte("x"), 0o600))
	}
	return files
}

// backupName returns the file name of a backup that node n1 takes n intervals after the given time.
func backupName(begin time.Time, n int) string {
	return fileName(begin.Add(time.Duration(n)*testInterval), "c1", "n1")
}

func TestNewestBackupsAreRetainedAcrossRestarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, begin := t.TempDir(), time.Now()
		for range 10 {
			newTestNode(t, dir, "n1").runFor(t, 26*time.Minute)
		}
		checkFiles(t, dir, backupName(begin, 2), backupName(begin, 3), backupName(begin, 4))
	})
}

func TestPruneDeletesOnlyScheduledBackupsOfOwnCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, begin := t.TempDir(), time.Now()
		others := createFiles(t, dir, fileName(begin, "c0", "n1"), fileName(begin.Add(-9*testInterval), "c0", "n1"), "."+fileName(begin, "c0", "n1")+".new-1",
			backupName(begin, -9)+".gz", "old-"+backupName(begin, -9), "moniker.backup")
		createFiles(t, dir, backupName(begin, -2))
		n := newTestNode(t, dir, "n1")
		n.Keep = 1
		n.runFor(t, time.Minute)
		checkFiles(t, dir, append(others, backupName(begin, 0))...)
	})
}

func TestNodesSharingDirWriteOneBackupPerInterval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		var all []*testNode
		for i := range 3 {
			n := newTestNode(t, dir, fmt.Sprint("n", i))
			n.Keep = 100
			n.clockOffset.Store(int64(i / 2 * int(time.Minute)))
			all = append(all, n.start(t))
		}
		for _, n := range all {
			advanceTime(2*testInterval - 10*time.Minute)
			n.stop()
		}
		if got := fileNames(t, dir); len(got) != 6 {
			t.Errorf("after five and a half intervals the directory has %q", got)
		}
		for _, n := range all {
			if last, failures := n.Stats.Values(); last == 0 || failures > 0 {
				t.Errorf("%s: last backup %d, %d failures\n%s", n.Node, last, failures, &n.log)
			}
		}
	})
}

func TestHungBackupBlocksNeitherShutdownNorOtherNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, unblock := t.TempDir(), make(chan struct{})
		hangs := newTestNode(t, dir, "n2")
		hangs.Write = func(_ context.Context, w io.Writer) (archival.Coverage, error) {
			<-unblock
			return archival.Coverage{}, nil
		}
		hangs.runFor(t, time.Minute)
		claim := fileNames(t, dir)
		n := newTestNode(t, dir, "n1").start(t)
		advanceTime(abandonAfter - time.Minute)
		checkFiles(t, dir, claim...)
		advanceTime(2 * time.Minute)
		close(unblock)
		n.stop()
		synctest.Wait()
		if got := fileNames(t, dir); len(got) != 1 || !strings.HasSuffix(got[0], "-n1.backup") {
			t.Errorf("the directory has %q", got)
		}
	})
}

func TestCrashDuringBackupCountsAsFailureAndDelaysNextBackup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, begin := t.TempDir(), time.Now()
		createFiles(t, dir, "."+backupName(begin, 0)+".new-123")
		n := newTestNode(t, dir, "n1")
		n.start(t)
		advanceTime(maxRetryDelay - time.Minute)
		n.checkFailure(t, "in the middle of a backup")
		advanceTime(2 * time.Minute)
		n.checkFailure(t, "")
		n.stop()
		checkFiles(t, dir, backupName(begin.Add(maxRetryDelay), 0))
		if _, failures := n.Stats.Values(); failures != 1 {
			t.Errorf("%d failures", failures)
		}
	})
}

func TestStartJitterStaggersBackups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var all []*testNode
		for range 6 {
			n := newTestNode(t, t.TempDir(), "n1")
			n.Keep, n.StartJitter = 1, testInterval/10
			all = append(all, n.start(t))
		}
		advanceTime(testInterval + testInterval/2)
		var files []string
		for _, n := range all {
			files = append(files, fileNames(t, n.Dir)...)
		}
		if len(files) != len(all) || slices.Min(files) == slices.Max(files) {
			t.Errorf("the directories have %q", files)
		}
	})
}

func TestClockJumpNeitherStopsNorDeletesBackups(t *testing.T) {
	const years = 20_000
	synctest.Test(t, func(t *testing.T) {
		dir, begin := t.TempDir(), time.Now()
		n := newTestNode(t, dir, "n1").start(t)
		for _, jump := range []time.Duration{years, -years, 0} {
			advanceTime(testInterval - 30*time.Second)
			n.clockOffset.Store(int64(jump * testInterval))
			advanceTime(30 * time.Second)
		}
		advanceTime(time.Minute)
		n.stop()
		checkFiles(t, dir, backupName(begin, 1+years), backupName(begin, 2-years), backupName(begin, 0), backupName(begin, 3))
		if last, _ := n.Stats.Values(); last != begin.Add(3*testInterval).Unix() {
			t.Errorf("the last backup is of %v", time.Unix(last, 0))
		}
	})
}

func TestBackupRunsSoonAfterArchiveBackfill(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, filled := t.TempDir(), time.Now().Add(40*time.Minute)
		n := newTestNode(t, dir, "n1")
		write := n.Write
		n.Write = func(ctx context.Context, w io.Writer) (archival.Coverage, error) {
			if time.Now().Before(filled) {
				return archival.Coverage{}, archival.ErrIncomplete
			}
			return write(ctx, w)
		}
		n.runFor(t, 41*time.Minute)
		checkFiles(t, dir, backupName(filled, 0))
		if _, failures := n.Stats.Values(); failures > 0 || strings.Count(n.log.String(), "waits until the archive") != 1 {
			t.Errorf("%d failures, and the log has:\n%s", failures, &n.log)
		}
	})
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func fileNames(t *testing.T, dir string) (all []string) {
	t.Helper()
	files, err := os.ReadDir(dir)
	must(t, err)
	for _, f := range files {
		all = append(all, f.Name())
	}
	return all
}
