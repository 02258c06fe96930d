package backupdir

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"moniker/cmd/moniker/folder"
	"moniker/fsm/archival"
)

const every = time.Hour

// node is a schedule in virtual time.
type node struct {
	*Schedule
	ahead atomic.Int64 // of its wall clock
	log   strings.Builder
	stop  func()
}

func newNode(t *testing.T, dir, name string) *node {
	f, err := folder.Open(t.TempDir(), folder.Node)
	must(t, err)
	t.Cleanup(func() { f.Close() })
	n := new(node)
	now := func() time.Time { return time.Now().Add(time.Duration(n.ahead.Load())) }
	n.Schedule = &Schedule{
		Dir: dir, Every: every, Keep: 3, Cluster: "c1", Node: name, Now: now, Tally: NewTally(f, now), Log: hclog.New(&hclog.LoggerOptions{Output: &n.log}),
		Sync: func(context.Context) error { return nil }, Room: func() error { return nil },
		Write: func(_ context.Context, w io.Writer) (archival.Coverage, error) {
			pass(time.Second)
			_, err := io.WriteString(w, "a backup")
			return archival.Coverage{}, err
		},
	}
	return n
}

func (n *node) start(t *testing.T) *node {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { n.Run(ctx) })
	n.stop = func() { cancel(); running.Wait() }
	t.Cleanup(n.stop)
	return n
}

// run runs the node for a span.
func (n *node) run(t *testing.T, d time.Duration) {
	n.start(t)
	pass(d)
	n.stop()
}

// pass lets virtual time pass.
func pass(d time.Duration) { <-time.After(d) }

func wantFiles(t *testing.T, dir string, want ...string) {
	t.Helper()
	if got := names(t, dir); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		t.Errorf("the folder has %q, want %q", got, want)
	}
}

// plant writes files, and returns their names.
func plant(t *testing.T, dir string, files ...string) []string {
	for _, name := range files {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte("x"), 0o600))
	}
	return files
}

// of returns the name of n1's backup of so many intervals after a time.
func of(begin time.Time, n int) string {
	return fileName(begin.Add(time.Duration(n)*every), "c1", "n1")
}

func TestNewestBackupsAreKeptWhateverTheRestarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, begin := t.TempDir(), time.Now()
		for range 10 {
			newNode(t, dir, "n1").run(t, 26*time.Minute)
		}
		wantFiles(t, dir, of(begin, 2), of(begin, 3), of(begin, 4))
	})
}

func TestOnlyTheClustersScheduledBackupsAreDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, begin := t.TempDir(), time.Now()
		others := plant(t, dir, fileName(begin, "c0", "n1"), fileName(begin.Add(-9*every), "c0", "n1"), "."+fileName(begin, "c0", "n1")+".new-1",
			of(begin, -9)+".gz", "old-"+of(begin, -9), "moniker.backup")
		plant(t, dir, of(begin, -2))
		n := newNode(t, dir, "n1")
		n.Keep = 1
		n.run(t, time.Minute)
		wantFiles(t, dir, append(others, of(begin, 0))...)
	})
}

func TestNodesWithOneFolderMakeOneBackupEachInterval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		var all []*node
		for i := range 3 {
			n := newNode(t, dir, fmt.Sprint("n", i))
			n.Keep = 100
			n.ahead.Store(int64(i / 2 * int(time.Minute)))
			all = append(all, n.start(t))
		}
		for _, n := range all {
			pass(2*every - 10*time.Minute)
			n.stop()
		}
		if got := names(t, dir); len(got) != 6 {
			t.Errorf("after five and a half intervals the folder has %q", got)
		}
		for _, n := range all {
			if last, failures := n.Tally.Counts(); last == 0 || failures > 0 {
				t.Errorf("%s: last backup %d, %d failures\n%s", n.Node, last, failures, &n.log)
			}
		}
	})
}

func TestNodeThatHangsInABackupStopsAndIsTakenOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, thaw := t.TempDir(), make(chan struct{})
		hangs := newNode(t, dir, "n2")
		hangs.Write = func(_ context.Context, w io.Writer) (archival.Coverage, error) {
			<-thaw
			return archival.Coverage{}, nil
		}
		hangs.run(t, time.Minute)
		claim := names(t, dir)
		n := newNode(t, dir, "n1").start(t)
		pass(abandonAfter - time.Minute)
		wantFiles(t, dir, claim...)
		pass(2 * time.Minute)
		close(thaw)
		n.stop()
		synctest.Wait()
		if got := names(t, dir); len(got) != 1 || !strings.HasSuffix(got[0], "-n1.backup") {
			t.Errorf("the folder has %q", got)
		}
	})
}

func TestCrashInABackupIsAFailureAndDelaysTheNextOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, begin := t.TempDir(), time.Now()
		plant(t, dir, "."+of(begin, 0)+".new-123")
		n := newNode(t, dir, "n1")
		n.run(t, maxRetry+time.Minute)
		wantFiles(t, dir, of(begin.Add(maxRetry), 0))
		if _, failures := n.Tally.Counts(); failures != 1 {
			t.Errorf("%d failures", failures)
		}
	})
}

func TestNodesThatStartTogetherMakeTheirBackupsAtDifferentTimes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var all []*node
		for range 6 {
			n := newNode(t, t.TempDir(), "n1")
			n.Keep, n.Spread = 1, every/10
			all = append(all, n.start(t))
		}
		pass(every + every/2)
		var files []string
		for _, n := range all {
			files = append(files, names(t, n.Dir)...)
		}
		if len(files) != len(all) || slices.Min(files) == slices.Max(files) {
			t.Errorf("the folders have %q", files)
		}
	})
}

func TestFailedBackupIsReportedAndRepeatedAndDeletesNothing(t *testing.T) {
	for says, spoil := range map[string]func(*Schedule){
		"create or mount": func(s *Schedule) { s.Dir = filepath.Join(s.Dir, "missing") },
		"free some space": func(s *Schedule) { s.Room = func() error { return syscall.ENOSPC } },
		"no majority":     func(s *Schedule) { s.Sync = func(context.Context) error { return errors.New("no majority") } },
	} {
		synctest.Test(t, func(t *testing.T) {
			dir := t.TempDir()
			old := plant(t, dir, of(time.Now(), -3), of(time.Now(), -2))
			n := newNode(t, dir, "n1")
			n.Keep = 1
			spoil(n.Schedule)
			n.run(t, every)
			wantFiles(t, dir, old...)
			if _, failures := n.Tally.Counts(); failures < 4 || failures > 12 || !strings.Contains(n.log.String(), says) {
				t.Errorf("%d failures, want %q in\n%s", failures, says, &n.log)
			}
		})
	}
}

func TestClockThatJumpsNeitherStopsBackupsNorDeletesThem(t *testing.T) {
	const years = 20_000
	synctest.Test(t, func(t *testing.T) {
		dir, begin := t.TempDir(), time.Now()
		n := newNode(t, dir, "n1").start(t)
		for _, jump := range []time.Duration{years, -years, 0} {
			pass(every - 30*time.Second)
			n.ahead.Store(int64(jump * every))
			pass(30 * time.Second)
		}
		pass(time.Minute)
		n.stop()
		wantFiles(t, dir, of(begin, 1+years), of(begin, 2-years), of(begin, 0), of(begin, 3))
		if last, _ := n.Tally.Counts(); last != begin.Add(3*every).Unix() {
			t.Errorf("the last backup is of %v", time.Unix(last, 0))
		}
	})
}

func TestBackupFollowsSoonAfterTheArchiveIsFilled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, filled := t.TempDir(), time.Now().Add(40*time.Minute)
		n := newNode(t, dir, "n1")
		write := n.Write
		n.Write = func(ctx context.Context, w io.Writer) (archival.Coverage, error) {
			if time.Now().Before(filled) {
				return archival.Coverage{}, archival.ErrIncomplete
			}
			return write(ctx, w)
		}
		n.run(t, 41*time.Minute)
		wantFiles(t, dir, of(filled, 0))
		if _, failures := n.Tally.Counts(); failures > 0 || strings.Count(n.log.String(), "waits until the archive") != 1 {
			t.Errorf("%d failures, and the log has:\n%s", failures, &n.log)
		}
	})
}
