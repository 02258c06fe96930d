package archive

import (
	"cmp"
	"context"

	"moniker/fsm/archival"
	"moniker/fsm/id"
)

// view is the content of the file during one transaction.
type view struct {
	*conn
	*indexer
	meta   meta
	cached lookups
}

// row returns the stored row of a message.
func (v *view) row(at id.Event) (r archival.Row, found bool) {
	stored := v.one("SELECT data FROM messages WHERE id = ?", key(at))
	return r, stored != nil && v.decodeRow(stored.blob(0), at, &r)
}

// decodeRow decodes a row that an index has under an id.
func (v *view) decodeRow(data []byte, at id.Event, r *archival.Row) bool {
	if !v.intact(data, r) {
		v.fail(&badRecords{rows: []id.Event{at}})
	} else if r.ID != at {
		v.damaged("an index points to the wrong row")
	}
	return v.err == nil
}

// changesQuery merges three indexes in the order of versions. The second column tells rows (0, 1) from erasures (2), and
// marks a row that comes again under its version (-1). The last column has the id of a row, if that is not its version.
const changesQuery = `
SELECT id, iif(version IS NULL, 0, -1), data, NULL FROM messages INDEXED BY messages_id WHERE id > ?1 AND id <= ?2 UNION ALL
SELECT version, 1, data, id FROM messages INDEXED BY messages_version WHERE version > ?1 AND version <= ?2 UNION ALL
SELECT version, 2, data, NULL FROM erasures INDEXED BY erasures_version WHERE version > ?1 AND version <= ?2 ORDER BY 1`

// Changes implements cluster.ArchiveStore. A node or a backup relies on getting all, so it verifies the sums of each block where a
// run of pages begins, enters it, leaves it or ends.
func (d *DB) Changes(ctx context.Context, after, through id.Event, bytes int) (archival.Batch, id.Event, error) {
	b, reached, err := d.changes(ctx, after, through, bytes)
	first, last := blockOf(after), blockOf(reached)
	previous := d.lastPage.Swap(nil)
	begins := previous == nil || *previous != after
	if err == nil && (begins || first != last || reached == through) {
		err = d.read(ctx, func(v *view) { v.verifySums(first, last) })
	}
	if err != nil {
		return archival.Batch{}, id.Event{}, err
	}
	d.lastPage.Store(&reached)
	return b, reached, nil
}

// changes reads a page of changes. It uses several transactions if it has to pass many rows that wait to be purged.
func (d *DB) changes(ctx context.Context, after, through id.Event, bytes int) (b archival.Batch, reached id.Event, err error) {
	for more := true; more; {
		more = false
		err := d.read(ctx, func(v *view) {
			work := 0
			for r := range v.each(changesQuery, key(after), key(through)) {
				version := r.event(0)
				if version != after && work >= d.pageWork {
					more = true
					return
				}
				one := v.changed(r)
				if version != reached && one.Len() > 0 && b.Len() > 0 && bytes <= 0 {
					through = reached
					return
				}
				after, work = version, work+1
				if one.Len() > 0 {
					b.Add(one)
					reached, bytes = version, bytes-one.Cost()
				}
			}
		})
		if err != nil {
			return archival.Batch{}, id.Event{}, err
		}
	}
	return b, through, nil
}

// changed returns what a record of changesQuery adds to the answer.
func (v *view) changed(of record) (one archival.Batch) {
	version, kind := of.event(0), of.int(1)
	data := of.blob(2)
	var r archival.Row
	var e archival.Erasure
	switch {
	case kind == 2 && v.decode(data, &e):
		one.Erasures = []archival.Erasure{e}
	case kind < 0 || !v.decodeRow(data, cmp.Or(of.event(3), version), &r):
	case r.Version != version:
		v.damaged("an index points to the wrong row")
	case v.stays(&r):
		one.Rows = []archival.Row{r}
	}
	return one
}

// Places implements cluster.ArchiveStore.
func (d *DB) Places(ctx context.Context) (all []archival.Usage, err error) {
	var stale error
	err = d.read(ctx, func(v *view) {
		if v.purging() {
			stale = archival.ErrPurging
		}
		for r := range v.each("SELECT data FROM places ORDER BY name") {
			if u := (usage{}); v.decode(r.blob(0), &u) {
				all = append(all, archival.Usage(u))
			}
		}
	})
	if err != nil {
		return nil, err
	}
	return all, stale
}
