package archive

import (
	"errors"

	"github.com/hashicorp/go-hclog"
	"modernc.org/sqlite"
	sqlite3 "modernc.org/sqlite/lib"

	"moniker/fsm/archival"
)

// ErrNeedsWrite means that OpenReadOnly cannot read an archive, because Open must first finish a repair or migrate a
// file of release 0.3.0.
var ErrNeedsWrite = errors.New("the archive must be opened for writing first")

// OpenReadOnly opens the archive of a stopped node in dir. After Close, all files are as they were. Check reports damage
// but corrects no counters, and the methods that write must not be called. The arguments are those of Open.
func OpenReadOnly(dir, owner string, fold func(string) string) (*DB, error) {
	d, err := newDB(dir, owner, fold, hclog.NewNullLogger())
	if err != nil {
		return nil, err
	}
	if !isMissing(d.path + finishedSuffix) {
		return nil, ErrNeedsWrite
	}
	d.readOnly = newReadOnlyAccess(d.path)
	err = d.openFile()
	if e, ok := errors.AsType[*sqlite.Error](err); ok && e.Code() == sqlite3.SQLITE_READONLY {
		return nil, errors.Join(ErrNeedsWrite, d.Close())
	}
	if err := d.recordError(err); err != nil && !errors.Is(err, archival.ErrDamaged) {
		return nil, errors.Join(err, d.Close())
	}
	return d, nil
}

// readOnlyAccess describes how SQLite reads an archive without leaving a trace. Even a read-only connection creates the
// WAL and its index if they are missing, and by default rebuilds an existing index.
type readOnlyAccess struct {
	parameters string   // for connectWith
	temporary  []string // the files that SQLite creates, and that Close deletes
}

func newReadOnlyAccess(path string) *readOnlyAccess {
	a := &readOnlyAccess{parameters: "mode=ro"}
	if isMissing(path + "-wal") {
		a.temporary = append(a.temporary, path+"-wal")
	}
	if isMissing(path + "-shm") {
		a.temporary = append(a.temporary, path+"-shm")
	} else {
		a.parameters += "&readonly_shm=1" // SQLite builds the index in memory
	}
	return a
}
