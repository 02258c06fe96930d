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
	formatVersion = 1
	pageSize      = 4096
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

// sumsTable creates the sums table, which files written by release 0.3.0 do not have.
const sumsTable = "CREATE TABLE IF NOT EXISTS sums (n INTEGER PRIMARY KEY, data BLOB);"

// These are the SQLite settings for write and read connections. unusedPageSpace recognizes a table leaf page by its
// first byte, but some other pages begin with a page number. max_page_count keeps page numbers small enough that they
// never begin with the leaf's type byte.
const (
	writerSettings = `PRAGMA busy_timeout = 200; PRAGMA temp_store = MEMORY; PRAGMA cell_size_check = ON; PRAGMA cache_size = -8192;
		PRAGMA synchronous = FULL; PRAGMA fullfsync = ON; PRAGMA secure_delete = ON; PRAGMA wal_autocheckpoint = 0;
		PRAGMA max_page_count = 218000000`
	readerSettings = `PRAGMA busy_timeout = 2000; PRAGMA temp_store = MEMORY; PRAGMA cell_size_check = ON; PRAGMA cache_size = -1024;
		PRAGMA query_only = ON`
)

// meta holds the file's format version and counters. It is the first record of the meta table.
type meta struct {
	format            uint32
	coverage          archival.Coverage // all that a file of release 0.3.0 has; the manifest has the exact coverage
	tokenFingerprint  uint32            // identifies the tokenization rules used to build the search index
	maxErasureVersion id.Event          // the highest version of any erasure
	messages          int64             // number of messages, excluding deleted ones
	unindexed         int64             // total indexing backlog of all segments, in rows
	indexes           int64             // number of search indexes ever built

	generation int64 // checkpoint counter; see file.bumpGeneration
}

// Serialize implements wire.Serializable.
func (m *meta) Serialize(x *wire.Coder) {
	wire.Uint(x, &m.format)
	m.coverage.Serialize(x)
	wire.Uint(x, &m.tokenFingerprint)
	m.maxErasureVersion.Serialize(x)
	wire.Int(x, &m.messages)
	wire.Int(x, &m.unindexed)
	wire.Int(x, &m.indexes)
	wire.Int(x, &m.generation)
}

var errNewerFormat = errors.New("a newer release of moniker has written it: run that release, or delete the file to backfill a new one from the other nodes")

func readMeta(c *conn) (m meta) {
	data := c.queryRow("SELECT data FROM meta WHERE n = 1").blob(0)
	if b, ok := stripChecksum(c.seed, data); !ok {
		c.setDamageError("its first record is unreadable, or it belongs to another node")
	} else if wire.NewDecoder(b).Uint() > formatVersion {
		c.fail(errNewerFormat)
	}
	c.decode(data, &m)
	return m
}

// file is an open archive file and its write connection.
type file struct {
	*conn
	*indexer
	path                string
	meta                meta          // last committed value
	manifest            manifest      // last committed value
	db, wal             fs.FileInfo   // status of the database file and the WAL at the last checkpoint
	setAsideFiles       []string      // paths of the damaged files that this file has replaced
	walSizeAtCheckpoint int64         // WAL size in bytes after the last checkpoint
	shrunk              bool          // pages were vacuumed since the WAL was last truncated
	indexingPaused      bool          // set while disk space is low or the WAL cannot be truncated
	builder             *indexBuilder // the search index under construction, or nil
	roundStart          time.Time     // when the last round of indexing began
	roundCursor         id.Event      // the segment that the current indexing round has reached
}

// createFile creates an empty archive at path, replacing any existing files.
func createFile(path string, seed uint32, x *indexer, generation int64) (*file, error) {
	if err := removeFiles(path, path+"-wal", path+"-shm", path+"-journal"); err != nil {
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
		writeHeader(c, meta{format: formatVersion, tokenFingerprint: x.fingerprint(), generation: generation}, manifest{verified: true})
		writeSegment(c, newSegment(maxEvent(), maxEvent()))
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
	if err = f.checkGeneration(); err == nil {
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

// sizes returns the sizes of the file and of its WAL. It reports damage if another program has deleted, replaced or
// truncated either of them.
func (f *file) sizes() (db, wal int64, err error) {
	var sizes [2]int64
	for i, previous := range []fs.FileInfo{f.db, f.wal} {
		current, err := os.Stat(f.path + []string{"", "-wal"}[i])
		if errors.Is(err, fs.ErrNotExist) || (err == nil && (!os.SameFile(current, previous) || current.Size() < previous.Size())) {
			err = fmt.Errorf("%w: another program has deleted, replaced or truncated %s", archival.ErrDamaged, previous.Name())
		}
		if err == nil && i == 0 && !current.ModTime().Equal(previous.ModTime()) { // only checkpoints write the file
			f.db, err = current, f.checkGeneration()
		}
		if err != nil {
			return 0, 0, err
		}
		sizes[i] = current.Size()
	}
	return sizes[0], sizes[1], nil
}

// nextGeneration returns a generation above the current one. Unless the clock has gone back, it is also above every
// generation that the file has ever had. A counter would repeat generations on a node that has started from an old copy.
func nextGeneration(current int64) int64 { return max(current+1, time.Now().UnixMicro()) }

// bumpGeneration raises the checkpoint counter, which is stored in both the meta table and the generation table.
// A mismatch between the two values reveals that the file was replaced by an older copy. The meta table alone cannot
// reveal the replacement, because every write puts the meta page into the WAL, and SQLite would apply that WAL to the
// older file too. The older file's generation table, however, still has the old value.
func (f *file) bumpGeneration() {
	m := f.meta
	m.generation = nextGeneration(m.generation)
	if f.transact("BEGIN IMMEDIATE", func() {
		writeHeader(f.conn, m, f.manifest)
		f.exec("UPDATE generation SET n = ?", m.generation)
	}) == nil {
		f.meta = m // a failure means that the disk is full, and the checkpoint must still run to free space
	}
}

const msgOlderCopy = "it was replaced by an older copy"

func readGeneration(c *conn) int64 { return c.queryRow("SELECT n FROM generation").int(0) }

func (f *file) checkGeneration() error {
	f.dropCache()
	if readGeneration(f.conn) != f.meta.generation {
		f.setDamageError(msgOlderCopy)
	}
	return f.takeErr()
}

// checkpoint copies the WAL into the file, as far as active readers allow. If truncate is true, it also empties the
// WAL, which requires that no reader is active.
func (f *file) checkpoint(truncate bool) error {
	if err := f.wipeUnusedSpace(); err != nil {
		return err
	}
	f.bumpGeneration()
	if !truncate {
		f.exec("PRAGMA wal_checkpoint(PASSIVE)")
	} else if f.queryRow("PRAGMA wal_checkpoint(TRUNCATE)").int(0) != 0 {
		f.fail(errBusy)
	}
	if db, err := os.Stat(f.path); err == nil && os.SameFile(db, f.db) {
		f.db = db
	}
	if wal, err := os.Stat(f.path + "-wal"); err == nil && os.SameFile(wal, f.wal) {
		f.wal, f.walSizeAtCheckpoint = wal, wal.Size()
	}
	f.shrunk = f.shrunk && !truncate
	return f.takeErr()
}

// updateReadMark makes the first read after a write, which SQLite records in its mapped WAL index. Later reads then
// write nothing. If the file system were frozen before that first read, it would block in a page fault, and Go's next
// garbage collection would pause the whole process until the thaw.
func (f *file) updateReadMark() {
	f.exec("PRAGMA user_version")
	_ = f.takeErr() // the write has succeeded, and the next read reports the error
}

var errBusy = errors.New("another program is reading it, so its write-ahead log cannot be emptied")

// wipeUnusedSpace zeroes the unused part of the pages in the WAL. SQLite leaves copies of cells there when it
// rebalances a B-tree, even with secure_delete.
func (f *file) wipeUnusedSpace() error {
	wal, err := os.Open(f.path + "-wal") // safe to close again, because SQLite holds no POSIX lock on the WAL
	if err != nil {
		return err
	}
	defer wal.Close()
	suspects := map[int64]bool{}
	frame := make([]byte, frameHeaderSize+pageSize)
	for frames := bufio.NewReaderSize(io.NewSectionReader(wal, walHeaderSize, 1<<62), 64<<10); ; {
		if _, err := io.ReadFull(frames, frame); err == io.EOF || err == io.ErrUnexpectedEOF {
			break
		} else if err != nil {
			return err
		}
		if hasNonZeroByte(unusedPageSpace(frame[frameHeaderSize:])) {
			suspects[int64(binary.BigEndian.Uint32(frame))] = true
		}
	}
	return f.transact("BEGIN", func() {
		for n := range suspects {
			page := f.queryRow("SELECT data FROM sqlite_dbpage WHERE pgno = ?", n).blob(0)
			if gap := unusedPageSpace(page); hasNonZeroByte(gap) {
				clear(gap)
				f.exec("UPDATE sqlite_dbpage SET data = ? WHERE pgno = ?", page, n)
			}
		}
	})
}

// unusedPageSpace returns the bytes between the cell pointers and the cells of a table leaf page. It returns nil for
// other pages, which have no cells with message text. Those pages begin with a different type byte or with a page
// number.
func unusedPageSpace(page []byte) []byte {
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

func hasNonZeroByte(b []byte) bool { return bytes.Count(b, []byte{0}) < len(b) }

// vacuumStep releases a batch of free pages to the file system if there are too many, and reports whether it released
// any.
func (f *file) vacuumStep() (bool, error) {
	free, all := f.queryRow("PRAGMA freelist_count").int(0), f.queryRow("PRAGMA page_count").int(0)
	if free <= 256+all/64 {
		return false, f.takeErr()
	}
	f.exec("PRAGMA incremental_vacuum(256)")
	f.shrunk = true
	return f.queryRow("PRAGMA freelist_count").int(0) < free, f.takeErr()
}

func removeFiles(paths ...string) error {
	for _, path := range paths {
		if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}
