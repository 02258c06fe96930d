package main

import (
	"database/sql"
	"encoding/binary"
	"errors"
	"path/filepath"
	"time"

	_ "modernc.org/sqlite" // the driver

	"moniker/cluster/archive"
	"moniker/fsm/id"
)

const plainSQLite = "plain SQLite"

// openPlainSQLite opens an archive's database file read-only, for direct SQL queries.
func openPlainSQLite(dir string) (*sql.DB, error) {
	return sql.Open("sqlite", filepath.Join(dir, archive.File)+"?_pragma=query_only(1)&_pragma=busy_timeout(5000)")
}

// rowKey encodes an event ID in the format of the archive's id column.
func rowKey(e id.Event) []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(nil, uint64(e.Index)), e.Sub)
}

// runPlainSQL runs the search case as a single SQL statement and returns the number of messages found. It uses the
// file's room index and decodes no rows. It matches words by scanning, because SQLite cannot use the archive's custom
// search index.
func (c searchCase) runPlainSQL(db *sql.DB) (found int, err error) {
	first := 0 // index of the room's first generated message, which is used to look up the room's key
	if c.room == noisyRoom {
		first = 1
	}
	where, args := "place = (SELECT place FROM messages WHERE id = ?)", []any{rowKey(generatedID(first))}
	and := func(condition string, arg any) { where, args = where+" AND "+condition, append(args, arg) }
	if !c.before.IsZero() {
		and("id < ?", rowKey(c.before))
	}
	if c.until != 0 {
		and("wall < ?", int64(c.until))
	}
	for _, word := range c.words {
		and("instr(data, ?)", []byte(word))
	}
	if c.author > 0 {
		and("instr(data, ?)", []byte(generatedAuthor(c.author)))
	}
	rows, err := db.Query("SELECT data FROM messages WHERE "+where+" ORDER BY id DESC LIMIT ?", append(args, pageRows)...)
	if err != nil {
		return 0, err
	}
	defer rows.Close()
	for rows.Next() {
		found++
	}
	return found, rows.Err()
}

// runSQLiteBaseline is the main function of a child process that queries an archive file with plain SQL. It ignores
// the word and author filters of the search cases.
func runSQLiteBaseline(dir string) error {
	db, err := openPlainSQLite(dir)
	if err != nil {
		return err
	}
	if _, err := (searchCase{room: quietRoom}).runPlainSQL(db); err != nil {
		return err
	}
	all := commandHandlers{}
	all.addSearchCommands(func(q searchCase) (int, error) {
		q.words, q.author = nil, 0 // drop the filters that need a table scan, because scans are slow and do not increase memory use
		return q.runPlainSQL(db)
	})
	serveParent(all)
	return nil
}

// measurePlainWrites measures inserts of generated messages into a new table without an index, with fsync.
func measurePlainWrites(dir string, duration time.Duration) (s commandPerf, err error) {
	db, err := sql.Open("sqlite", filepath.Join(dir, "plain.db")+"?_pragma=journal_mode(wal)&_pragma=synchronous(full)")
	if err != nil {
		return s, err
	}
	defer db.Close()
	if _, err := db.Exec("CREATE TABLE messages (id INTEGER PRIMARY KEY, wall, place, author, text)"); err != nil {
		return s, err
	}
	const batch = 1000
	var rows [batch][]any
	for i := range rows {
		r := generatedRow(i)
		rows[i] = []any{int64(r.Wall), r.Place, string(r.From), r.Text}
	}
	insert := func(some [][]any) error {
		tx, err := db.Begin()
		if err != nil {
			return err
		}
		statement, err := tx.Prepare("INSERT INTO messages VALUES (NULL, ?, ?, ?, ?)")
		for i := 0; i < len(some) && err == nil; i++ {
			_, err = statement.Exec(some[i]...)
		}
		return errors.Join(err, tx.Commit())
	}
	if s.latency, err = measureLatency(duration/2, func() error { return insert(rows[:1]) }); err != nil {
		return s, err
	}
	perBatch, err := measureLatency(duration/2, func() error { return insert(rows[:]) })
	s.rate = batch * 1e3 / perBatch
	return s, err
}
