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
	"moniker/test/long"
	"moniker/test/memarchive"
)

// tester has the methods that testing.T and rapid.T share.
type tester interface {
	Helper()
	Fatalf(string, ...any)
	Context() context.Context
	Cleanup(func())
}

func must(t tester, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("%v", err)
	}
}

// open opens an archive with segments of a few rows, so that small tests use the index.
func open(t tester, dir string, segmentRows int64) *DB {
	t.Helper()
	d, err := Open(dir, "cluster/node", strings.ToLower, hclog.NewNullLogger())
	must(t, err)
	d.indexer.segmentRows, d.indexer.pause = segmentRows, 0
	t.Cleanup(func() { d.Close() })
	return d
}

func finishWork(t tester, s archiver.Store) {
	t.Helper()
	for more, err := true, error(nil); more; {
		more, err = s.Work(t.Context())
		must(t, err)
	}
}

// selectAll returns the rows of all pages, and the floors of the first.
func selectAll(t tester, s archiver.Store, q archival.Query) (rows []archival.Row, floors []archival.Floor) {
	t.Helper()
	for first := true; ; first = false {
		p, err := s.Select(t.Context(), q)
		must(t, err)
		rows = append(rows, p.Rows...)
		if first {
			floors = slices.SortedFunc(slices.Values(p.Floors), func(a, b archival.Floor) int {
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

func same(t tester, what string, got, want any) {
	t.Helper()
	if fmt.Sprintf("%+v", got) != fmt.Sprintf("%+v", want) { // an empty list is the same as none
		t.Fatalf("%s:\n got %+v\nwant %+v", what, got, want)
	}
}

func matching(q archival.Query) archival.Query {
	q.Match = func(r *archival.Row) bool {
		by := len(q.Authors)+len(q.Names) == 0 || slices.Contains(q.Authors, r.From) || slices.Contains(q.Names, strings.ToLower(r.Nick))
		return by && !slices.ContainsFunc(q.Terms, func(term string) bool { return !strings.Contains(strings.ToLower(r.Text), term) })
	}
	return q
}

// world draws the rows and erasures of a cluster's life, and queries about them.
type world struct {
	t        *rapid.T
	base     id.Index
	events   int
	rows     []archival.Row
	erasures []archival.Erasure
}

func pick[T any](w *world, from ...T) T { return rapid.SampledFrom(from).Draw(w.t, "") }
func (w *world) below(n int) int        { return rapid.IntRange(0, n-1).Draw(w.t, "") }
func (w *world) who() id.Identity       { return pick[id.Identity](w, "ann", "bob", "cyd", "dan") }
func (w *world) word() string {
	return pick(w, "Apple", "apply", "ample", "ox", "你好世界", "世界和平", "世界", "和平", "a\x00\xffb")
}
func (w *world) past() id.Event { return w.event(w.below(w.events + 1)) }

func (w *world) event(n int) id.Event {
	if n == 0 {
		return id.Event{}
	}
	return id.Event{Index: w.base + id.Index(n/3), Sub: []uint32{0, 1, 70_000}[n%3]}
}

func (w *world) place() string {
	return pick(w, "lobby", "lobby", "dev", "quiet", room.Conversation("ann", "bob"), room.Conversation("bob", "cyd"), room.Conversation("ann", "ann"))
}

func (w *world) live(n int) {
	for w.events < n {
		w.events++
		now := w.event(w.events)
		switch kind := w.events * 7 % 20; {
		case kind == 0 || kind == 1 && w.below(2) == 0:
			w.erasures = append(w.erasures, w.erasure(now))
		case kind < 6 && len(w.rows) > 0:
			r := pick(w, w.rows...)
			r.Version = now
			if w.below(2) == 0 {
				r.Text, r.Edited = pick(w, "", w.word()), true
			} else {
				r.Reactions, _, _ = r.React(w.who(), pick(w, "+", "!"), w.below(4) > 0)
			}
			w.rows = append(w.rows, r)
		default:
			m := history.Message{ID: now, Wall: id.Wall(100 + w.events - pick(w, 0, 0, 0, 30)), From: w.who(), Nick: pick(w, "Ann", "Bob"), Text: w.word() + " " + w.word()}
			if w.below(4) == 3 {
				m.ReplyTo, m.Answers = w.event(1), w.who()
			}
			w.rows = append(w.rows, archival.Row{Place: w.place(), Version: now, Message: m})
		}
	}
}

func (w *world) erasure(now id.Event) archival.Erasure {
	e := archival.Erasure{Version: now, Through: w.past()}
	switch w.below(6) {
	case 0, 1:
		e.Place = w.place()
	case 2:
		e.Place, e.After = w.place(), w.past()
	case 3:
		e.Place, e.Who, e.After = w.place(), w.who(), w.past()
	case 4:
		e.Who, e.Through = w.who(), now
	}
	return e
}

// batch returns some of the rows and erasures, in any order.
func (w *world) batch() (b archival.Batch) {
	for i, n, step := w.below(len(w.rows)), w.below(60), pick(w, 1, 1, 7); n > 0; i, n = i+step, n-1 {
		b.Rows = append(b.Rows, w.rows[i%len(w.rows)])
	}
	for range pick(w, 0, 0, 1, 2) {
		b.Erasures = append(b.Erasures, pick(w, w.erasures...))
	}
	return b
}

func (w *world) query() archival.Query {
	q := archival.Query{Forward: w.below(2) == 0, Limit: pick(w, 100, 1, 3), Bytes: pick(w, 0, 20), Everywhere: w.below(3) == 0}
	for range w.below(4) {
		if place := w.place(); !slices.ContainsFunc(q.Spans, func(s archival.Span) bool { return s.Place == place }) {
			q.Spans = append(q.Spans, archival.Span{Place: place, After: pick(w, id.Event{}, w.past())})
		}
	}
	for _, set := range []func(){
		func() { q.Partner = w.who() },
		func() { q.After = w.past() },
		func() { q.Before = w.past() },
		func() { q.Since = id.Wall(100 + w.below(w.events)) },
		func() { q.Until = id.Wall(100 + w.below(w.events)) },
		func() { q.Terms = append(q.Terms, strings.ToLower(w.word())) },
		func() {
			q.Terms = append(q.Terms, pick(w, "ppl", "ple", "好世界", "世界", "\xbd\xa0好世界", "none"))
		},
		func() { q.Authors = []id.Identity{w.who()} },
		func() {
			for range 8 {
				q.IDs = append(q.IDs, w.past())
			}
			slices.SortFunc(q.IDs, id.Event.Compare)
		},
		func() { q.Names = []string{"bob"} },
	} {
		if w.below(4) == 3 {
			set()
		}
	}
	return matching(q)
}

func sorted(b archival.Batch) archival.Batch {
	slices.SortFunc(b.Rows, func(a, b archival.Row) int { return a.ID.Compare(b.ID) })
	slices.SortFunc(b.Erasures, func(a, b archival.Erasure) int { return a.Version.Compare(b.Version) })
	return b
}

func (w *world) compare(d *DB, model *memarchive.Archive) {
	t := w.t
	for range 3 {
		q := w.query()
		rows, floors := selectAll(t, d, q)
		wantRows, wantFloors := selectAll(t, model, q)
		same(t, fmt.Sprintf("rows of %+v", q), rows, wantRows)
		same(t, fmt.Sprintf("floors of %+v", q), floors, wantFloors)
	}
	after, through, bytes := w.past(), pick(w, end(), w.past()), pick(w, 1, 2000, 1<<20)
	b, reached, err := d.Changes(t.Context(), after, through, bytes)
	must(t, err)
	want, wantReached, _ := model.Changes(t.Context(), after, through, bytes)
	same(t, "changes", []any{sorted(b), reached}, []any{sorted(want), wantReached})
	if !reflect.DeepEqual(d.Coverage(), model.Coverage()) {
		t.Fatalf("the coverage is %v, want %v", d.Coverage(), model.Coverage())
	}
}

// compareCounters checks what is only exact when Work is done.
func compareCounters(t tester, d *DB, model *memarchive.Archive) {
	t.Helper()
	finishWork(t, d)
	places, err := d.Places(t.Context())
	must(t, err)
	want, _ := model.Places(t.Context())
	same(t, "places", places, want)
	size := archival.Size{FileBytes: d.Size().FileBytes}
	for _, u := range want {
		size.Messages += u.Messages
	}
	same(t, "size", d.Size(), size)
	must(t, d.read(t.Context(), func(v *view) {
		for _, s := range v.findSegments(-1, "") {
			same(t, "rows of a segment", s.rows, v.one("SELECT count(*) FROM messages WHERE id > ? AND id <= ?", key(s.after), key(s.through)).int(0))
		}
	}))
}

func TestSameAnswersAsTheArchiveInMemory(t *testing.T) {
	long.FewerRandomCases()
	t.Parallel()
	top := t.TempDir()
	rapid.Check(t, func(t *rapid.T) {
		w := &world{t: t}
		w.base = pick[id.Index](w, 1, 1<<52)
		w.live(pick(w, 30, 80))
		dir, err := os.MkdirTemp(top, "")
		must(t, err)
		segmentRows, pageWork, buildWork := pick[int64](w, 8, 1, 32), pick(w, pageWork, 1, 20), pick(w, 3, stepWork)
		var d *DB
		reopen := func() {
			d = open(t, dir, segmentRows)
			d.pageWork, d.indexer.stepWork = pageWork, buildWork
		}
		reopen()
		model := new(memarchive.Archive)
		for i := range 6 {
			b, c := w.batch(), archival.Coverage{Through: id.Index(i + 9), Gaps: archival.Ranges{{After: 1, Through: 3}}}
			must(t, errors.Join(d.Write(b, c), model.Write(b, c)))
			d.file.exec("PRAGMA synchronous = OFF") // saves time
			for range pick(w, 0, 1, 3, 12) {
				_, err := d.Work(t.Context())
				must(t, err)
			}
			switch w.below(16) {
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
			w.compare(d, model)
		}
		compareCounters(t, d, model)
		w.compare(d, model)
	})
}
