package archive

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"moniker/fsm/archival"
)

// The numbers of columns by which salvage tells the tables apart.
const (
	keyedColumns   = 2 // meta, sums and postings
	messageColumns = 7
	erasureColumns = 8
)

// remains is what a damaged file has beside its rows.
type remains struct {
	purged, pending []archival.Erasure
	sums            tally
	manifests       []manifest
}

// salvage copies the erasures and rows whose checksums are right to a new file, and gives it the coverage that the old sums prove.
func salvage(ctx context.Context, from *pageReader, to *file) error {
	old, err := readRemains(ctx, from, to.conn)
	if err != nil {
		return err
	}
	write := func(b archival.Batch) error {
		err := to.write(b, archival.Coverage{})
		if err == nil {
			err = to.checkpoint(true)
		}
		return errors.Join(classify(err), ctx.Err())
	}
	// The old sums include the rows of pending erasures, and not those of purged ones. This order makes the new sums alike.
	b := archival.Batch{Erasures: old.purged}
	bytes := 0
	for record := range from.records() {
		var r archival.Row
		if len(record.sizes) != messageColumns || !to.intact(record.data, &r) {
			continue
		}
		b.Rows = append(b.Rows, r)
		bytes += len(record.data)
		if bytes > 1<<20 {
			if err := write(b); err != nil {
				return err
			}
			b, bytes = archival.Batch{}, 0
		}
	}
	if err := errors.Join(write(b), write(archival.Batch{Erasures: old.pending})); err != nil {
		return err
	}
	return to.update(func(c *change) { c.manifest = old.prove(c.storedSums(0, blockOf(end()))) })
}

func readRemains(ctx context.Context, from *pageReader, c *conn) (remains, error) {
	const purgedColumn = 6
	old := remains{sums: tally{}}
	for record := range from.records() {
		var e archival.Erasure
		var b blockSums
		var m manifest
		switch columns := len(record.sizes); {
		case ctx.Err() != nil:
			return old, ctx.Err()
		case columns == erasureColumns && c.intact(record.data, &e):
			if record.sizes[purgedColumn] == 0 {
				old.purged = append(old.purged, e)
			} else {
				old.pending = append(old.pending, e)
			}
		case columns == keyedColumns && c.intact(record.data, &b):
			old.sums[b.block] = b.sums
		case columns == keyedColumns && c.intact(record.data, &m) && m.verified:
			old.manifests = append(old.manifests, m)
		}
	}
	slices.SortFunc(old.manifests, func(a, b manifest) int { return cmp.Compare(b.coverage.Through, a.coverage.Through) })
	return old, nil
}

// prove returns the manifest of the saved records. It covers nothing if the old file cannot show what it had.
func (old remains) prove(saved tally) manifest {
	for _, m := range old.manifests {
		switch m.total {
		case saved.total():
			return m
		case old.sums.total():
			taken := old.sums.minus(saved)
			for _, b := range taken.blocks() {
				// In place of a missing revision, the file may have the text that it has replaced.
				m.lose(b, b.entries(), taken[b], taken[b].revisions != 0 || taken[b].erasures != 0)
			}
			m.total = saved.total()
			return m
		}
	}
	return manifest{total: saved.total(), missing: tally{}, verified: true}
}
