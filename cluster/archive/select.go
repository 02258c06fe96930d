package archive

import (
	"context"
	"time"

	"moniker/fsm/archival"
)

// searchTimeout is the time after which a search returns a partial page.
const searchTimeout = 2 * time.Second

// Select implements cluster.ArchiveStore.
func (d *DB) Select(ctx context.Context, q archival.Query) (archival.Page, error) {
	s := &pageBuilder{q: q, budget: d.pageWork}
	var err error
	step := func(yield func() bool) (more bool) {
		err = d.withReader(ctx, func(v *readTx) { more = s.read(v, yield) })
		return more && err == nil
	}
	if !q.Searches() {
		step(nil)
	} else if ended := d.searches.run(ctx, q.For, searchTimeout, step); ended != nil {
		err = ended
	}
	if err != nil {
		return archival.Page{}, err
	}
	return s.page, nil
}

// pageBuilder collects one page of query results over one or more transactions.
type pageBuilder struct {
	q      archival.Query
	budget int
	walk   *rowWalker // nil before the first transaction
	page   archival.Page
	bytes  int // total size of the message texts in the page
}

// read adds more rows to the page, and reports whether the yield callback interrupted it. The callback may be nil.
func (b *pageBuilder) read(v *readTx, yield func() bool) (more bool) {
	narrowed := b.q
	b.page.Watermarks = v.applyLowWatermarks(&narrowed) // recomputed because messages may have expired since the last transaction
	if b.walk == nil {
		b.walk = &rowWalker{q: &narrowed, after: narrowed.After, through: maxEvent(), clauses: queryClauses(&narrowed), budget: b.budget, visit: b.visit}
		if !b.q.Before.IsZero() {
			b.walk.through = b.q.Before.Previous()
		}
	}
	w := b.walk
	w.readTx, w.yield = v, yield
	b.page.Next = w.run()
	if b.page.Next.IsZero() {
		b.page.Reach = 0
		return false
	}
	b.page.Reach = w.reachedTime
	return !w.full && w.budget > 0
}

func (b *pageBuilder) visit(r *archival.Row) {
	if b.walk.applyErasures(r) && b.q.Selects(r) {
		b.page.Rows = append(b.page.Rows, *r)
		b.bytes += len(r.Text)
		b.walk.full = len(b.page.Rows) >= b.q.Limit || (b.q.Bytes > 0 && b.bytes >= b.q.Bytes)
	}
}
