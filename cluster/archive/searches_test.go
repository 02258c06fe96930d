package archive

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/id"
)

func TestSearchesLeaveConnectionFreeForHistoryQueries(t *testing.T) {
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
				if _, err := db.Select(ctx, archival.Query{Everywhere: true, Terms: []string{"disk"}, Match: slow, Limit: 1}); err != nil &&
					!errors.Is(err, context.Canceled) {
					t.Error(err)
				}
			})
		}
		synctest.Wait()
		if p, err := db.Select(ctx, archival.Query{Everywhere: true, Limit: 1}); err != nil || len(p.Rows) != 1 {
			t.Errorf("Select = %+v, %v, want one row", p, err)
		}
		cancel()
		wg.Wait()
	})
}

// slowSearch returns a search of the lobby that takes some virtual time for each row.
func slowSearch(who id.Identity, term string, perRow time.Duration) archival.Query {
	return archival.Query{For: who, Spans: []archival.Span{{Place: "lobby"}}, Terms: []string{term}, Limit: 1000, Match: func(r *archival.Row) bool {
		<-time.After(perRow)
		return strings.Contains(r.Text, term)
	}}
}

func TestExpensiveSearchesDoNotStarveCheapSearch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := openTestDB(t, t.TempDir(), 1<<rowBits)
		d.searches = newSearchScheduler(1)
		writeRows(t, d, append(generateMessages(2, 200).Rows, newRow(1, "lobby", "ann", "zebrafish"))...)
		ctx, cancel := context.WithCancel(t.Context())
		var crowd sync.WaitGroup
		for i := range 40 {
			crowd.Go(func() {
				for ctx.Err() == nil {
					within, cancel := context.WithTimeout(ctx, 5*time.Second)
					p, err := d.Select(within, slowSearch(id.Identity(fmt.Sprint(i)), "zz", 5*time.Millisecond))
					cancel()
					if ctx.Err() == nil && (err != nil || p.Next.IsZero()) {
						t.Errorf("a costly search gets %+v, %v; want a short page", p, err)
					}
				}
			})
		}
		<-time.After(9 * time.Second)
		// This search needs 100 ms. It would time out if the scheduler divided searchTimeout equally among all users.
		if p, err := d.Select(ctx, slowSearch("ann", "zebrafish", time.Millisecond)); err != nil || len(p.Rows) != 1 {
			t.Errorf("Select = %+v, %v, want one row", p, err)
		}
		cancel()
		crowd.Wait()
		assertEqual(t, "free slots and waiters", []int{d.searches.free, len(d.searches.waiting)}, []int{1, 0})
	})
}

func TestInterruptedSearchesFindEachRowOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := openTestDB(t, t.TempDir(), 32)
		d.searches = newSearchScheduler(1)
		writeRows(t, d, generateMessages(1, 300).Rows...)
		finishBackgroundWork(t, d)
		var all sync.WaitGroup
		for i := range 4 {
			q := slowSearch(id.Identity(fmt.Sprint(i)), []string{syntheticWord(3), "e"}[i/2], 7*time.Millisecond)
			q.Forward = i%2 == 0
			want, _ := selectAll(t, d, withMatchFunc(q))
			all.Go(func() {
				got, _ := selectAll(t, d, q)
				assertEqual(t, "rows", got, want)
			})
		}
		all.Wait()
	})
}

func TestSlowSearchReturnsPartialPageEvenWithoutContention(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := openTestDB(t, t.TempDir(), 64)
		writeRows(t, d, generateMessages(1, 30).Rows...)
		page, err := d.Select(t.Context(), archival.Query{Everywhere: true, Limit: 99, Terms: []string{""}, Match: func(*archival.Row) bool {
			<-time.After(searchTimeout / 4)
			return true
		}})
		must(t, err)
		assertEqual(t, "rows", len(page.Rows), 4)
		assertEqual(t, "next", page.Next, page.Rows[3].ID)
	})
}
