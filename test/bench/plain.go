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

// openPlain opens the file of an archive for plain statements.
func openPlain(dir string) (*sql.DB, error) {
	return sql.Open("sqlite", filepath.Join(dir, archive.File)+"?_pragma=query_only(1)&_pragma=busy_timeout(5000)")
}

// plainKey returns an event as the archive's column id has it.
func plainKey(e id.Event) []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(nil, uint64(e.Index)), e.Sub)
}

// askPlain answers a question with one statement, and returns the number of messages. It uses the file's
// index of rooms, and decodes nothing. It scans for words, because the search index is not one of SQLite's.
func (q question) askPlain(db *sql.DB) (found int, err error) {
	first := 0 // the first message of the room has its key
	if q.room == noisyRoom {
		first = 1
	}
	where, args := "place = (SELECT place FROM messages WHERE id = ?)", []any{plainKey(generatedID(first))}
	and := func(condition string, arg any) { where, args = where+" AND "+condition, append(args, arg) }
	if !q.before.IsZero() {
		and("id < ?", plainKey(q.before))
	}
	if q.until != 0 {
		and("wall < ?", int64(q.until))
	}
	for _, word := range q.words {
		and("instr(data, ?)", []byte(word))
	}
	if q.author > 0 {
		and("instr(data, ?)", []byte(generatedAuthor(q.author)))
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

// runPlain runs a child process that has opened the file of an archive, and answers the questions without words.
func runPlain(dir string) error {
	db, err := openPlain(dir)
	if err != nil {
		return err
	}
	if _, err := (question{room: quietRoom}).askPlain(db); err != nil {
		return err
	}
	all := commands{}
	all.addQuestions(func(q question) (int, error) {
		q.words, q.author = nil, 0 // scans take long, and need no more memory
		return q.askPlain(db)
	})
	obey(all)
	return nil
}

// measurePlainWrites measures inserts of generated messages into a new table without an index, with fsync.
func measurePlainWrites(dir string, length time.Duration) (s speed, err error) {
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
	if s.alone, err = alone(length/2, func() error { return insert(rows[:1]) }); err != nil {
		return s, err
	}
	perBatch, err := alone(length/2, func() error { return insert(rows[:]) })
	s.rate = batch * 1e3 / perBatch
	return s, err
}
