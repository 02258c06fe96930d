package damage

import (
	"context"
	"slices"
	"testing"

	"moniker/cluster"
	"moniker/cluster/archive"
	"moniker/fsm/archival"
	"moniker/test/long"
)

// saboteur is an archive with a planted fault. Each function may be nil.
type saboteur struct {
	*archive.DB
	writes func(*archival.Batch)
	shows  func(*archival.Page)
	claims func(*archival.Coverage)
}

// Write implements cluster.ArchiveStore.
func (s saboteur) Write(b archival.Batch, c archival.Coverage) error {
	if s.writes != nil {
		s.writes(&b)
	}
	return s.DB.Write(b, c)
}

// Select implements cluster.ArchiveStore.
func (s saboteur) Select(ctx context.Context, q archival.Query) (archival.Page, error) {
	p, err := s.DB.Select(ctx, q)
	if s.shows != nil {
		s.shows(&p)
	}
	return p, err
}

// Coverage implements cluster.ArchiveStore.
func (s saboteur) Coverage() archival.Coverage {
	c := s.DB.Coverage()
	if s.claims != nil {
		s.claims(&c)
	}
	return c
}

func TestSaboteursAreCaught(t *testing.T) {
	long.Only(t, "it plays seeds until each fault shows")
	isLong := func(r archival.Row) bool { return len(r.Text) > pageSize }
	for broken, s := range map[law]saboteur{
		copiesAreServed:  {shows: func(p *archival.Page) { p.Rows = slices.DeleteFunc(p.Rows, isLong) }},
		erasedStaysGone:  {writes: func(b *archival.Batch) { b.Erasures = nil }},
		lacksAreReported: {writes: func(b *archival.Batch) { b.Rows = slices.DeleteFunc(slices.Clone(b.Rows), isLong) }},
		noFalseAlarm:     {claims: func(c *archival.Coverage) { c.Gaps = c.Gaps.With(archival.Range{Through: c.Through}) }},
		operatorAccepts:  {claims: func(c *archival.Coverage) { *c = archival.Coverage{Through: c.Through, Lost: c.Lost.Union(c.Lacks())} }},
		rowHidesNothing:  {claims: func(c *archival.Coverage) { c.Gaps = c.Lacks() }},
	} {
		t.Run(string(broken), func(t *testing.T) {
			t.Parallel()
			plant := func(db cluster.ArchiveStore) cluster.ArchiveStore {
				s.DB = db.(*archive.DB)
				return s
			}
			for seed := uint64(1); seed < 200; seed += 2 {
				r := newResult()
				r.play(t, seed, plant)
				if r.broken[broken] != "" {
					t.Logf("seed %d: %s", seed, r.broken[broken])
					return
				}
			}
			t.Error("no seed has found the fault")
		})
	}
}
