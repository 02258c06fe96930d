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

// runningCheck is a call of Check that reads the file. No checkpoint can be made meanwhile.
type runningCheck struct {
	cancel context.CancelCauseFunc
	closed chan struct{} // its connection
}

// Check reads the whole file in one transaction, while the other methods go on. It corrects the counters, and returns an error that
// wraps archival.ErrDamaged if the file needs Rebuild. That damage may hide more, so the caller checks again afterwards.
func (d *DB) Check(ctx context.Context) error {
	d.checking.Lock()
	defer d.checking.Unlock()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	running := &runningCheck{cancel, make(chan struct{})}
	var c *conn // its own, because the cache of another one could hide damage
	err := d.modify(false, func(*file) (err error) {
		if c, err = connect(d.path, d.seed); err == nil {
			d.check = running
		}
		return err
	})
	if c == nil {
		return err
	}
	var found findings
	c.exec(readerSettings)
	c.ctx = ctx
	err = c.transact("BEGIN", func() { found = inspect(&view{conn: c, indexer: d.indexer, meta: readMeta(c)}) })
	_ = c.close() // it has only read
	close(running.closed)

	d.writing.Lock()
	defer d.writing.Unlock()
	d.check = nil
	if stopped := cmp.Or(d.failure(), context.Cause(ctx)); stopped != nil {
		return stopped
	}
	if err == nil {
		err = d.file.update(found.correct)
	}
	return d.report(cmp.Or(err, d.publish(), found.damage))
}

// stopCheck interrupts Check, and waits until it has closed its connection. The caller holds d.writing.
func (d *DB) stopCheck(why error) {
	if d.check != nil {
		d.check.cancel(why)
		<-d.check.closed
		d.check = nil
	}
}

// checkStructure runs one of SQLite's checks, and reports its first finding as damage.
func (c *conn) checkStructure(ctx context.Context, pragma string) {
	before := c.ctx
	defer func() { c.ctx = before }()
	c.ctx = ctx
	if result := column[string](c.one(pragma), 0); result != "ok" {
		c.damaged("SQLite reports: " + strings.Join(strings.Fields(result), " "))
	}
}

// findings is the result of inspecting a file whose structure is sound. Its corrections are differences, so they still hold
// after further writes.
type findings struct {
	sums     tally // is empty unless the sums were not verified
	places   map[string]usage
	messages int64
	damage   error // of single records
}

func inspect(v *view) (f findings) {
	v.checkStructure(v.ctx, "PRAGMA integrity_check(1)")
	m := readManifest(v.conn)
	stored := v.storedSums(0, blockOf(end()))
	f.sums = v.actualSums(0, blockOf(end())).minus(stored)
	if m.total != stored.total() || (m.verified && len(f.sums) > 0) {
		v.damaged(sumsDiffer)
	}
	if v.err != nil {
		return f
	}
	// The sums are right whatever follows, and Rebuild needs them to prove that nothing else was lost.
	segments := v.findSegments(math.MaxInt, "ORDER BY through")
	bad := &badRecords{indexes: badIndexes(v, segments), rows: f.countRows(v, segments)}
	if len(bad.rows)+len(bad.indexes) > 0 {
		v.fail(bad)
	}
	if v.err != nil {
		return findings{sums: f.sums, damage: v.done()}
	}
	return f
}

// countRows reads all rows, compares them with the counters, and returns those whose checksums are wrong.
func (f *findings) countRows(v *view, segments []*segment) (bad []id.Event) {
	f.places = map[string]usage{}
	f.messages = -v.meta.messages
	for record := range v.each("SELECT name, data FROM places") {
		var u usage
		if v.decode(record.blob(1), &u) && u.Place != column[string](record, 0) {
			v.damaged("a counter has the wrong key")
		}
		f.places[u.Place] = usage{Messages: -u.Messages, Bytes: -u.Bytes}
	}
	inSegment := make([]int64, len(segments)+1)
	for record := range v.each("SELECT id, data FROM messages") {
		at := record.event(0)
		n, _ := slices.BinarySearchFunc(segments, at, func(s *segment, at id.Event) int { return s.through.Compare(at) })
		inSegment[n]++
		var r archival.Row
		if !v.intact(record.blob(1), &r) {
			bad = append(bad, at)
			continue
		}
		u := f.places[r.Place]
		f.messages += u.add(&r, 1)
		f.places[r.Place] = u
	}
	v.segmentAt(end()) // reports damage if the last one is missing
	for n, s := range segments {
		if s.rows != inSegment[n] {
			v.damaged("the search index does not fit the rows")
		}
	}
	return bad
}

// badIndexes returns the ends of the segments whose index has a wrong checksum. Work builds marked ones again in any case.
func badIndexes(v *view, segments []*segment) (bad []id.Event) {
	for _, s := range segments {
		if s.state != exact || v.err != nil {
			continue
		}
		for n := range 1 << s.bucketBits {
			v.part(s, n)
		}
		for n := 0; int64(n*idsInChunk) < s.rows; n++ {
			v.part(s, maxBuckets+n)
		}
		if errors.As(v.err, new(*badRecords)) {
			bad = append(bad, s.through)
			v.err = nil
		}
	}
	return bad
}

func (f findings) correct(c *change) {
	c.sums = f.sums
	c.manifest.verified = true
	c.meta.messages += f.messages
	for place, difference := range f.places {
		if difference != (usage{}) {
			u := c.usage(place)
			u.Messages += difference.Messages
			u.Bytes += difference.Bytes
		}
	}
}
