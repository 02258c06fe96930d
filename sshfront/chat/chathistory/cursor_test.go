package chathistory_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/sshfront/chat/chathistory"
)

func idsOf(rows []archival.Row) (all []id.Event) {
	for _, row := range rows {
		all = append(all, row.ID)
	}
	return all
}

func TestCursorCallsFilterOncePerRowRegardlessOfBudget(t *testing.T) {
	k := newHistoryFixture(t)
	for _, forward := range []bool{true, false} {
		for _, b := range []chathistory.Budget{{Rows: 1}, {Rows: 4}, {Rows: 99}, {Rows: 99, Bytes: 3}, {Rows: 5, Pages: 1}, {Rows: 5, Work: 1}} {
			var seen, taken, got []id.Event
			q := chathistory.Query{Places: []archival.Span{{Place: "#ops", After: k.posted[2]}}, Before: k.posted[38], Forward: forward}
			q.Filter = func(row *archival.Row) bool {
				seen = append(seen, row.ID)
				if len(seen)%3 == 0 {
					taken = append(taken, row.ID)
				}
				return len(seen)%3 == 0
			}
			for c := k.reader().Open(q); !c.Done(); {
				rows, missing := c.Next(b)
				if len(rows) > b.Rows || missing.MayBeIncomplete() {
					t.Fatalf("%+v: %d rows, %+v", b, len(rows), missing)
				}
				got = append(got, idsOf(rows)...)
			}
			if !forward {
				slices.Reverse(seen)
			}
			if !slices.Equal(seen, k.posted[3:38]) || !slices.Equal(got, taken) {
				t.Errorf("forward %v, %+v: saw %v, returned %v", forward, b, seen, got)
			}
		}
	}
}

func TestCursorPositionStopsBeforeUnavailableMessages(t *testing.T) {
	k := newHistoryFixture(t)
	c := k.reader().Open(chathistory.Query{Places: chathistory.FullHistorySpans("#ops"), Forward: true})
	c.Next(chathistory.Budget{Rows: 5})
	k.log.Archive.Fail(archival.ErrIncomplete)
	rows, missing := c.Next(chathistory.Budget{Rows: 99})
	if len(rows) != 20 || missing.Unavailable == nil || missing.Expired() || !c.Done() || c.ProgressEventID() != k.posted[4] {
		t.Errorf("%d rows, %+v, reached %v", len(rows), missing, c.ProgressEventID())
	}
}

func TestLookupByIDDoesNotRetryFailedArchive(t *testing.T) {
	k := newHistoryFixture(t)
	refs := []chathistory.Ref{{Place: "#ops", ID: k.posted[3]}, {ID: k.posted[1]}, {Place: "#ops", ID: k.posted[30]}, {Place: "#other", ID: k.posted[31]}}
	if rows, missing := k.reader().Get(refs...); !slices.Equal(idsOf(rows), []id.Event{k.posted[3], k.posted[1], k.posted[30]}) || missing.MayBeIncomplete() {
		t.Errorf("Get = %v, %+v, want the three messages in the order of the request, and none missing", idsOf(rows), missing)
	}
	k.selects = 0
	k.log.Archive.Fail(archival.ErrIncomplete)
	if rows, missing := k.reader().Get(refs...); len(rows) != 1 || missing.Unavailable == nil || k.selects != 1 {
		t.Errorf("%v, %+v, after %d pages", idsOf(rows), missing, k.selects)
	}
}

func TestMessageVersionsAreReadFromArchive(t *testing.T) {
	k := newHistoryFixture(t)
	k.applyAs(bob, fsm.Amend{Place: "#ops", Of: k.posted[39], Text: "changed"})
	r := k.reader()
	r.Versions = true
	ref := chathistory.Ref{Place: "#ops", ID: k.posted[39]}
	if rows, _ := r.Get(ref); len(rows) != 1 || !rows[0].Version.After(ref.ID) {
		t.Errorf("Get = %+v, want one row with a later version", rows)
	}
	k.log.Archive.Fail(archival.ErrIncomplete)
	if rows, missing := r.Get(ref); len(rows) != 1 || missing.Unavailable == nil {
		t.Errorf("without the archive: %+v, %+v", rows, missing)
	}
}

func TestLookupOfSeveralMessagesUsesOneArchiveQuery(t *testing.T) {
	k := newHistoryFixture(t)
	r := k.reader()
	r.Versions = true
	refs := []chathistory.Ref{{Place: "#ops", ID: k.posted[30]}, {Place: "#ops", ID: k.posted[2]}, {Place: "#ops", ID: k.posted[39]}}
	if rows, missing := r.Get(refs...); len(rows) != 3 || rows[1].ID != k.posted[2] || missing.MayBeIncomplete() || k.selects != 1 {
		t.Errorf("%v, %+v, after %d pages", idsOf(rows), missing, k.selects)
	}
}

func TestSlowInMemoryScanStopsAtTimeLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newHistoryFixture(t)
		slow := func(*archival.Row) bool {
			<-time.After(time.Second)
			return true
		}
		var got []id.Event
		for c := k.reader().Open(chathistory.Query{Places: chathistory.FullHistorySpans("#ops"), After: k.posted[24], Forward: true, Match: slow, Terms: []string{""}}); !c.Done(); {
			began := time.Now()
			rows, _ := c.Next(chathistory.Budget{Rows: 99})
			if took := time.Since(began); took > 5*time.Second {
				t.Fatalf("a call took %v", took)
			}
			got = append(got, idsOf(rows)...)
		}
		if !slices.Equal(got, k.posted[25:]) {
			t.Errorf("the messages are %v, want %v", got, k.posted[25:])
		}
	})
}
