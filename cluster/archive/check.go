package archive

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"strings"

	"moniker/fsm/archival"
	"moniker/fsm/id"
)

// runningCheck represents a call of Check that is reading the file. No checkpoint is possible while it runs.
type runningCheck struct {
	cancel context.CancelCauseFunc
	closed chan struct{} // closed once Check has closed its connection
}

// Check verifies the whole file in one read transaction, concurrently with the other methods. It corrects the
// counters, and returns an error that wraps archival.ErrDamaged if the file needs Rebuild. The reported damage may
// hide further damage, so the caller should check again after Rebuild.
func (d *DB) Check(ctx context.Context) error {
	d.checkMu.Lock()
	defer d.checkMu.Unlock()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	running := &runningCheck{cancel, make(chan struct{})}
	var c *conn // a new connection, because an existing one's page cache could hide damage
	err := d.withWriter(false, func(*file) (err error) {
		if c, err = d.connect(); err == nil {
			d.check = running
		}
		return err
	})
	if c == nil {
		return err
	}
	var found checkResult
	c.exec(readerSettings)
	c.ctx = ctx
	err = c.transact("BEGIN", func() { found = inspectFile(&readTx{conn: c, indexer: d.indexer, meta: readMeta(c)}) })
	_ = c.close() // the connection was read-only
	close(running.closed)

	d.writeMu.Lock()
	defer d.writeMu.Unlock()
	d.check = nil
	if stopped := cmp.Or(d.currentFault(), context.Cause(ctx)); stopped != nil {
		return stopped
	}
	if err == nil && d.readOnly == nil {
		err = d.file.update(found.applyCorrections)
	}
	return d.recordError(cmp.Or(err, d.publishStats(), found.damage))
}

// stopCheckLocked interrupts Check, and waits until Check has closed its connection. The caller must hold d.writeMu.
func (d *DB) stopCheckLocked(reason error) {
	if d.check != nil {
		d.check.cancel(reason)
		<-d.check.closed
		d.check = nil
	}
}

// checkStructure runs one of SQLite's checks, and reports its first finding as damage.
func (c *conn) checkStructure(ctx context.Context, pragma string) {
	before := c.ctx
	defer func() { c.ctx = before }()
	c.ctx = ctx
	if result := c.queryRow(pragma).column[string](0); result != "ok" {
		c.setDamageError("SQLite reports: " + strings.Join(strings.Fields(result), " "))
	}
}

// checkResult is the result of inspecting a structurally valid file. Its corrections are deltas, so they remain valid
// after further writes.
type checkResult struct {
	sums     sumsByBlock // corrections to the stored block sums; empty if the sums were already verified
	places   map[string]placeUsage
	messages int64
	damage   error // damage to individual records
}

func inspectFile(v *readTx) (f checkResult) {
	v.checkStructure(v.ctx, "PRAGMA integrity_check(1)")
	m := readManifest(v.conn)
	stored := v.storedSums(0, blockOf(maxEvent()))
	f.sums = v.computeSums(0, blockOf(maxEvent())).minus(stored)
	if m.total != stored.total() || (m.verified && len(f.sums) > 0) {
		v.setDamageError(msgSumsDiffer)
	}
	if v.err != nil {
		return f
	}
	// The computed block sums stay valid even if the checks below find damage. Rebuild needs the sums to prove that
	// only the damaged records were lost.
	segments := v.findSegments(math.MaxInt, "ORDER BY through")
	bad := &corruptRecordsError{indexes: findCorruptIndexes(v, segments), rows: f.countRows(v, segments)}
	if len(bad.rows)+len(bad.indexes) > 0 {
		v.fail(bad)
	}
	if v.err != nil {
		return checkResult{sums: f.sums, damage: v.takeErr()}
	}
	return f
}

// countRows reads all rows and records how far the stored counters are off. It returns the ids of the rows with bad
// checksums.
func (f *checkResult) countRows(v *readTx, segments []*segment) (bad []id.Event) {
	f.places = map[string]placeUsage{}
	f.messages = -v.meta.messages
	for record := range v.queryRows("SELECT name, data FROM places") {
		var u placeUsage
		if v.decode(record.blob(1), &u) && u.Place != record.column[string](0) {
			v.setDamageError("a counter has the wrong key")
		}
		f.places[u.Place] = placeUsage{Messages: -u.Messages, Bytes: -u.Bytes}
	}
	inSegment := make([]int64, len(segments)+1)
	for record := range v.queryRows("SELECT id, data FROM messages") {
		at := record.event(0)
		n, _ := slices.BinarySearchFunc(segments, at, func(s *segment, at id.Event) int { return s.through.Compare(at) })
		inSegment[n]++
		var r archival.Row
		if !v.tryDecode(record.blob(1), &r) {
			bad = append(bad, at)
			continue
		}
		u := f.places[r.Place]
		f.messages += u.add(&r, 1)
		f.places[r.Place] = u
	}
	v.segmentAt(maxEvent()) // reports damage if the newest segment is missing
	for n, s := range segments {
		if s.rows != inSegment[n] {
			v.setDamageError("the search index does not fit the rows")
		}
	}
	return bad
}

// findCorruptIndexes returns the upper bounds of the segments whose index has a bad checksum. It skips stale
// segments, because Work reindexes them anyway.
func findCorruptIndexes(v *readTx, segments []*segment) (bad []id.Event) {
	for _, s := range segments {
		if s.state != indexExact || v.err != nil {
			continue
		}
		for n := range 1 << s.bucketBits {
			v.readIndexPart(s, n)
		}
		for n := 0; int64(n*idsPerChunk) < s.rows; n++ {
			v.readIndexPart(s, maxBuckets+n)
		}
		if errors.As(v.err, new(*corruptRecordsError)) {
			bad = append(bad, s.through)
			v.err = nil
		}
	}
	return bad
}

func (f checkResult) applyCorrections(c *writeTx) {
	c.sums = f.sums
	c.manifest.verified = true
	c.meta.messages += f.messages
	for place, difference := range f.places {
		if difference != (placeUsage{}) {
			u := c.usageForUpdate(place)
			u.Messages += difference.Messages
			u.Bytes += difference.Bytes
		}
	}
}
