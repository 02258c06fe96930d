package archive

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"time"

	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/wire"
)

const (
	format   = 1
	pageSize = 4096
)

const schema = `
CREATE TABLE meta (n INTEGER PRIMARY KEY, data BLOB);
CREATE TABLE generation (n INTEGER);

CREATE TABLE messages (id BLOB, version BLOB, wall INTEGER, place INTEGER, one INTEGER, other INTEGER, data BLOB);
CREATE UNIQUE INDEX messages_id ON messages (id);
CREATE INDEX messages_place ON messages (place, id, wall);
CREATE INDEX messages_one ON messages (one, id, wall) WHERE one IS NOT NULL;
CREATE INDEX messages_other ON messages (other, id, wall) WHERE other IS NOT NULL;
CREATE INDEX messages_version ON messages (version) WHERE version IS NOT NULL; -- NULL if it is the id

CREATE TABLE erasures (version BLOB, through BLOB, place INTEGER, who INTEGER, one INTEGER, other INTEGER, purged BLOB, data BLOB);
CREATE INDEX erasures_version ON erasures (version);
CREATE INDEX erasures_through ON erasures (through);
CREATE INDEX erasures_place ON erasures (place, who);
CREATE INDEX erasures_who ON erasures (who);
CREATE INDEX erasures_one ON erasures (one) WHERE one IS NOT NULL;
CREATE INDEX erasures_other ON erasures (other) WHERE other IS NOT NULL;
CREATE INDEX erasures_pending ON erasures (who) WHERE purged IS NOT NULL; -- NULL when all is purged

CREATE TABLE places (name TEXT PRIMARY KEY, data BLOB) WITHOUT ROWID;

CREATE TABLE segments (through BLOB PRIMARY KEY, marked INTEGER, data BLOB) WITHOUT ROWID;
CREATE INDEX segments_marked ON segments (through) WHERE marked;
CREATE TABLE postings (n INTEGER PRIMARY KEY, data BLOB);
` + sumsTable

// sumsTable is missing in a file of release 0.3.0.
const sumsTable = "CREATE TABLE IF NOT EXISTS sums (n INTEGER PRIMARY KEY, data BLOB);"

// The settings of connections. max_page_count keeps the numbers of pages below those that begin like a leaf: see unused.
const (
	writerSettings = `PRAGMA busy_timeout = 200; PRAGMA temp_store = MEMORY; PRAGMA cell_size_check = ON; PRAGMA cache_size = -8192;
		PRAGMA synchronous = FULL; PRAGMA fullfsync = ON; PRAGMA secure_delete = ON; PRAGMA wal_autocheckpoint = 0;
		PRAGMA max_page_count = 218000000`
	readerSettings = `PRAGMA busy_timeout = 2000; PRAGMA temp_store = MEMORY; PRAGMA cell_size_check = ON; PRAGMA cache_size = -1024;
		PRAGMA query_only = ON`
)

// meta is the first record of the table meta.
type meta struct {
	format    uint32
	coverage  archival.Coverage // for release 0.3.0; the manifest has the exact one
	fold      uint32            // the fingerprint of the rules by which the index was built
	erased    id.Event          // the largest version of an erasure
	messages  int64             // without deleted ones
	unindexed int64             // the sum of segment.backlog
	indexes   int64             // how many were ever built

	generation int64 // see file.stamp
}

// Code implements wire.Coded.
func (m *meta) Code(x *wire.Coder) {
	wire.Uint(x, &m.format)
	m.coverage.Code(x)
	wire.Uint(x, &m.fold)
	m.erased.Code(x)
	wire.Int(x, &m.messages)
	wire.Int(x, &m.unindexed)
	wire.Int(x, &m.indexes)
	wire.Int(x, &m.generation)
}

var errNewer = errors.New("a newer release of moniker has written it: run that release, or delete the file so that the other nodes fill a new one")

func readMeta(c *conn) (m meta) {
	data := c.one("SELECT data FROM meta WHERE n = 1").blob(0)
	if b, ok := unseal(c.seed, data); !ok {
		c.damaged("its first record is unreadable, or it belongs to another node")
	} else if wire.NewDecoder(b).Uint() > format {
		c.fail(errNewer)
	}
	c.decode(data, &m)
	return m
}

// file is an open file with its writing connection.
type file struct {
	*conn
	*indexer
	path     string
	meta     meta        // as committed
	manifest manifest    // likewise
	db, wal  fs.FileInfo // as of the last checkpoint
	aside    []string    // damaged files that it has replaced
	wiped    int64       // the size of the WAL at the last checkpoint
	shrunk   bool        // pages were given back since
	short    bool        // no index is built, because the disk is short of space or the WAL cannot be emptied
	builder  *builder    // the index that Work is building, or nil
	round    time.Time   // when the last round of indexing began
	swept    id.Event    // the segment that it has reached
}

// create makes an empty archive at path, in place of what is there.
func create(path string, seed uint32, x *indexer, generation int64) (*file, error) {
	if err := remove(path, path+"-wal", path+"-shm", path+"-journal"); err != nil {
		return nil, err
	}
	if err := os.WriteFile(path, nil, 0o600); err != nil { // SQLite gives its other files the same mode
		return nil, err
	}
	c, err := connect(path, seed)
	if err != nil {
		return nil, err
	}
	c.exec(fmt.Sprintf("PRAGMA page_size = %d; PRAGMA auto_vacuum = INCREMENTAL; PRAGMA journal_mode = WAL", pageSize))
	err = c.transact("BEGIN IMMEDIATE", func() {
		c.exec(schema)
		c.exec("INSERT INTO generation VALUES (?)", generation)
		writeHeader(c, meta{format: format, fold: x.fingerprint(), generation: generation}, manifest{verified: true})
		writeSegment(c, newSegment(end(), end()))
	})
	f := &file{conn: c, indexer: x, path: path}
	if err == nil {
		err = f.load()
	}
	if err != nil {
		return nil, errors.Join(err, c.close())
	}
	return f, nil
}

// load prepares a new connection for writing.
func (f *file) load() (err error) {
	f.exec(writerSettings)
	f.meta = readMeta(f.conn)
	if err = f.checkStamp(); err == nil {
		err = f.loadManifest()
	}
	if err == nil {
		err = f.loadScopes()
	}
	if err == nil {
		f.db, err = os.Stat(f.path)
	}
	if err == nil {
		if f.wal, err = os.Stat(f.path + "-wal"); errors.Is(err, fs.ErrNotExist) {
			err = fmt.Errorf("%w: it has no write-ahead log", archival.ErrDamaged)
		}
	}
	return err
}

// sizes returns the sizes of the file and of its WAL. It reports damage if another program has deleted, replaced or cut one.
func (f *file) sizes() (db, wal int64, err error) {
	var sizes [2]int64
	for i, was := range []fs.FileInfo{f.db, f.wal} {
		is, err := os.Stat(f.path + []string{"", "-wal"}[i])
		if errors.Is(err, fs.ErrNotExist) || (err == nil && (!os.SameFile(is, was) || is.Size() < was.Size())) {
			err = fmt.Errorf("%w: another program has deleted, replaced or truncated %s", archival.ErrDamaged, was.Name())
		}
		if err == nil && i == 0 && !is.ModTime().Equal(was.ModTime()) { // only checkpoints write the file
			f.db, err = is, f.checkStamp()
		}
		if err != nil {
			return 0, 0, err
		}
		sizes[i] = is.Size()
	}
	return sizes[0], sizes[1], nil
}

// stamp counts a checkpoint in two pages. SQLite does not tie a WAL to its file, and each write puts the page of meta into
// the WAL. So an older copy of the file would seem to have the newest coverage, but its other page has the older count.
func (f *file) stamp() {
	m := f.meta
	m.generation++
	if f.transact("BEGIN IMMEDIATE", func() {
		writeHeader(f.conn, m, f.manifest)
		f.exec("UPDATE generation SET n = ?", m.generation)
	}) == nil {
		f.meta = m // else the disk is full, and the checkpoint must make room
	}
}

const olderCopy = "it was replaced by an older copy"

func readGeneration(c *conn) int64 { return c.one("SELECT n FROM generation").int(0) }

func (f *file) checkStamp() error {
	f.dropCache()
	if readGeneration(f.conn) != f.meta.generation {
		f.damaged(olderCopy)
	}
	return f.done()
}

// checkpoint copies the WAL into the file, as far as readers allow. With truncate it also empties the WAL, and no reader
// may be active.
func (f *file) checkpoint(truncate bool) error {
	if err := f.wipe(); err != nil {
		return err
	}
	f.stamp()
	if !truncate {
		f.exec("PRAGMA wal_checkpoint(PASSIVE)")
	} else if f.one("PRAGMA wal_checkpoint(TRUNCATE)").int(0) != 0 {
		f.fail(errBusy)
	}
	if db, err := os.Stat(f.path); err == nil && os.SameFile(db, f.db) {
		f.db = db
	}
	if wal, err := os.Stat(f.path + "-wal"); err == nil && os.SameFile(wal, f.wal) {
		f.wal, f.wiped = wal, wal.Size()
	}
	f.shrunk = f.shrunk && !truncate
	return f.done()
}

var errBusy = errors.New("another program is reading it, so its write-ahead log cannot be emptied")

// wipe zeroes the unused part of the pages in the WAL. SQLite leaves copies of cells there when it balances a tree, also with
// secure_delete.
func (f *file) wipe() error {
	wal, err := os.Open(f.path + "-wal") // SQLite has no lock on this file, which closing it would release
	if err != nil {
		return err
	}
	defer wal.Close()
	suspects := map[int64]bool{}
	frame := make([]byte, frameHeader+pageSize)
	for frames := bufio.NewReaderSize(io.NewSectionReader(wal, walHeader, 1<<62), 64<<10); ; {
		if _, err := io.ReadFull(frames, frame); err == io.EOF || err == io.ErrUnexpectedEOF {
			break
		} else if err != nil {
			return err
		}
		if hasBytes(unused(frame[frameHeader:])) {
			suspects[int64(binary.BigEndian.Uint32(frame))] = true
		}
	}
	return f.transact("BEGIN", func() {
		for n := range suspects {
			page := f.one("SELECT data FROM sqlite_dbpage WHERE pgno = ?", n).blob(0)
			if gap := unused(page); hasBytes(gap) {
				clear(gap)
				f.exec("UPDATE sqlite_dbpage SET data = ? WHERE pgno = ?", page, n)
			}
		}
	})
}

// unused returns the bytes between the cell pointers and the cells, if page is a leaf of a table. Only those have text. Other
// pages begin with another type, or with the number of a page.
func unused(page []byte) []byte {
	const tableLeaf, header = 13, 8
	if len(page) != pageSize || page[0] != tableLeaf {
		return nil
	}
	from, to := header+2*int(binary.BigEndian.Uint16(page[3:])), int(binary.BigEndian.Uint16(page[5:]))
	if from > to || to > pageSize {
		return nil
	}
	return page[from:to]
}

func hasBytes(b []byte) bool { return bytes.Count(b, []byte{0}) < len(b) }

// shrink gives some free pages back to the file system, and reports whether there were too many.
func (f *file) shrink() (bool, error) {
	free, all := f.one("PRAGMA freelist_count").int(0), f.one("PRAGMA page_count").int(0)
	if free <= 256+all/64 {
		return false, f.done()
	}
	f.exec("PRAGMA incremental_vacuum(256)")
	f.shrunk = true
	return f.one("PRAGMA freelist_count").int(0) < free, f.done()
}

func remove(paths ...string) error {
	for _, path := range paths {
		if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}
