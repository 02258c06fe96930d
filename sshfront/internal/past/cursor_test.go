package past_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/sshfront/internal/past"
)

func idsOf(rows []archival.Row) (all []id.Event) {
	for _, row := range rows {
		all = append(all, row.ID)
	}
	return all
}

func TestCursorFiltersEachRowOnceWithAnyBudget(t *testing.T) {
	k := newTalk(t)
	for _, forward := range []bool{true, false} {
		for _, b := range []past.Budget{{Rows: 1}, {Rows: 4}, {Rows: 99}, {Rows: 99, Bytes: 3}, {Rows: 5, Pages: 1}, {Rows: 5, Work: 1}} {
			var seen, taken, got []id.Event
			q := past.Query{Places: []archival.Span{{Place: "#ops", After: k.said[2]}}, Before: k.said[38], Forward: forward}
			q.Filter = func(row *archival.Row) bool {
				seen = append(seen, row.ID)
				if len(seen)%3 == 0 {
					taken = append(taken, row.ID)
				}
				return len(seen)%3 == 0
			}
			for c := k.reader().Open(q); !c.Done(); {
				rows, missing := c.Next(b)
				if len(rows) > b.Rows || missing.Any() {
					t.Fatalf("%+v: %d rows, %+v", b, len(rows), missing)
				}
				got = append(got, idsOf(rows)...)
			}
			if !forward {
				slices.Reverse(seen)
			}
			if !slices.Equal(seen, k.said[3:38]) || !slices.Equal(got, taken) {
				t.Errorf("forward %v, %+v: saw %v, returned %v", forward, b, seen, got)
			}
		}
	}
}

func TestCursorDoesNotReachPastUnavailableMessages(t *testing.T) {
	k := newTalk(t)
	c := k.reader().Open(past.Query{Places: past.In("#ops"), Forward: true})
	c.Next(past.Budget{Rows: 5})
	k.log.Archive.Fail(archival.ErrIncomplete)
	rows, missing := c.Next(past.Budget{Rows: 99})
	if len(rows) != 20 || missing.Unavailable == nil || missing.Expired() || !c.Done() || c.Reached() != k.said[4] {
		t.Errorf("%d rows, %+v, reached %v", len(rows), missing, c.Reached())
	}
}

func TestGetAsksAFailedArchiveOnce(t *testing.T) {
	k := newTalk(t)
	refs := []past.Ref{{Place: "#ops", ID: k.said[3]}, {ID: k.said[1]}, {Place: "#ops", ID: k.said[30]}, {Place: "#other", ID: k.said[31]}}
	if rows, missing := k.reader().Get(refs...); !slices.Equal(idsOf(rows), []id.Event{k.said[3], k.said[1], k.said[30]}) || missing.Any() {
		t.Errorf("%v, %+v", idsOf(rows), missing)
	}
	k.asked = 0
	k.log.Archive.Fail(archival.ErrIncomplete)
	if rows, missing := k.reader().Get(refs...); len(rows) != 1 || missing.Unavailable == nil || k.asked != 1 {
		t.Errorf("%v, %+v, after %d pages", idsOf(rows), missing, k.asked)
	}
}

func TestVersionsComeFromTheArchive(t *testing.T) {
	k := newTalk(t)
	k.as(bob, fsm.Amend{Place: "#ops", Of: k.said[39], Text: "changed"})
	r := k.reader()
	r.Versions = true
	ref := past.Ref{Place: "#ops", ID: k.said[39]}
	if rows, _ := r.Get(ref); len(rows) != 1 || !rows[0].Version.After(ref.ID) {
		t.Errorf("%+v", rows)
	}
	k.log.Archive.Fail(archival.ErrIncomplete)
	if rows, missing := r.Get(ref); len(rows) != 1 || missing.Unavailable == nil {
		t.Errorf("without the archive: %+v, %+v", rows, missing)
	}
}

func TestGetAsksTheArchiveOnce(t *testing.T) {
	k := newTalk(t)
	r := k.reader()
	r.Versions = true
	refs := []past.Ref{{Place: "#ops", ID: k.said[30]}, {Place: "#ops", ID: k.said[2]}, {Place: "#ops", ID: k.said[39]}}
	if rows, missing := r.Get(refs...); len(rows) != 3 || rows[1].ID != k.said[2] || missing.Any() || k.asked != 1 {
		t.Errorf("%v, %+v, after %d pages", idsOf(rows), missing, k.asked)
	}
}

func TestSlowMatchShortensAPageOfTheState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newTalk(t)
		slow := func(*archival.Row) bool {
			<-time.After(time.Second)
			return true
		}
		var got []id.Event
		for c := k.reader().Open(past.Query{Places: past.In("#ops"), After: k.said[24], Forward: true, Match: slow, Terms: []string{""}}); !c.Done(); {
			began := time.Now()
			rows, _ := c.Next(past.Budget{Rows: 99})
			if took := time.Since(began); took > 5*time.Second {
				t.Fatalf("a call took %v", took)
			}
			got = append(got, idsOf(rows)...)
		}
		if !slices.Equal(got, k.said[25:]) {
			t.Errorf("got %v", got)
		}
	})
}
