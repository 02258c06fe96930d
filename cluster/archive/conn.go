package archive

import (
	"context"
	"database/sql/driver"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"iter"
	"math"
	"net/url"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"modernc.org/sqlite"
	sqlite3 "modernc.org/sqlite/lib"

	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/wire"
)

// conn is a connection for one goroutine at a time. Its first error sticks: later statements do nothing and return
// no records, until the transaction ends. It uses the driver directly, because database/sql is slower.
type conn struct {
	raw   driver.Conn
	ctx   context.Context // interrupts queries
	seed  uint32          // of checksums
	stmts map[string]driver.Stmt
	args  []driver.NamedValue
	err   error

	cachedAt time.Time // the file's time of change when a reader has last dropped its cache
}

// connect opens a file that exists.
func connect(path string, seed uint32) (*conn, error) {
	name := url.URL{Scheme: "file", Path: "/" + strings.TrimPrefix(filepath.ToSlash(path), "/"), RawQuery: "mode=rw"}
	raw, err := new(sqlite.Driver).Open(name.String())
	if err != nil {
		return nil, err
	}
	return &conn{raw: raw, ctx: context.Background(), seed: seed, stmts: map[string]driver.Stmt{}}, nil
}

func (c *conn) close() error {
	if c == nil {
		return nil
	}
	for _, s := range c.stmts {
		_ = s.Close() // repeats the statement's last error
	}
	return c.raw.Close()
}

func (c *conn) fail(err error) {
	if c.err == nil {
		c.err = err
	}
}

func (c *conn) damaged(what string) { c.fail(fmt.Errorf("%w: %s", archival.ErrDamaged, what)) }

// dropCache makes the next pages come from the disk.
func (c *conn) dropCache() { c.exec("PRAGMA shrink_memory") }

// done returns the first error, and clears it.
func (c *conn) done() (err error) {
	err, c.err = c.err, nil
	return err
}

// transact runs a transaction, and rolls it back after an error.
func (c *conn) transact(begin string, body func()) error {
	c.exec(begin)
	if c.err == nil {
		body()
	}
	c.exec("COMMIT")
	err := c.done()
	if err != nil {
		c.exec("ROLLBACK") // fails if SQLite has done it
		c.err = nil
	}
	return err
}

// prepare returns the statement and sets c.args. It returns nil after an error.
func (c *conn) prepare(query string, args []any) driver.Stmt {
	if c.err == nil && c.stmts[query] == nil {
		var s driver.Stmt
		s, c.err = c.raw.Prepare(query)
		if c.err == nil {
			c.stmts[query] = s
		}
	}
	if c.err != nil {
		return nil
	}
	c.args = c.args[:0]
	for i, a := range args {
		c.args = append(c.args, driver.NamedValue{Ordinal: i + 1, Value: a})
	}
	return c.stmts[query]
}

// exec runs a statement, and returns how many records it has changed.
func (c *conn) exec(query string, args ...any) (changed int64) {
	if s := c.prepare(query, args); s != nil {
		var r driver.Result
		r, c.err = s.(driver.StmtExecContext).ExecContext(context.Background(), c.args)
		if c.err == nil {
			changed, c.err = r.RowsAffected()
		}
	}
	return changed
}

// each returns the records of a query. The loop must not run the same query.
func (c *conn) each(query string, args ...any) iter.Seq[record] {
	return func(yield func(record) bool) {
		s := c.prepare(query, args)
		if s == nil {
			return
		}
		rows, err := s.(driver.StmtQueryContext).QueryContext(c.ctx, c.args)
		if err != nil {
			c.fail(err)
			return
		}
		defer rows.Close()
		for r := make(record, len(rows.Columns())); c.err == nil; {
			if err := rows.Next(r); err != nil {
				if err != io.EOF {
					c.fail(err)
				}
				return
			}
			if !yield(r) {
				return
			}
			c.fail(c.ctx.Err())
		}
	}
}

// one returns the first record of a query, or nil.
func (c *conn) one(query string, args ...any) record {
	for r := range c.each(query, args...) {
		return r
	}
	return nil
}

// record is the columns of a result. A column that is missing or of another type reads as zero.
type record []driver.Value

func column[T any](r record, i int) (v T) {
	if i < len(r) {
		v, _ = r[i].(T)
	}
	return v
}

func (r record) int(i int) int64   { return column[int64](r, i) }
func (r record) blob(i int) []byte { return column[[]byte](r, i) }

func (r record) event(i int) (e id.Event) {
	if b := r.blob(i); len(b) == 12 {
		e = id.Event{Index: id.Index(binary.BigEndian.Uint64(b)), Sub: binary.BigEndian.Uint32(b[8:])}
	}
	return e
}

// key returns an event as bytes that sort as events do.
func key(e id.Event) []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(make([]byte, 0, 12), uint64(e.Index)), e.Sub)
}

// end returns the position after all events.
func end() id.Event { return archival.End(math.MaxUint64) }

// hash returns 47 bits of a name's FNV-1a, or 0 for an empty name. A collision only makes a query read more.
func hash[S ~string](name S) int64 {
	if name == "" {
		return 0
	}
	h := uint64(14695981039346656037)
	for i := range len(name) {
		h = (h ^ uint64(name[i])) * 1099511628211
	}
	return int64(h*golden>>17 | 1)
}

// golden spreads the low bits of a number over the high ones, when it is multiplied by it.
const golden = 0x9e3779b97f4a7c15

// partners returns the columns one and other of a place. They are NULL for a room.
func partners(place string) (one, other any) {
	if a, b, private := room.Partners(place); private {
		return hash(a), hash(b)
	}
	return nil, nil
}

func checksum(seed uint32, b []byte) uint32 {
	return crc32.Update(seed, crc32.MakeTable(crc32.Castagnoli), b)
}

// seal appends the checksum.
func seal(seed uint32, b []byte) []byte { return binary.BigEndian.AppendUint32(b, checksum(seed, b)) }

// unseal removes the checksum, and reports whether it is right.
func unseal(seed uint32, b []byte) ([]byte, bool) {
	n := len(b) - 4
	if n < 0 || binary.BigEndian.Uint32(b[n:]) != checksum(seed, b[:n]) {
		return nil, false
	}
	return b[:n], true
}

func (c *conn) encode(v wire.Coded) []byte {
	e := wire.NewEncoder(make([]byte, 0, 256))
	v.Code(e.Coder())
	return seal(c.seed, e.Bytes())
}

// intact decodes a value, and reports whether it is undamaged.
func (c *conn) intact(data []byte, v wire.Coded) bool {
	b, ok := unseal(c.seed, data)
	x := wire.NewDecoder(b).Coder()
	v.Code(x)
	return ok && x.Done() == nil
}

// decode is intact for a value whose damage is an error.
func (c *conn) decode(data []byte, v wire.Coded) bool {
	if !c.intact(data, v) {
		c.damaged("a checksum is wrong")
	}
	return c.err == nil
}

// errFull means that the archive cannot grow.
var errFull = errors.New("the disk is full")

// classify returns an error that wraps archival.ErrDamaged or errFull, if err means that.
func classify(err error) error {
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return fmt.Errorf("%w: %w", errFull, err)
	}
	e, ok := err.(*sqlite.Error)
	if !ok {
		return err
	}
	switch e.Code() {
	case sqlite3.SQLITE_IOERR_SHMSIZE:
		return fmt.Errorf("%w: %w", errFull, err)
	case sqlite3.SQLITE_IOERR_READ, sqlite3.SQLITE_IOERR_SHORT_READ, sqlite3.SQLITE_IOERR_CORRUPTFS, sqlite3.SQLITE_IOERR_IN_PAGE:
		return fmt.Errorf("%w: %w", archival.ErrDamaged, err)
	}
	switch e.Code() & 0xff {
	case sqlite3.SQLITE_FULL:
		return errFull
	case sqlite3.SQLITE_CORRUPT, sqlite3.SQLITE_NOTADB, sqlite3.SQLITE_TOOBIG,
		sqlite3.SQLITE_ERROR, sqlite3.SQLITE_CONSTRAINT, sqlite3.SQLITE_READONLY: // the schema or the header has changed
		return fmt.Errorf("%w: %w", archival.ErrDamaged, err)
	}
	return err
}
