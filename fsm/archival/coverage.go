package archival

import (
	"cmp"
	"slices"

	"moniker/fsm/id"
	"moniker/fsm/wire"
)

const (
	maxCoarseRanges = 64
	maxRanges       = 1 << 14 // limit on the ranges encoded in one message or file
)

// Range is the interval (After, Through] of Raft log indexes.
type Range struct{ After, Through id.Index }

// Ranges is a set of log entries, stored as sorted ranges that neither overlap nor touch. The set operations do not
// modify their receiver.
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

// Coarse returns a superset of rs that has at most maxCoarseRanges ranges. It merges the ranges that are closest
// together.
func (rs Ranges) Coarse() Ranges {
	for rs = slices.Clone(rs); len(rs) > maxCoarseRanges; {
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

// Without returns the set with the given ranges removed.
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

// Serialize implements wire.Serializable.
func (rs *Ranges) Serialize(x *wire.Coder) {
	wire.List(x, (*[]Range)(rs), maxRanges, func(x *wire.Coder, r *Range) {
		wire.Uint(x, &r.After)
		wire.Uint(x, &r.Through)
	})
}

// Coverage records the log entries for which an archive has the rows and erasures. The zero value describes an empty
// archive.
type Coverage struct {
	Through id.Index // all log entries up to this index are archived, except for those in Gaps, Lost and Holes
	Gaps    Ranges   // log entries whose erasures may be missing. Rows older than a gap must not be shown, because they may have been erased.
	Lost    Ranges   // log entries whose rows may be permanently lost. The loss was accepted by an operator, or automatically by release 0.3.0.
	Holes   Ranges   // entries that lost rows to corruption; no erasure is missing, so older rows stay visible
}

// Has returns the log entries for which the archive has all rows and erasures.
func (c Coverage) Has() Ranges {
	return Ranges{}.With(Range{0, c.Through}).Without(c.Missing()...)
}

// Lacks returns the log entries that the archive still needs, which are those in Gaps and Holes. An entry stays in
// this set until it is backfilled or an operator accepts its loss.
func (c Coverage) Lacks() Ranges { return c.Gaps.Union(c.Holes) }

// Missing returns the gaps, the holes and the lost ranges. A backup can fill all three.
func (c Coverage) Missing() Ranges { return c.Lacks().Union(c.Lost) }

// Accepted returns the log entries whose loss has been accepted. It omits entries that are also in Gaps or Holes.
func (c Coverage) Accepted() Ranges { return c.Lost.Without(c.Lacks()...) }

// Backfilled returns the coverage after the archive has received all rows and erasures of the given entries.
func (c Coverage) Backfilled(entries ...Range) Coverage {
	return Coverage{Through: c.Through, Gaps: c.Gaps.Without(entries...), Lost: c.Lost.Without(entries...), Holes: c.Holes.Without(entries...)}
}

// Serialize implements wire.Serializable. It uses the format of release 0.3.0, in which Holes are merged into Lost.
func (c *Coverage) Serialize(x *wire.Coder) {
	wire.Uint(x, &c.Through)
	c.Gaps.Serialize(x)
	lost := c.Lost.Union(c.Holes)
	lost.Serialize(x)
	if x.Reading() {
		c.Lost = lost
	}
}

// SerializeHoles encodes or decodes Lost and Holes separately. It must be called after Serialize, at a position in the
// data that release 0.3.0 does not read.
func (c *Coverage) SerializeHoles(x *wire.Coder) {
	c.Lost.Serialize(x)
	c.Holes.Serialize(x)
}

// Size holds the size statistics of an archive.
type Size struct {
	Messages  int64 // the number of messages, excluding deleted ones
	FileBytes int64 // the size of the archive on disk
	Unindexed int64 // the number of rows not yet indexed, which a search has to scan
}
