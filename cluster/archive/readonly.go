package archive

import (
	"errors"
	"io/fs"
	"os"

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
	if d.readOnly, err = newReadOnlyAccess(d.path); err != nil {
		return nil, err
	}
	err = d.openFile()
	if e, ok := errors.AsType[*sqlite.Error](err); ok && e.Code() == sqlite3.SQLITE_READONLY {
		return nil, errors.Join(ErrNeedsWrite, d.Close())
	}
	if err := d.recordError(err); err != nil && !errors.Is(err, archival.ErrDamaged) {
		return nil, errors.Join(err, d.Close())
	}
	return d, nil
}

// readOnlyAccess lets SQLite read an archive without leaving a trace. Even a read-only connection creates the WAL if it
// is missing, and rebuilds the WAL's index. The parameter readonly_shm would spare the index, but then SQLite cannot open
// a WAL that has only a header or a damaged one.
type readOnlyAccess struct {
	path       string
	parameters string // for connectWith
	hadWAL     bool
	walIndex   []byte // the earlier content; nil if there was no such file
}

func newReadOnlyAccess(path string) (*readOnlyAccess, error) {
	walIndex, err := os.ReadFile(path + "-shm")
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	a := &readOnlyAccess{path: path, parameters: "mode=ro", hadWAL: !isMissing(path + "-wal"), walIndex: walIndex}
	if info, err := os.Stat(path); err == nil && info.Size() < pageSize {
		a.parameters += "&immutable=1" // otherwise SQLite deletes the WAL if it takes the file for empty
	}
	return a, nil
}

// restoreFiles undoes what SQLite has done to the auxiliary files. All connections must be closed. It ignores errors,
// because an empty WAL does no harm, and SQLite rebuilds the index whenever it opens the archive.
func (a *readOnlyAccess) restoreFiles() {
	if !a.hadWAL {
		_ = os.Remove(a.path + "-wal")
	}
	if a.walIndex == nil {
		_ = os.Remove(a.path + "-shm")
	} else {
		_ = os.WriteFile(a.path+"-shm", a.walIndex, 0o600)
	}
}
