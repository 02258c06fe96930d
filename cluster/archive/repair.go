package archive

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"slices"

	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/wire"
)

// corruptRecordsError lists records with bad checksums. This kind of damage is repaired by deleting the records.
type corruptRecordsError struct {
	rows    []id.Event
	indexes []id.Event // upper bounds of the segments with a corrupt index
}

func (e *corruptRecordsError) Error() string {
	return fmt.Sprintf("%s: checksums are wrong (messages: %d, parts of the search index: %d)", archival.ErrDamaged, len(e.rows), len(e.indexes))
}

func (e *corruptRecordsError) Unwrap() error { return archival.ErrDamaged }

// Rebuild implements cluster.ArchiveStore. It deletes rows and search indexes that have bad checksums. After any
// other damage it copies the readable records to a new file, which requires enough disk space for the copy.
func (d *DB) Rebuild(ctx context.Context) error {
	d.writeMu.Lock()
	defer d.writeMu.Unlock()
	fault := d.currentFault()
	if errors.Is(fault, fs.ErrClosed) || (fault == nil && d.file == nil) {
		return fault
	}
	if bad, ok := errors.AsType[*corruptRecordsError](fault); ok {
		if err := d.recordError(d.dropCorruptRecords(ctx, bad)); !errors.Is(err, archival.ErrDamaged) {
			return err
		}
	}
	return d.recordError(d.rewriteFile(ctx))
}

func (d *DB) dropCorruptRecords(ctx context.Context, bad *corruptRecordsError) error {
	d.stopCheckLocked(bad) // a running Check would report these records again
	err := d.file.update(func(c *writeTx) {
		if slices.ContainsFunc(bad.rows, c.mayUseOverflowPages) { // if an overflow pointer is corrupt, deleting the row would zero other rows' pages
			c.checkStructure(ctx, "PRAGMA quick_check(1)")
		}
		for _, at := range bad.rows {
			c.dropCorruptRow(at)
		}
		for _, through := range bad.indexes {
			c.dropIndex(c.segmentForUpdate(through))
		}
	})
	if err == nil {
		err = d.publishStats()
	}
	if err == nil {
		d.setFault(nil)
	}
	return err
}

// mayUseOverflowPages reports whether the row with the given id may be large enough to spill into overflow pages.
func (v *readTx) mayUseOverflowPages(at id.Event) bool {
	const otherColumns = 80 // max total size in bytes
	return v.queryRow("SELECT length(data) FROM messages WHERE id = ?", eventKey(at)).int(0) > maxLocalPayload-otherColumns
}

// dropCorruptRow deletes a row with a bad checksum, and records a hole in the coverage. It can trust the row's other
// columns, because SQLite refuses to delete a row whose columns disagree with its index entries.
func (c *writeTx) dropCorruptRow(at id.Event) {
	const query = "SELECT id, ifnull(version, id), wall, place, data FROM messages WHERE rowid = (SELECT rowid FROM messages WHERE id = ?)"
	stored := c.queryRow(query, eventKey(at))
	if stored.event(0) != at {
		c.setDamageError("an index points to the wrong row")
		return
	}
	var r archival.Row
	data := stored.blob(4)
	if c.tryDecode(data, &r) { // this connection still has the undamaged page in its cache, so write the row back
		c.deleteRow(&r)
		c.putRow(&r)
		return
	}
	x := wire.NewDecoder(data[:max(0, len(data)-crc32.Size)]).Coder()
	r.Serialize(x) // best effort; Check corrects the counters if the decoded values are wrong
	r.ID, r.Version = at, stored.event(1)
	r.Wall = id.Wall(stored.int(2))
	if hashName(r.Place) != stored.int(3) {
		r.Place = c.placeByHash(stored.int(3))
	}
	c.deleteRow(&r)
	if !c.applyErasures(&r) {
		return
	}
	// The corrupt row may have replaced an older text, which another node or a backup may still have. Store an empty
	// placeholder row so that the older text cannot come back. An intact copy of the corrupt row can still replace
	// the placeholder.
	unreadable := x.Done() != nil
	replaces := r.Version != r.ID && (r.Edited || r.Deleted() || unreadable)
	placeholder := archival.Row{Place: r.Place, Version: r.Version.Previous(), Message: history.Message{ID: r.ID, Wall: r.Wall, Edited: true}}
	if archival.IsMadeUp(r.Version) { // other nodes may have the row under its real version, which can be any event since the message was posted
		if unreadable || !r.Deleted() {
			placeholder.Version = id.Event{Index: r.ID.Index, Sub: r.ID.Sub + 1}
		}
		if replaces {
			c.putRow(&placeholder)
		}
		wider := c.manifest.coverage
		wider.Holes = wider.Holes.With(archival.Range{After: r.ID.Index - 1, Through: min(r.Version.Index, wider.Through)}).Coarse()
		c.manifest.setCoverage(wider)
		return
	}
	lost := sumsOfRow(r.ID, r.Version)
	if replaces {
		c.putRow(&placeholder)
		lost = lost.plus(sumsOfRow(placeholder.ID, placeholder.Version).negated())
	}
	c.manifest.recordLoss(blockOf(r.Version), archival.Range{After: r.Version.Index - 1, Through: r.Version.Index}, lost, false)
}

// placeByHash returns the name of the stored place with the given hash. It records damage if there is no such place.
func (v *readTx) placeByHash(placeHash int64) string {
	for r := range v.queryRows("SELECT name FROM places") {
		if name := r.column[string](0); hashName(name) == placeHash {
			return name
		}
	}
	v.setDamageError("a row has no room or DM")
	return ""
}

// rewriteFile replaces the file with a new file that contains all readable records.
func (d *DB) rewriteFile(ctx context.Context) error {
	if size := d.fileSize(); d.lacksFreeSpace(size) { // a copy that fills the disk would stop raft
		return fmt.Errorf(`%w: a copy of the damaged file needs %d MB, and erasing messages does not help; see "A damaged archive" in troubleshooting.md`,
			errDiskFull, size/1e6+1)
	}
	if d.raw.db == nil { // an earlier call has replaced the file, and could not open the new one
		return d.reopenFile()
	}
	pages, err := newPageReader(d.raw)
	if err == nil {
		err = d.replaceFile(func(f *file) error { return salvage(ctx, pages, f) })
	}
	if err == nil {
		d.log.Warn("copied what was readable to a new file", "file", d.path, "messages", d.Size().Messages)
	}
	return err
}

// fileSize returns the size of the file, even if it was deleted while it was open.
func (d *DB) fileSize() int64 {
	size := d.Size().FileBytes
	if info, err := d.raw.db.Stat(); err == nil {
		size = max(size, info.Size())
	}
	return size
}
