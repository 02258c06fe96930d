package archive

import (
	"cmp"
	"context"
	"iter"
	"slices"

	"moniker/fsm/archival"
)

// The numbers of columns by which salvage tells the tables apart.
const (
	keyedColumns   = 2 // meta, sums and postings
	messageColumns = 7
	erasureColumns = 8
)

// remains holds the readable erasures, sums and manifests of a damaged file.
type remains struct {
	erasures  []archival.Erasure
	sums      tally
	manifests []manifest
}

// salvage copies the erasures and rows whose checksums are right to a new file, and gives it the coverage that the old sums prove.
func salvage(ctx context.Context, from *pageReader, to *file) error {
	old, err := readRemains(ctx, from, to.conn)
	if err == nil {
		err = to.write(archival.Batch{Erasures: old.erasures}, archival.Coverage{})
	}
	if err != nil {
		return err
	}
	read := tally{}
	for _, e := range old.erasures {
		read.add(blockOf(e.Version), sumsOfErasure(e))
	}
	for rows := range readableRows(from, to.conn) {
		for _, r := range rows {
			read.add(blockOf(r.Version), sumsOfRow(r.ID, r.Version))
		}
		err := to.write(archival.Batch{Rows: rows}, archival.Coverage{})
		if err == nil {
			err = to.checkpoint(true)
		}
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
	}
	return to.update(func(c *change) {
		saved := c.storedSums(0, blockOf(end()))
		c.manifest = old.prove(read, saved)
		c.manifest.total = saved.total()
	})
}

// readableRows returns the rows whose checksums are right, in batches.
func readableRows(from *pageReader, c *conn) iter.Seq[[]archival.Row] {
	return func(yield func([]archival.Row) bool) {
		var rows []archival.Row
		bytes := 0
		for record := range from.records() {
			var r archival.Row
			if record.columns == messageColumns && c.intact(record.data, &r) {
				rows = append(rows, r)
				bytes += len(record.data)
			}
			if bytes > 1<<20 {
				if !yield(rows) {
					return
				}
				rows, bytes = nil, 0
			}
		}
		yield(rows)
	}
}

func readRemains(ctx context.Context, from *pageReader, c *conn) (remains, error) {
	old := remains{sums: tally{}}
	for record := range from.records() {
		var e archival.Erasure
		var b blockSums
		var m manifest
		switch {
		case ctx.Err() != nil:
			return old, ctx.Err()
		case record.columns == erasureColumns && c.intact(record.data, &e):
			old.erasures = append(old.erasures, e)
		case record.columns == keyedColumns && c.intact(record.data, &b):
			old.sums[b.block] = b.sums
		case record.columns == keyedColumns && c.intact(record.data, &m) && m.verified:
			old.manifests = append(old.manifests, m)
		}
	}
	slices.SortFunc(old.manifests, func(a, b manifest) int { return cmp.Compare(b.coverage.Through, a.coverage.Through) })
	return old, nil
}

// prove returns the manifest of the saved records. It covers nothing if the old file cannot show what it had.
//
// A record that is erased or replaced is read, but not saved. The old sums include it if it was not deleted yet, and not if a
// lost write has brought it back. So either tally is a proof.
func (old remains) prove(read, saved tally) manifest {
	for _, m := range old.manifests {
		switch m.total {
		case read.total(), saved.total():
			return m
		case old.sums.total():
			unread, unsaved := old.sums.minus(read), old.sums.minus(saved)
			for _, b := range unsaved.blocks() {
				if unread[b] != (sums{}) {
					m.lose(b, b.entries(), unsaved[b], unread[b].erases() && unsaved[b].erases())
				}
			}
			return m
		}
	}
	return manifest{missing: tally{}, verified: true}
}
