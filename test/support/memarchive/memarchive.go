// Package memarchive provides an in-memory archive for simulations and for tests of code that reads archives. It is
// the simplest implementation of package archival's rules, and serves as the reference model for the SQLite archive.
package memarchive

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"

	"moniker/fsm/archival"
	"moniker/fsm/id"
)

// Archive implements cluster.ArchiveStore. Its zero value is empty. Close keeps its content, as a file would.
type Archive struct {
	// PageWork limits how many rows are examined per page, so that tests encounter short pages. Zero means no limit.
	PageWork int

	mu       sync.Mutex
	rows     []archival.Row // in the order of their ids
	erasures []archival.Erasure
	coverage archival.Coverage
	fault    error
}

// Fail makes the archive's operations return err, until Fail is called with nil. Rebuild also clears the error.
func (a *Archive) Fail(err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.fault = err
}

// Apply writes the changes of an entry, for a test without a node.
func (a *Archive) Apply(index id.Index, c archival.Changes) {
	for _, l := range c.Seed {
		for _, m := range l.Messages {
			c.Rows = append(c.Rows, archival.Row{Place: l.Place, Version: m.ID, Message: m})
		}
	}
	_ = a.Write(c.Batch, archival.Coverage{Through: index})
}

// Write implements cluster.ArchiveStore.
func (a *Archive) Write(b archival.Batch, c archival.Coverage) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.fault != nil {
		return a.fault
	}
	a.coverage = c
	for _, e := range b.Erasures {
		if !e.Valid() || slices.ContainsFunc(a.erasures, func(o archival.Erasure) bool { return o.Includes(e) }) {
			continue
		}
		a.erasures = append(slices.DeleteFunc(a.erasures, e.Includes), e)
		kept := a.rows[:0]
		for _, r := range a.rows {
			if e.Apply(&r) {
				kept = append(kept, r)
			}
		}
		a.rows = kept
	}
	for _, r := range b.Rows {
		if slices.ContainsFunc(a.erasures, func(e archival.Erasure) bool { return !e.Apply(&r) }) {
			continue
		}
		if i, has := a.findLocked(r.ID); !has {
			a.rows = slices.Insert(a.rows, i, r)
		} else if r.Version.After(a.rows[i].Version) {
			a.rows[i] = r
		}
	}
	return nil
}

func (a *Archive) findLocked(at id.Event) (int, bool) {
	return slices.BinarySearchFunc(a.rows, at, func(r archival.Row, at id.Event) int { return r.ID.Compare(at) })
}

// Coverage implements cluster.ArchiveStore.
func (a *Archive) Coverage() archival.Coverage {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.coverage
}

// Select implements cluster.ArchiveStore.
func (a *Archive) Select(_ context.Context, q archival.Query) (p archival.Page, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.fault != nil {
		return p, a.fault
	}
	p.Watermarks = q.Watermarks(a.erasures)
	walk := slices.Backward(a.rows)
	if q.Forward {
		walk = slices.All(a.rows)
	}
	var last archival.Row
	work, bytes := 0, 0
	for _, r := range walk {
		if !q.Bounds(&r) {
			continue
		}
		if len(p.Rows) == q.Limit || (q.Bytes > 0 && bytes >= q.Bytes) || (a.PageWork > 0 && work == a.PageWork) {
			p.Next, p.Reach = last.ID, last.Wall
			break
		}
		last, work = r, work+1
		if q.Selects(&r) {
			p.Rows, bytes = append(p.Rows, r), bytes+len(r.Text)
		}
	}
	return p, nil
}

// Changes implements cluster.ArchiveStore.
func (a *Archive) Changes(_ context.Context, after, through id.Event, bytes int) (b archival.Batch, reached id.Event, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.fault != nil {
		return b, reached, a.fault
	}
	byVersion := map[id.Event]archival.Batch{}
	add := func(v id.Event, one archival.Batch) {
		if v.After(after) && !v.After(through) {
			one.Add(byVersion[v])
			byVersion[v] = one
		}
	}
	for _, r := range a.rows {
		add(r.Version, archival.Batch{Rows: []archival.Row{r}})
	}
	for _, e := range a.erasures {
		add(e.Version, archival.Batch{Erasures: []archival.Erasure{e}})
	}
	for _, v := range slices.SortedFunc(maps.Keys(byVersion), id.Event.Compare) {
		if bytes <= 0 {
			return b, reached, nil
		}
		b.Add(byVersion[v])
		reached, bytes = v, bytes-byVersion[v].Cost()
	}
	return b, through, nil
}

// Places implements cluster.ArchiveStore.
func (a *Archive) Places(context.Context) ([]archival.Usage, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	all := map[string]archival.Usage{}
	for _, r := range a.rows {
		u := all[r.Place]
		u.Place, u.Bytes = r.Place, u.Bytes+int64(r.Cost())
		if !r.Deleted() {
			u.Messages++
		}
		all[r.Place] = u
	}
	return slices.SortedFunc(maps.Values(all), func(a, b archival.Usage) int { return strings.Compare(a.Place, b.Place) }), a.fault
}

// Size implements cluster.ArchiveStore. To run in constant time, it includes deleted messages in the count.
func (a *Archive) Size() archival.Size {
	a.mu.Lock()
	defer a.mu.Unlock()
	return archival.Size{Messages: int64(len(a.rows))}
}

// Work implements cluster.ArchiveStore. There is never any deferred work, because Write applies erasures immediately.
func (a *Archive) Work(ctx context.Context) (more bool, err error) { return false, a.Scrub(ctx) }

// Scrub implements cluster.ArchiveStore.
func (a *Archive) Scrub(context.Context) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.fault
}

// Rebuild implements cluster.ArchiveStore. It discards all content, as if the file had been deleted.
func (a *Archive) Rebuild(context.Context) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.rows, a.erasures, a.coverage, a.fault = nil, nil, archival.Coverage{}, nil
	return nil
}

// Close implements cluster.ArchiveStore.
func (a *Archive) Close() error { return nil }
