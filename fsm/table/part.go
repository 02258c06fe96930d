package table

import "moniker/fsm/wire"

const maxRows = 1 << 24

// Part is one section of a snapshot.
type Part struct {
	Section Section
	// Code writes the section, or reads it into an empty table.
	Code func(*wire.Coder)
	// Clone returns a function that writes the section as it is now. The function may be
	// called while the table changes.
	Clone func() func(*wire.Coder)
	Watch func(*int) // as Map.Watch; nil if the section has no rows
}

// RowsPart returns the section that holds the rows of t in the order of their keys. add is
// called for each row after it was read; it may be nil.
func RowsPart[K comparable, R Row[K], P interface {
	*R
	wire.Coded
}](s Section, t Map[K, R], add func(R)) Part {
	row := func(x *wire.Coder, r *R) { P(r).Code(x) }
	return Part{
		Section: s,
		Code:    func(x *wire.Coder) { t.Code(x, maxRows, row, add) },
		Clone:   func() func(*wire.Coder) { return t.Image(row) },
		Watch:   t.Watch,
	}
}

// ColumnPart returns the section that holds a field which a newer feature level has added to the rows
// of t, so that the section of the rows keeps its bytes. It has the field of each row, in the
// order of their keys. add is called for each row after its field was read; it may be nil.
func ColumnPart[K comparable, R Row[K]](s Section, t Map[K, R], field func(*R, *wire.Coder), add func(R)) Part {
	row := func(x *wire.Coder, r *R) { field(r, x) }
	return Part{
		Section: s,
		Code: func(x *wire.Coder) {
			if !x.Reading() {
				t.write(x, row)
				return
			}
			if x.Count(0, maxRows) != t.Len() {
				x.Fail(wire.ErrCanonical)
			}
			for _, k := range t.sortedKeys() {
				r, _ := t.Get(k)
				field(&r, x)
				if x.Err() != nil {
					return
				}
				t.Put(r)
				if add != nil {
					add(r)
				}
			}
		},
		Clone: func() func(*wire.Coder) { return t.Image(row) },
	}
}

func (t *shards[K, R]) Code(x *wire.Coder, limit int, row func(*wire.Coder, *R), add func(R)) {
	if !x.Reading() {
		t.write(x, row)
		return
	}
	var last K
	r := new(R)
	n := x.Count(0, limit)
	for i := range n {
		*r = *new(R)
		row(x, r)
		if x.Err() != nil {
			return
		}
		k := (*r).Key()
		if i > 0 && t.compare(last, k) >= 0 {
			x.Fail(wire.ErrCanonical)
			return
		}
		last = k
		t.Put(*r)
		if add != nil {
			add(*r)
		}
	}
	if t.Len() != n { // a row that every table has is missing
		x.Fail(wire.ErrCanonical)
	}
}

func (t *shards[K, R]) Image(row func(*wire.Coder, *R)) func(*wire.Coder) {
	clone := t.clone()
	return func(x *wire.Coder) { clone.write(x, row) }
}

func (t *shards[K, R]) write(x *wire.Coder, row func(*wire.Coder, *R)) {
	t.visit(t.n)
	x.Count(t.n, 0)
	r := new(R)
	if x.Measuring() { // sorting the keys takes longer than the rest
		for i := range t.parts {
			for _, *r = range t.parts[i].rows {
				row(x, r)
				x.Pass()
			}
		}
		return
	}
	for _, k := range t.sortedKeys() {
		*r, _ = t.Get(k)
		row(x, r)
		x.Pass()
		if x.Err() != nil {
			return
		}
	}
}
