package backupdir

import (
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"moniker/cmd/moniker/folder"
)

// maxAhead is how far the date of a backup may be in the future, because clocks differ. A later date is from
// a clock that was wrong, or this node's clock is.
const maxAhead = time.Hour

// Tally has the time of the newest good backup, which the node's folder remembers, and counts failures.
// Its methods may be called from any goroutine.
type Tally struct {
	folder   *folder.Folder
	now      func() time.Time
	last     atomic.Int64 // Unix time
	failures atomic.Int64
	writing  sync.Mutex // held while the file is written; Counts does not wait for it
}

// NewTally returns the tally of the node of a folder.
func NewTally(f *folder.Folder, now func() time.Time) *Tally {
	t := &Tally{folder: f, now: now}
	text, _, _ := f.Read(folder.LastBackupFile) // nothing but a metric depends on it
	if last, err := time.Parse(time.RFC3339, strings.TrimSpace(string(text))); err == nil {
		t.last.Store(last.Unix())
	}
	return t
}

// Good records a good backup of that time, unless a newer one is known.
func (t *Tally) Good(made time.Time) {
	t.writing.Lock()
	defer t.writing.Unlock()
	if last, _ := t.Counts(); made.Unix() > last {
		t.last.Store(made.Unix())
		t.folder.Write(folder.LastBackupFile, []byte(made.UTC().Format(time.RFC3339)+"\n")) // after an error, a restart reports an older one
	}
}

// Failed counts a backup that has failed.
func (t *Tally) Failed() { t.failures.Add(1) }

// Counts returns the Unix time of the newest good backup, or 0, and the number of failures. A time in the
// future is not returned, because it would silence an alert.
func (t *Tally) Counts() (last, failures int64) {
	last = t.last.Load()
	if last > t.now().Add(maxAhead).Unix() {
		last = 0
	}
	return last, t.failures.Load()
}
