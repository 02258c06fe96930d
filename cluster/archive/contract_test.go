package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
	"pgregory.net/rapid"

	"moniker/cluster/internal/archiver"
	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/test/support/long"
	"moniker/test/support/memarchive"
)

// testingT has the methods that testing.T and rapid.T share.
type testingT interface {
	Helper()
	Fatalf(string, ...any)
	Context() context.Context
	Cleanup(func())
}

func must(t testingT, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("%v", err)
	}
}

// openTestDB opens an archive with the given segment size. Small segments let small tests exercise the search index.
func openTestDB(t testingT, dir string, segmentRows int64) *DB {
	t.Helper()
	d, err := Open(dir, "cluster/node", strings.ToLower, hclog.NewNullLogger())
	must(t, err)
	d.indexer.segmentRows, d.indexer.roundInterval = segmentRows, 0
	t.Cleanup(func() { d.Close() })
	return d
}

func finishBackgroundWork(t testingT, s archiver.Store) {
	t.Helper()
	for more, err := true, error(nil); more; {
		more, err = s.Work(t.Context())
		must(t, err)
	}
}

// selectAll returns the rows of all pages of q, and the low watermarks of the first page.
func selectAll(t testingT, s archiver.Store, q archival.Query) (rows []archival.Row, floors []archival.Watermark) {
	t.Helper()
	for first := true; ; first = false {
		p, err := s.Select(t.Context(), q)
		must(t, err)
		rows = append(rows, p.Rows...)
		if first {
			floors = slices.SortedFunc(slices.Values(p.Watermarks), func(a, b archival.Watermark) int {
				return cmp.Or(cmp.Compare(a.Place, b.Place), a.Through.Compare(b.Through))
			})
		}
		if len(p.Rows) > q.Limit {
			t.Fatalf("a page has %d rows, and the limit is %d", len(p.Rows), q.Limit)
		}
		if p.Next.IsZero() {
			return rows, floors
		}
		next := q.Continued(p)
		if q.Forward && !next.After.After(q.After) || !q.Forward && !q.Before.IsZero() && !q.Before.After(next.Before) {
			t.Fatalf("the page of %+v makes no progress: %v", q, p.Next)
		}
		q = next
	}
}

func assertEqual(t testingT, what string, got, want any) {
	t.Helper()
	if fmt.Sprintf("%+v", got) != fmt.Sprintf("%+v", want) { // treats empty and nil slices as equal
		t.Fatalf("%s:\n got %+v\nwant %+v", what, got, want)
	}
}

func withMatchFunc(q archival.Query) archival.Query {
	q.Match = func(r *archival.Row) bool {
		by := len(q.Authors)+len(q.Nicks) == 0 || slices.Contains(q.Authors, r.From) || slices.Contains(q.Nicks, strings.ToLower(r.Nick))
		return by && !slices.ContainsFunc(q.Terms, func(term string) bool { return !strings.Contains(strings.ToLower(r.Text), term) })
	}
	return q
}

// historyGenerator generates a random history of rows and erasures, and random queries against it.
type historyGenerator struct {
	t        *rapid.T
	base     id.Index
	events   int
	rows     []archival.Row
	erasures []archival.Erasure
}

func drawFrom[T any](w *historyGenerator, from ...T) T { return rapid.SampledFrom(from).Draw(w.t, "") }
func (g *historyGenerator) drawIntN(n int) int         { return rapid.IntRange(0, n-1).Draw(g.t, "") }
func (g *historyGenerator) drawUser() id.Identity {
	return drawFrom[id.Identity](g, "ann", "bob", "cyd", "dan")
}
func (g *historyGenerator) drawWord() string {
	return drawFrom(g, "Apple", "apply", "ample", "ox", "你好世界", "世界和平", "世界", "和平", "a\x00\xffb")
}
func (g *historyGenerator) drawPastEvent() id.Event { return g.nthEvent(g.drawIntN(g.events + 1)) }

func (g *historyGenerator) nthEvent(n int) id.Event {
	if n == 0 {
		return id.Event{}
	}
	return id.Event{Index: g.base + id.Index(n/3), Sub: []uint32{0, 1, 70_000}[n%3]}
}

func (g *historyGenerator) drawPlace() string {
	return drawFrom(g, "lobby", "lobby", "dev", "quiet", room.Conversation("ann", "bob"), room.Conversation("bob", "cyd"), room.Conversation("ann", "ann"))
}

func (g *historyGenerator) generateEvents(n int) {
	for g.events < n {
		g.events++
		now := g.nthEvent(g.events)
		switch kind := g.events * 7 % 20; {
		case kind == 0 || kind == 1 && g.drawIntN(2) == 0:
			g.erasures = append(g.erasures, g.drawErasure(now))
		case kind < 6 && len(g.rows) > 0:
			r := drawFrom(g, g.rows...)
			r.Version = now
			if g.drawIntN(2) == 0 {
				r.Text, r.Edited = drawFrom(g, "", g.drawWord()), true
			} else {
				r.Reactions, _, _ = r.React(g.drawUser(), drawFrom(g, "+", "!"), g.drawIntN(4) > 0)
			}
			g.rows = append(g.rows, r)
		default:
			m := history.Message{ID: now, Wall: id.Wall(100 + g.events - drawFrom(g, 0, 0, 0, 30)), From: g.drawUser(), Nick: drawFrom(g, "Ann", "Bob"), Text: g.drawWord() + " " + g.drawWord()}
			if g.drawIntN(4) == 3 {
				m.ReplyTo, m.Answers = g.nthEvent(1), g.drawUser()
			}
			g.rows = append(g.rows, archival.Row{Place: g.drawPlace(), Version: now, Message: m})
		}
	}
}

func (g *historyGenerator) drawErasure(now id.Event) archival.Erasure {
	e := archival.Erasure{Version: now, Through: g.drawPastEvent()}
	switch g.drawIntN(6) {
	case 0, 1:
		e.Place = g.drawPlace()
	case 2:
		e.Place, e.After = g.drawPlace(), g.drawPastEvent()
	case 3:
		e.Place, e.Who, e.After = g.drawPlace(), g.drawUser(), g.drawPastEvent()
	case 4:
		e.Who, e.Through = g.drawUser(), now
	}
	return e
}

// drawBatch returns some of the rows and erasures, in any order.
func (g *historyGenerator) drawBatch() (b archival.Batch) {
	for i, n, step := g.drawIntN(len(g.rows)), g.drawIntN(60), drawFrom(g, 1, 1, 7); n > 0; i, n = i+step, n-1 {
		b.Rows = append(b.Rows, g.rows[i%len(g.rows)])
	}
	for range drawFrom(g, 0, 0, 1, 2) {
		b.Erasures = append(b.Erasures, drawFrom(g, g.erasures...))
	}
	return b
}

func (g *historyGenerator) drawQuery() archival.Query {
	q := archival.Query{Forward: g.drawIntN(2) == 0, Limit: drawFrom(g, 100, 1, 3), Bytes: drawFrom(g, 0, 20), Everywhere: g.drawIntN(3) == 0}
	for range g.drawIntN(4) {
		if place := g.drawPlace(); !slices.ContainsFunc(q.Spans, func(s archival.Span) bool { return s.Place == place }) {
			q.Spans = append(q.Spans, archival.Span{Place: place, After: drawFrom(g, id.Event{}, g.drawPastEvent())})
		}
	}
	for _, set := range []func(){
		func() { q.Partner = g.drawUser() },
		func() { q.After = g.drawPastEvent() },
		func() { q.Before = g.drawPastEvent() },
		func() { q.Since = id.Wall(100 + g.drawIntN(g.events)) },
		func() { q.Until = id.Wall(100 + g.drawIntN(g.events)) },
		func() { q.Terms = append(q.Terms, strings.ToLower(g.drawWord())) },
		func() {
			q.Terms = append(q.Terms, drawFrom(g, "ppl", "ple", "好世界", "世界", "\xbd\xa0好世界", "none"))
		},
		func() { q.Authors = []id.Identity{g.drawUser()} },
		func() {
			for range 8 {
				q.IDs = append(q.IDs, g.drawPastEvent())
			}
			slices.SortFunc(q.IDs, id.Event.Compare)
		},
		func() { q.Nicks = []string{"bob"} },
	} {
		if g.drawIntN(4) == 3 {
			set()
		}
	}
	return withMatchFunc(q)
}

func sortBatch(b archival.Batch) archival.Batch {
	slices.SortFunc(b.Rows, func(a, b archival.Row) int { return a.ID.Compare(b.ID) })
	slices.SortFunc(b.Erasures, func(a, b archival.Erasure) int { return a.Version.Compare(b.Version) })
	return b
}

func (g *historyGenerator) compareWithModel(d *DB, model *memarchive.Archive) {
	t := g.t
	for range 3 {
		q := g.drawQuery()
		rows, floors := selectAll(t, d, q)
		wantRows, wantFloors := selectAll(t, model, q)
		assertEqual(t, fmt.Sprintf("rows of %+v", q), rows, wantRows)
		assertEqual(t, fmt.Sprintf("floors of %+v", q), floors, wantFloors)
	}
	after, through, bytes := g.drawPastEvent(), drawFrom(g, maxEvent(), g.drawPastEvent()), drawFrom(g, 1, 2000, 1<<20)
	b, reached, err := d.Changes(t.Context(), after, through, bytes)
	must(t, err)
	want, wantReached, _ := model.Changes(t.Context(), after, through, bytes)
	assertEqual(t, "changes", []any{sortBatch(b), reached}, []any{sortBatch(want), wantReached})
	if !reflect.DeepEqual(d.Coverage(), model.Coverage()) {
		t.Fatalf("the coverage is %v, want %v", d.Coverage(), model.Coverage())
	}
}

// compareCounters finishes all background work and then compares the counters of d with the model. The counters are
// exact only when no work is pending.
func compareCounters(t testingT, d *DB, model *memarchive.Archive) {
	t.Helper()
	finishBackgroundWork(t, d)
	places, err := d.Places(t.Context())
	must(t, err)
	want, _ := model.Places(t.Context())
	assertEqual(t, "places", places, want)
	size := archival.Size{FileBytes: d.Size().FileBytes}
	for _, u := range want {
		size.Messages += u.Messages
	}
	assertEqual(t, "size", d.Size(), size)
	must(t, d.withReader(t.Context(), func(v *readTx) {
		for _, s := range v.findSegments(-1, "") {
			assertEqual(t, "rows of a segment", s.rows,
				v.queryRow("SELECT count(*) FROM messages WHERE id > ? AND id <= ?", eventKey(s.after), eventKey(s.through)).int(0))
		}
	}))
}

func TestDBMatchesInMemoryArchive(t *testing.T) {
	long.SkipIfShort(t, "it fills many archives")
	long.ReduceRandomCases()
	t.Parallel()
	top := t.TempDir()
	rapid.Check(t, func(t *rapid.T) {
		w := &historyGenerator{t: t}
		w.base = drawFrom[id.Index](w, 1, 1<<52)
		w.generateEvents(drawFrom(w, 30, 80))
		dir, err := os.MkdirTemp(top, "")
		must(t, err)
		segmentRows, pageWork, buildWork := drawFrom[int64](w, 8, 1, 32), drawFrom(w, pageWork, 1, 20), drawFrom(w, 3, stepWork)
		var d *DB
		reopen := func() {
			d = openTestDB(t, dir, segmentRows)
			d.pageWork, d.indexer.stepWork = pageWork, buildWork
		}
		reopen()
		model := new(memarchive.Archive)
		for i := range 6 {
			b, c := w.drawBatch(), archival.Coverage{Through: id.Index(i + 9), Gaps: archival.Ranges{{After: 1, Through: 3}}}
			must(t, errors.Join(d.Write(b, c), model.Write(b, c)))
			d.file.exec("PRAGMA synchronous = OFF") // saves time
			for range drawFrom(w, 0, 1, 3, 12) {
				_, err := d.Work(t.Context())
				must(t, err)
			}
			switch w.drawIntN(16) {
			case 13:
				compareCounters(t, d, model)
			case 14:
				if err := d.Scrub(t.Context()); !errors.Is(err, archival.ErrPurging) {
					must(t, err)
				}
			case 15:
				must(t, d.Close())
				reopen()
			}
			must(t, d.Check(t.Context()))
			w.compareWithModel(d, model)
		}
		compareCounters(t, d, model)
		w.compareWithModel(d, model)
	})
}
