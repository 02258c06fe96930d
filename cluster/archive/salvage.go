package archive

import (
	"cmp"
	"context"
	"iter"
	"slices"

	"moniker/fsm/archival"
)

// These are the column counts of the tables. When a damaged file is salvaged, a raw record's column count shows which
// table it belongs to.
const (
	keyedColumns   = 2 // the tables meta, sums and postings
	messageColumns = 7
	erasureColumns = 8
)

// salvagedMetadata holds the readable erasures, sums and manifests of a damaged file.
type salvagedMetadata struct {
	erasures  []archival.Erasure
	sums      sumsByBlock
	manifests []manifest
}

// salvage copies the erasures and rows with valid checksums to a new file. The new file covers only the entries that
// the old file's sums show to be complete.
func salvage(ctx context.Context, from *pageReader, to *file) error {
	old, err := readSalvagedMetadata(ctx, from, to.conn)
	if err == nil {
		err = to.write(archival.Batch{Erasures: old.erasures}, archival.Coverage{})
	}
	if err != nil {
		return err
	}
	read := sumsByBlock{}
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
	return to.update(func(c *writeTx) {
		saved := c.storedSums(0, blockOf(maxEvent()))
		c.manifest = old.deriveManifest(read, saved)
		c.manifest.total = saved.total()
	})
}

// readableRows iterates in batches over the rows with valid checksums.
func readableRows(from *pageReader, c *conn) iter.Seq[[]archival.Row] {
	return func(yield func([]archival.Row) bool) {
		var rows []archival.Row
		bytes := 0
		for record := range from.records() {
			var r archival.Row
			if record.columns == messageColumns && c.tryDecode(record.data, &r) {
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

func readSalvagedMetadata(ctx context.Context, from *pageReader, c *conn) (salvagedMetadata, error) {
	old := salvagedMetadata{sums: sumsByBlock{}}
	for record := range from.records() {
		var e archival.Erasure
		var b blockSums
		var m manifest
		switch {
		case ctx.Err() != nil:
			return old, ctx.Err()
		case record.columns == erasureColumns && c.tryDecode(record.data, &e):
			old.erasures = append(old.erasures, e)
		case record.columns == keyedColumns && c.tryDecode(record.data, &b):
			old.sums[b.block] = b.hashSums
		case record.columns == keyedColumns && c.tryDecode(record.data, &m) && m.verified:
			old.manifests = append(old.manifests, m)
		}
	}
	slices.SortFunc(old.manifests, func(a, b manifest) int { return cmp.Compare(b.coverage.Through, a.coverage.Through) })
	return old, nil
}

// deriveManifest returns the manifest for a file salvaged from a damaged file. read holds the sums of the records
// that could be read, and saved holds the sums of the records copied to the new file. The coverage is empty if the
// damaged file's metadata no longer shows what that file contained.
//
// The two sets of sums differ by erased or replaced records, which are read but not copied. The damaged file's stored
// sums include such a record if it was still waiting to be deleted. They exclude the record if it was deleted and
// then reappeared because of a lost write. A block is therefore complete if its stored sums match either set.
func (old salvagedMetadata) deriveManifest(read, saved sumsByBlock) manifest {
	for _, m := range old.manifests {
		switch m.total {
		case read.total(), saved.total():
			return m
		case old.sums.total():
			unread, unsaved := old.sums.minus(read), old.sums.minus(saved)
			for _, b := range unsaved.blocks() {
				if unread[b] != (hashSums{}) {
					m.recordLoss(b, b.entries(), unsaved[b], unread[b].hasErasuresOrRevisions() && unsaved[b].hasErasuresOrRevisions())
				}
			}
			return m
		}
	}
	return manifest{missing: sumsByBlock{}, verified: true}
}
