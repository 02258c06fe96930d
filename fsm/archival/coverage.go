package archival

import (
	"cmp"
	"slices"

	"moniker/fsm/id"
	"moniker/fsm/wire"
)

const (
	fewRanges = 64
	maxRanges = 1 << 14 // in a message or a file
)

// Range is the entries of the log after After, up to and including Through.
type Range struct{ After, Through id.Index }

// Ranges is a set of entries. Its ranges are in order, and do not touch. Its methods do not change it.
type Ranges []Range

// With returns the set with a range added.
func (rs Ranges) With(add Range) (all Ranges) {
	if add.After >= add.Through {
		return rs
	}
	sorted := append(slices.Clone(rs), add)
	slices.SortFunc(sorted, func(a, b Range) int { return cmp.Compare(a.After, b.After) })
	for _, r := range sorted {
		if last := len(all) - 1; last >= 0 && r.After <= all[last].Through {
			all[last].Through = max(all[last].Through, r.Through)
		} else {
			all = append(all, r)
		}
	}
	return all
}

// Union returns the entries that are in either set.
func (rs Ranges) Union(other Ranges) Ranges {
	for _, r := range other {
		rs = rs.With(r)
	}
	return rs
}

// Contains reports whether an entry is in the set.
func (rs Ranges) Contains(index id.Index) bool {
	return slices.ContainsFunc(rs, func(r Range) bool { return r.After < index && index <= r.Through })
}

// Coarse returns a set of few ranges that includes this one. It joins the nearest ones.
func (rs Ranges) Coarse() Ranges {
	for rs = slices.Clone(rs); len(rs) > fewRanges; {
		at := 0
		for i := range len(rs) - 1 {
			if rs[i+1].After-rs[i].Through < rs[at+1].After-rs[at].Through {
				at = i
			}
		}
		rs[at].Through = rs[at+1].Through
		rs = slices.Delete(rs, at+1, at+2)
	}
	return rs
}

// Without returns the set without the entries of some ranges.
func (rs Ranges) Without(cuts ...Range) Ranges {
	for _, cut := range cuts {
		var left Ranges
		for _, r := range rs {
			if below := (Range{r.After, min(r.Through, cut.After)}); below.After < below.Through {
				left = append(left, below)
			}
			if above := (Range{max(r.After, cut.Through), r.Through}); above.After < above.Through {
				left = append(left, above)
			}
		}
		rs = left
	}
	return rs
}

// Within returns the entries that are in both sets.
func (rs Ranges) Within(other Ranges) Ranges { return rs.Without(rs.Without(other...)...) }

// Code implements wire.Coded.
func (rs *Ranges) Code(x *wire.Coder) {
	wire.List(x, (*[]Range)(rs), maxRanges, func(x *wire.Coder, r *Range) {
		wire.Uint(x, &r.After)
		wire.Uint(x, &r.Through)
	})
}

// Coverage says of which entries an archive has the rows and erasures. Zero is that of an empty archive.
type Coverage struct {
	Through id.Index // it has all entries up to this one, except those below
	Gaps    Ranges   // may lack erasures, so older rows must not be shown
	Lost    Ranges   // may lack rows, and an operator has accepted that; release 0.3.0 also accepts it by itself
	Holes   Ranges   // lack rows that were damaged, but no erasure, so they hide nothing
}

// Has returns the entries of which the archive has all rows and erasures.
func (c Coverage) Has() Ranges {
	return Ranges{}.With(Range{0, c.Through}).Without(c.Lacks()...).Without(c.Lost...)
}

// Lacks returns the gaps and the holes. They stay until they are filled, or an operator accepts the loss.
func (c Coverage) Lacks() Ranges { return c.Gaps.Union(c.Holes) }

// Accepted returns the lost entries that have lost nothing more since.
func (c Coverage) Accepted() Ranges { return c.Lost.Without(c.Lacks()...) }

// Filled returns the coverage of an archive that has received all rows and erasures of some entries.
func (c Coverage) Filled(entries ...Range) Coverage {
	return Coverage{Through: c.Through, Gaps: c.Gaps.Without(entries...), Lost: c.Lost.Without(entries...), Holes: c.Holes.Without(entries...)}
}

// Code implements wire.Coded. It is the form of release 0.3.0, in which holes count as lost.
func (c *Coverage) Code(x *wire.Coder) {
	wire.Uint(x, &c.Through)
	c.Gaps.Code(x)
	lost := c.Lost.Union(c.Holes)
	lost.Code(x)
	if x.Reading() {
		c.Lost = lost
	}
}

// CodeHoles tells holes from lost ranges. It follows Code, in a place that release 0.3.0 does not read.
func (c *Coverage) CodeHoles(x *wire.Coder) {
	c.Lost.Code(x)
	c.Holes.Code(x)
}

// Size is how much an archive holds.
type Size struct {
	Messages  int64 // without deleted ones
	FileBytes int64 // on disk
	Unindexed int64 // rows that a search has to scan
}
