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

// conn is a SQLite connection. It is not safe for concurrent use. Its first error is sticky, so later statements do
// nothing and return no records until the transaction ends. It uses the driver directly, because database/sql is
// slower.
type conn struct {
	raw   driver.Conn
	ctx   context.Context // canceling this context interrupts running queries
	seed  uint32          // seed for record checksums
	stmts map[string]driver.Stmt
	args  []driver.NamedValue
	err   error

	cachedAt time.Time // the file's modification time when this reader last dropped its cache
}

// connect opens a connection to an existing database file.
func connect(path string, seed uint32) (*conn, error) { return connectWith(path, seed, "mode=rw") }

// connectWith opens a connection with the parameters of https://www.sqlite.org/uri.html.
func connectWith(path string, seed uint32, parameters string) (*conn, error) {
	name := url.URL{Scheme: "file", Path: "/" + strings.TrimPrefix(filepath.ToSlash(path), "/"), RawQuery: parameters}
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
		_ = s.Close() // Close only repeats the statement's last error
	}
	return c.raw.Close()
}

func (c *conn) fail(err error) {
	if c.err == nil {
		c.err = err
	}
}

func (c *conn) setDamageError(what string) { c.fail(fmt.Errorf("%w: %s", archival.ErrDamaged, what)) }

// dropCache empties SQLite's page cache, so that later reads come from disk.
func (c *conn) dropCache() { c.exec("PRAGMA shrink_memory") }

// takeErr returns the connection's sticky error and clears it.
func (c *conn) takeErr() (err error) {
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
	err := c.takeErr()
	if err != nil {
		c.exec("ROLLBACK") // fails harmlessly if SQLite has already rolled back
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

// queryRows runs a query and iterates over the resulting records. The loop body must not run the same query.
func (c *conn) queryRows(query string, args ...any) iter.Seq[resultRow] {
	return func(yield func(resultRow) bool) {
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
		for r := make(resultRow, len(rows.Columns())); c.err == nil; {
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

// queryRow returns the first record of a query, or nil.
func (c *conn) queryRow(query string, args ...any) resultRow {
	for r := range c.queryRows(query, args...) {
		return r
	}
	return nil
}

// resultRow is one row of a query result. A column that is missing or has an unexpected type reads as the zero value.
type resultRow []driver.Value

func (r resultRow) column[T any](i int) (v T) {
	if i < len(r) {
		v, _ = r[i].(T)
	}
	return v
}

func (r resultRow) int(i int) int64   { return r.column[int64](i) }
func (r resultRow) blob(i int) []byte { return r.column[[]byte](i) }

func (r resultRow) event(i int) (e id.Event) {
	if b := r.blob(i); len(b) == 12 {
		e = id.Event{Index: id.Index(binary.BigEndian.Uint64(b)), Sub: binary.BigEndian.Uint32(b[8:])}
	}
	return e
}

// eventKey encodes e as a key whose byte order matches the order of events.
func eventKey(e id.Event) []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(make([]byte, 0, 12), uint64(e.Index)), e.Sub)
}

// maxEvent returns the position after all events.
func maxEvent() id.Event { return archival.End(math.MaxUint64) }

// hashName returns 47 bits of the FNV-1a hash of name, or 0 if name is empty. A collision is harmless, because the
// query then just reads extra rows.
func hashName[S ~string](name S) int64 {
	if name == "" {
		return 0
	}
	h := uint64(14695981039346656037)
	for i := range len(name) {
		h = (h ^ uint64(name[i])) * 1099511628211
	}
	return int64(h*goldenRatio>>17 | 1)
}

// goldenRatio is the multiplier for Fibonacci hashing. It mixes the low bits of a number into the high bits.
const goldenRatio = 0x9e3779b97f4a7c15

// hashConversationUsers returns the hashes of the two users in a direct conversation, for the columns "one" and
// "other". Both are NULL for a room.
func hashConversationUsers(place string) (one, other any) {
	if a, b, private := room.Partners(place); private {
		return hashName(a), hashName(b)
	}
	return nil, nil
}

func checksum(seed uint32, b []byte) uint32 {
	return crc32.Update(seed, crc32.MakeTable(crc32.Castagnoli), b)
}

// appendChecksum appends the checksum of b to b.
func appendChecksum(seed uint32, b []byte) []byte {
	return binary.BigEndian.AppendUint32(b, checksum(seed, b))
}

// stripChecksum returns b without its trailing checksum, and reports whether the checksum is correct.
func stripChecksum(seed uint32, b []byte) ([]byte, bool) {
	n := len(b) - 4
	if n < 0 || binary.BigEndian.Uint32(b[n:]) != checksum(seed, b[:n]) {
		return nil, false
	}
	return b[:n], true
}

func (c *conn) encode(v wire.Serializable) []byte {
	e := wire.NewEncoder(make([]byte, 0, 256))
	v.Serialize(e.Coder())
	return appendChecksum(c.seed, e.Bytes())
}

// tryDecode decodes data into v, and reports whether the checksum and the encoding are valid.
func (c *conn) tryDecode(data []byte, v wire.Serializable) bool {
	b, ok := stripChecksum(c.seed, data)
	x := wire.NewDecoder(b).Coder()
	v.Serialize(x)
	return ok && x.Done() == nil
}

// decode decodes data into v, and records a damage error on the connection if data is corrupt. It reports whether the
// connection is still free of errors.
func (c *conn) decode(data []byte, v wire.Serializable) bool {
	if !c.tryDecode(data, v) {
		c.setDamageError("a checksum is wrong")
	}
	return c.err == nil
}

// errDiskFull means that the archive cannot grow.
var errDiskFull = errors.New("the disk is full")

// classifyError maps SQLite and system errors to archival.ErrDamaged or errDiskFull where they apply. It returns
// other errors unchanged.
func classifyError(err error) error {
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return fmt.Errorf("%w: %w", errDiskFull, err)
	}
	e, ok := err.(*sqlite.Error)
	if !ok {
		return err
	}
	switch e.Code() {
	case sqlite3.SQLITE_IOERR_SHMSIZE:
		return fmt.Errorf("%w: %w", errDiskFull, err)
	case sqlite3.SQLITE_IOERR_READ, sqlite3.SQLITE_IOERR_SHORT_READ, sqlite3.SQLITE_IOERR_CORRUPTFS, sqlite3.SQLITE_IOERR_IN_PAGE:
		return fmt.Errorf("%w: %w", archival.ErrDamaged, err)
	}
	switch e.Code() & 0xff {
	case sqlite3.SQLITE_FULL:
		return errDiskFull
	case sqlite3.SQLITE_CORRUPT, sqlite3.SQLITE_NOTADB, sqlite3.SQLITE_TOOBIG,
		sqlite3.SQLITE_ERROR, sqlite3.SQLITE_CONSTRAINT, sqlite3.SQLITE_READONLY: // the schema or the header has changed
		return fmt.Errorf("%w: %w", archival.ErrDamaged, err)
	}
	return err
}
