package host

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm/archival"
	"moniker/fsm/id"
)

// blockingArchive blocks every query until its release channel is closed.
type blockingArchive struct {
	readers atomic.Int64
	release chan struct{}
}

func (a *blockingArchive) Select(context.Context, archival.Query) (archival.Page, error) {
	a.readers.Add(1)
	<-a.release
	return archival.Page{}, nil
}

func TestArchiveReadsAreSerializedPerUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		archive := &blockingArchive{release: make(chan struct{})}
		h := New(Config{Cluster: feedOnlyCluster{}, Archive: archive})
		read := func(ctx context.Context, who id.Identity) error {
			_, err := (&Client{host: h, who: who}).HistoryReader().Archive.Select(ctx, archival.Query{})
			return err
		}
		var wg sync.WaitGroup
		for _, who := range []id.Identity{"mallory", "mallory", "mallory", "alice"} {
			wg.Go(func() { _ = read(t.Context(), who) }) // the archive does not fail
		}
		synctest.Wait()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := read(ctx, "mallory"); !errors.Is(err, context.DeadlineExceeded) || archive.readers.Load() != 2 {
			t.Errorf("%d readers are occupied, and one more read ends with %v", archive.readers.Load(), err)
		}
		close(archive.release)
		wg.Wait()
		if archive.readers.Load() != 4 || len(h.archiveLocks.byUser) > 0 {
			t.Errorf("%d pages were read, and %d users are remembered", archive.readers.Load(), len(h.archiveLocks.byUser))
		}
	})
}
