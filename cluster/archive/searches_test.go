package archive

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/go-hclog"

	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/id"
)

func TestSearchesLeaveAReaderToHistory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, err := Open(t.TempDir(), "n1", strings.ToLower, hclog.NewNullLogger())
		if err != nil {
			t.Fatal(err)
		}
		defer db.Close()
		at := id.Event{Index: 1}
		row := archival.Row{Place: "#ops", Version: at, Message: history.Message{ID: at, Text: "disk"}}
		if err := db.Write(archival.Batch{Rows: []archival.Row{row}}, archival.Coverage{Through: 1}); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		var wg sync.WaitGroup
		for range 2 * maxReaders {
			wg.Go(func() {
				slow := func(*archival.Row) bool { <-ctx.Done(); return true }
				if _, err := db.Select(ctx, archival.Query{Everywhere: true, Terms: []string{"disk"}, Match: slow, Limit: 1}); err != nil && !errors.Is(err, context.Canceled) {
					t.Error(err)
				}
			})
		}
		synctest.Wait()
		if p, err := db.Select(ctx, archival.Query{Everywhere: true, Limit: 1}); err != nil || len(p.Rows) != 1 {
			t.Errorf("%+v, %v", p, err)
		}
		cancel()
		wg.Wait()
	})
}
