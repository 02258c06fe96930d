package archive

import (
	"context"
	"time"

	"moniker/fsm/archival"
)

// searchPatience is the time after which a search returns a shorter page.
const searchPatience = 2 * time.Second

// Select implements cluster.ArchiveStore.
func (d *DB) Select(ctx context.Context, q archival.Query) (archival.Page, error) {
	s := &selection{q: q, budget: d.pageWork}
	var err error
	step := func(yield func() bool) (more bool) {
		err = d.read(ctx, func(v *view) { more = s.read(v, yield) })
		return more && err == nil
	}
	if !q.Searches() {
		step(nil)
	} else if ended := d.searches.run(ctx, q.For, searchPatience, step); ended != nil {
		err = ended
	}
	if err != nil {
		return archival.Page{}, err
	}
	return s.page, nil
}

// selection gathers a page in one or more transactions.
type selection struct {
	q      archival.Query
	budget int
	walk   *walk // nil before the first transaction
	page   archival.Page
	bytes  int // of the page's texts
}

// read continues the page, and reports whether yield has interrupted it. yield may be nil.
func (s *selection) read(v *view, yield func() bool) (more bool) {
	narrowed := s.q
	s.page.Floors = v.floors(&narrowed) // each time, because messages may have expired since the last transaction
	if s.walk == nil {
		s.walk = &walk{q: &narrowed, after: narrowed.After, through: end(), clauses: clausesOf(&narrowed), budget: s.budget, visit: s.visit}
		if !s.q.Before.IsZero() {
			s.walk.through = s.q.Before.Previous()
		}
	}
	w := s.walk
	w.view, w.yield = v, yield
	s.page.Next = w.run()
	if s.page.Next.IsZero() {
		s.page.Reach = 0
		return false
	}
	s.page.Reach = w.reach
	return !w.full && w.budget > 0
}

func (s *selection) visit(r *archival.Row) {
	if s.walk.stays(r) && s.q.Selects(r) {
		s.page.Rows = append(s.page.Rows, *r)
		s.bytes += len(r.Text)
		s.walk.full = len(s.page.Rows) >= s.q.Limit || (s.q.Bytes > 0 && s.bytes >= s.q.Bytes)
	}
}
