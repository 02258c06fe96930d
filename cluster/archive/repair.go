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

// badRecords is damage that is repaired by deleting records.
type badRecords struct {
	rows    []id.Event
	indexes []id.Event // of the segments that end there
}

func (b *badRecords) Error() string {
	return fmt.Sprintf("%s: checksums are wrong (messages: %d, parts of the search index: %d)", archival.ErrDamaged, len(b.rows), len(b.indexes))
}

func (b *badRecords) Unwrap() error { return archival.ErrDamaged }

// Rebuild implements cluster.ArchiveStore. It deletes a row or a search index whose checksum is wrong. After any other damage it
// copies what is readable to a new file, and needs the space for that.
func (d *DB) Rebuild(ctx context.Context) error {
	d.writing.Lock()
	defer d.writing.Unlock()
	fault := d.failure()
	if errors.Is(fault, fs.ErrClosed) || (fault == nil && d.file == nil) {
		return fault
	}
	if bad, is := errors.AsType[*badRecords](fault); is {
		if err := d.report(d.drop(ctx, bad)); !errors.Is(err, archival.ErrDamaged) {
			return err
		}
	}
	return d.report(d.rewrite(ctx))
}

func (d *DB) drop(ctx context.Context, bad *badRecords) error {
	d.stopCheck(bad) // it would report these records again
	err := d.file.update(func(c *change) {
		if slices.ContainsFunc(bad.rows, c.overflows) { // the damage may be in a link, and deleting would then zero the pages of others
			c.checkStructure(ctx, "PRAGMA quick_check(1)")
		}
		for _, at := range bad.rows {
			c.dropRow(at)
		}
		for _, through := range bad.indexes {
			c.dropIndex(c.segment(through))
		}
	})
	if err == nil {
		err = d.publish()
	}
	if err == nil {
		d.setFault(nil)
	}
	return err
}

// overflows reports whether a row may continue in further pages.
func (v *view) overflows(at id.Event) bool {
	const otherColumns = 80 // bytes at most
	return v.one("SELECT length(data) FROM messages WHERE id = ?", key(at)).int(0) > maxInPage-otherColumns
}

// dropRow deletes a row whose checksum is wrong, and leaves a hole. It can trust the row's other columns, because SQLite refuses
// to delete a row that its indexes list under other values.
func (c *change) dropRow(at id.Event) {
	const query = "SELECT id, ifnull(version, id), wall, place, data FROM messages WHERE rowid = (SELECT rowid FROM messages WHERE id = ?)"
	stored := c.one(query, key(at))
	if stored.event(0) != at {
		c.damaged("an index points to the wrong row")
		return
	}
	var r archival.Row
	data := stored.blob(4)
	if c.intact(data, &r) { // this connection has cached the page from before the damage, and writes it again
		c.remove(&r)
		c.put(&r)
		return
	}
	x := wire.NewDecoder(data[:max(0, len(data)-crc32.Size)]).Coder()
	r.Code(x) // as far as it goes; Check corrects the counters if that was wrong
	r.ID, r.Version = at, stored.event(1)
	r.Wall = id.Wall(stored.int(2))
	if hash(r.Place) != stored.int(3) {
		r.Place = c.placeWith(stored.int(3))
	}
	c.remove(&r)
	if !c.stays(&r) {
		return
	}
	// Another node or a backup may have the text that this row has replaced. A blank row wins against that, and loses
	// against the true one.
	unreadable := x.Done() != nil
	replaces := r.Version != r.ID && (r.Edited || r.Deleted() || unreadable)
	blank := archival.Row{Place: r.Place, Version: r.Version.Previous(), Message: history.Message{ID: r.ID, Wall: r.Wall, Edited: true}}
	if archival.IsMadeUp(r.Version) { // other nodes may have the row under its true version, which can be any since the message
		if unreadable || !r.Deleted() {
			blank.Version = id.Event{Index: r.ID.Index, Sub: r.ID.Sub + 1}
		}
		if replaces {
			c.put(&blank)
		}
		wider := c.manifest.coverage
		wider.Holes = wider.Holes.With(archival.Range{After: r.ID.Index - 1, Through: min(r.Version.Index, wider.Through)}).Coarse()
		c.manifest.setCoverage(wider)
		return
	}
	taken := sumsOfRow(r.ID, r.Version)
	if replaces {
		c.put(&blank)
		taken = taken.plus(sumsOfRow(blank.ID, blank.Version).negated())
	}
	c.manifest.lose(blockOf(r.Version), archival.Range{After: r.Version.Index - 1, Through: r.Version.Index}, taken, false)
}

// placeWith returns the name of the place that has rows and a hash.
func (v *view) placeWith(sought int64) string {
	for r := range v.each("SELECT name FROM places") {
		if name := column[string](r, 0); hash(name) == sought {
			return name
		}
	}
	v.damaged("a row has no place")
	return ""
}

// rewrite replaces the file by a new one with all that is readable.
func (d *DB) rewrite(ctx context.Context) error {
	if size := d.fileSize(); d.lacks(size) { // a copy that fills the disk would stop raft
		return fmt.Errorf(`%w: a copy of the damaged file needs %d MB, and erasing messages does not help; see "A damaged archive" in troubleshooting.md`, errFull, size/1e6+1)
	}
	if d.raw.db == nil { // an earlier call has replaced the file, and could not open the new one
		return d.reattach()
	}
	pages, err := newPageReader(d.raw)
	if err == nil {
		err = d.replace(func(f *file) error { return salvage(ctx, pages, f) })
	}
	if err == nil {
		d.log.Warn("copied what was readable to a new file", "file", d.path, "messages", d.Size().Messages)
	}
	return err
}

// fileSize returns the size of the file, also if it was deleted while it was open.
func (d *DB) fileSize() int64 {
	size := d.Size().FileBytes
	if is, err := d.raw.db.Stat(); err == nil {
		size = max(size, is.Size())
	}
	return size
}
