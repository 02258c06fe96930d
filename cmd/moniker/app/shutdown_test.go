package app

import (
	"errors"
	"os"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"moniker/cluster"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/cli/cmdio"
	"moniker/cmd/moniker/node/datadir"
)

func TestShutdownTimesOutWhenGoroutineHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var all sync.WaitGroup
		hangs := make(chan struct{})
		all.Go(func() { <-hangs })
		began := time.Now()
		if err := waitForShutdown(&all); !errors.Is(err, errShutdownTimeout) || time.Since(began) != shutdownTimeout {
			t.Errorf("%v after %s", err, time.Since(began))
		}
		close(hangs)
		if err := waitForShutdown(&all); err != nil {
			t.Errorf("nothing hangs: %v", err)
		}
	})
}

// A process supervisor uses the exit status to avoid restarting a node that was removed from its cluster.
func TestRemovedNodeHasDistinctExitStatus(t *testing.T) {
	for err, want := range map[error]int{
		cluster.ErrRemoved: cli.Removed, errors.Join(cluster.ErrRemoved, errShutdownTimeout): cli.Removed, errShutdownTimeout: cli.Failed,
	} {
		var e *cli.Error
		if !errors.As(cmdio.WithExitStatus(err), &e) || e.Exit != want {
			t.Errorf("%v ends with %+v, want exit status %d", err, e, want)
		}
	}
}

func TestRemovedNodeWritesMarkerFile(t *testing.T) {
	f, err := datadir.Open(t.TempDir(), datadir.Node)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for _, end := range []error{nil, errShutdownTimeout, errors.Join(cluster.ErrRemoved, errShutdownTimeout)} {
		if got := markDirIfRemoved(f, end); !errors.Is(got, end) {
			t.Errorf("%v became %v", end, got)
		}
		_, err := os.Stat(f.Path(datadir.RemovedFile))
		if marked := err == nil; marked != errors.Is(end, cluster.ErrRemoved) {
			t.Errorf("after %v the mark exists: %v", end, marked)
		}
	}
}
