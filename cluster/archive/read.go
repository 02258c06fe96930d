package archive

import (
	"cmp"
	"context"

	"moniker/fsm/archival"
	"moniker/fsm/id"
)

// readTx provides read access to the file within one transaction.
type readTx struct {
	*conn
	*indexer
	meta   meta
	cached erasureCache
}

// readRow returns the stored row of a message.
func (v *readTx) readRow(at id.Event) (r archival.Row, found bool) {
	stored := v.queryRow("SELECT data FROM messages WHERE id = ?", eventKey(at))
	return r, stored != nil && v.decodeRow(stored.blob(0), at, &r)
}

// decodeRow decodes data into r and reports whether it succeeded. It records damage if the checksum is bad or the row
// does not have the expected id.
func (v *readTx) decodeRow(data []byte, at id.Event, r *archival.Row) bool {
	if !v.tryDecode(data, r) {
		v.fail(&corruptRecordsError{rows: []id.Event{at}})
	} else if r.ID != at {
		v.setDamageError("an index points to the wrong row")
	}
	return v.err == nil
}

// changesQuery merges three indexes in version order. The second column is 0 or 1 for a row, 2 for an erasure, and -1
// for a modified row that is listed again under its version. The last column is the row's id if the id differs from
// the version.
const changesQuery = `
SELECT id, iif(version IS NULL, 0, -1), data, NULL FROM messages INDEXED BY messages_id WHERE id > ?1 AND id <= ?2 UNION ALL
SELECT version, 1, data, id FROM messages INDEXED BY messages_version WHERE version > ?1 AND version <= ?2 UNION ALL
SELECT version, 2, data, NULL FROM erasures INDEXED BY erasures_version WHERE version > ?1 AND version <= ?2 ORDER BY 1`

// Changes implements cluster.ArchiveStore. Other nodes and backups rely on the result being complete. Changes
// therefore verifies the block sums on the first and last page of a sequence of calls, and on every page that crosses
// a block boundary.
func (d *DB) Changes(ctx context.Context, after, through id.Event, bytes int) (archival.Batch, id.Event, error) {
	b, reached, err := d.readChangesPage(ctx, after, through, bytes)
	first, last := blockOf(after), blockOf(reached)
	previous := d.lastPageEnd.Swap(nil)
	begins := previous == nil || *previous != after
	if err == nil && (begins || first != last || reached == through) {
		err = d.withReader(ctx, func(v *readTx) { v.verifySums(first, last) })
	}
	if err != nil {
		return archival.Batch{}, id.Event{}, err
	}
	d.lastPageEnd.Store(&reached)
	return b, reached, nil
}

// readChangesPage reads one page of changes. It uses several transactions if it has to skip many rows that are
// waiting to be purged.
func (d *DB) readChangesPage(ctx context.Context, after, through id.Event, bytes int) (b archival.Batch, reached id.Event, err error) {
	for more := true; more; {
		more = false
		err := d.withReader(ctx, func(v *readTx) {
			work := 0
			for r := range v.queryRows(changesQuery, eventKey(after), eventKey(through)) {
				version := r.event(0)
				if version != after && work >= d.pageWork {
					more = true
					return
				}
				item := v.decodeChange(r)
				if version != reached && item.Len() > 0 && b.Len() > 0 && bytes <= 0 {
					through = reached
					return
				}
				after, work = version, work+1
				if item.Len() > 0 {
					b.Add(item)
					reached, bytes = version, bytes-item.Cost()
				}
			}
		})
		if err != nil {
			return archival.Batch{}, id.Event{}, err
		}
	}
	return b, through, nil
}

// decodeChange converts a record of changesQuery into a batch with one row or erasure. The batch is empty if the
// record should be skipped.
func (v *readTx) decodeChange(rec resultRow) (item archival.Batch) {
	version, kind := rec.event(0), rec.int(1)
	data := rec.blob(2)
	var r archival.Row
	var e archival.Erasure
	switch {
	case kind == 2 && v.decode(data, &e):
		item.Erasures = []archival.Erasure{e}
	case kind < 0 || !v.decodeRow(data, cmp.Or(rec.event(3), version), &r):
	case r.Version != version:
		v.setDamageError("an index points to the wrong row")
	case v.applyErasures(&r):
		item.Rows = []archival.Row{r}
	}
	return item
}

// Places implements cluster.ArchiveStore.
func (d *DB) Places(ctx context.Context) (all []archival.Usage, err error) {
	var stale error
	err = d.withReader(ctx, func(v *readTx) {
		if v.hasPendingPurge() {
			stale = archival.ErrPurging
		}
		for r := range v.queryRows("SELECT data FROM places ORDER BY name") {
			if u := (placeUsage{}); v.decode(r.blob(0), &u) {
				all = append(all, archival.Usage(u))
			}
		}
	})
	if err != nil {
		return nil, err
	}
	return all, stale
}
