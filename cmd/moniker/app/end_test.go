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
	"moniker/cmd/moniker/folder"
	"moniker/cmd/moniker/internal/clierror"
)

func TestHangingPartDelaysEndByFiveSeconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var all sync.WaitGroup
		hangs := make(chan struct{})
		all.Go(func() { <-hangs })
		began := time.Now()
		if err := awaitEnd(&all); !errors.Is(err, errHangs) || time.Since(began) != endWithin {
			t.Errorf("%v after %s", err, time.Since(began))
		}
		close(hangs)
		if err := awaitEnd(&all); err != nil {
			t.Errorf("nothing hangs: %v", err)
		}
	})
}

// A supervisor must be able to tell that it need not start the node again.
func TestRemovedNodeHasAnExitStatusOfItsOwn(t *testing.T) {
	for err, want := range map[error]int{
		cluster.ErrRemoved: cli.Removed, errors.Join(cluster.ErrRemoved, errHangs): cli.Removed, errHangs: cli.Failed,
	} {
		var e *cli.Error
		if !errors.As(clierror.WithExitStatus(err), &e) || e.Exit != want {
			t.Errorf("%v ends with %+v, want exit status %d", err, e, want)
		}
	}
}

func TestRemovedNodeMarksItsFolder(t *testing.T) {
	f, err := folder.Open(t.TempDir(), folder.Node)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for _, end := range []error{nil, errHangs, errors.Join(cluster.ErrRemoved, errHangs)} {
		if got := markRemoved(f, end); !errors.Is(got, end) {
			t.Errorf("%v became %v", end, got)
		}
		_, err := os.Stat(f.Path(folder.RemovedFile))
		if marked := err == nil; marked != errors.Is(end, cluster.ErrRemoved) {
			t.Errorf("after %v the mark exists: %v", end, marked)
		}
	}
}
