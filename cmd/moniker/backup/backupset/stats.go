package backupset

import (
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"moniker/cmd/moniker/node/datadir"
)

// maxClockSkew is how far in the future a backup's timestamp may be. A later timestamp means that either the writer's
// clock or this node's clock is wrong.
const maxClockSkew = time.Hour

// Stats tracks the time of the latest successful backup, the number of failed backups, and why the schedule fails.
// Only the time is persisted in the node's data directory. Stats is safe for concurrent use.
type Stats struct {
	dataDir  *datadir.Directory
	now      func() time.Time
	last     atomic.Int64 // Unix time of the latest successful backup
	failures atomic.Int64
	writing  sync.Mutex // serializes writes to the last-backup file; readers do not acquire it

	failing atomic.Pointer[scheduleFailure] // nil while the schedule works
}

type scheduleFailure struct {
	cause   string
	retryAt time.Time
}

// NewStats returns a Stats that is initialized with the last backup time stored in the data directory.
func NewStats(f *datadir.Directory, now func() time.Time) *Stats {
	t := &Stats{dataDir: f, now: now}
	text, _, _ := f.Read(datadir.LastBackupFile) // errors are ignored, because only a metric depends on the file
	if last, err := time.Parse(time.RFC3339, strings.TrimSpace(string(text))); err == nil {
		t.last.Store(last.Unix())
	}
	return t
}

// RecordSuccess records the time of a successful backup, unless a newer backup is already known.
func (s *Stats) RecordSuccess(made time.Time) {
	s.writing.Lock()
	defer s.writing.Unlock()
	if last, _ := s.Values(); made.Unix() > last {
		s.last.Store(made.Unix())
		// best effort: if this fails, the node reports an older time after a restart
		s.dataDir.Write(datadir.LastBackupFile, []byte(made.UTC().Format(time.RFC3339)+"\n"))
	}
}

// RecordFailure counts a backup that has failed.
func (s *Stats) RecordFailure() { s.failures.Add(1) }

// RecordScheduleFailure counts a scheduled backup that has failed, and marks the schedule as failing.
func (s *Stats) RecordScheduleFailure(cause string, retryIn time.Duration) {
	s.RecordFailure()
	s.failing.Store(&scheduleFailure{cause: cause, retryAt: time.Now().Add(retryIn)})
}

func (s *Stats) clearScheduleFailure() { s.failing.Store(nil) }

// ScheduleFailure returns why the schedule fails, or "" if it works, and the time until its next attempt. It never
// blocks.
func (s *Stats) ScheduleFailure() (cause string, retryIn time.Duration) {
	f := s.failing.Load()
	if f == nil {
		return "", 0
	}
	return f.cause, max(time.Until(f.retryAt), 0)
}

// Values returns the Unix time of the latest successful backup, or 0 if there is none, and the number of failures. A
// time more than maxClockSkew in the future is returned as 0, because it would silence the stale-backup alert.
func (s *Stats) Values() (last, failures int64) {
	last = s.last.Load()
	if last > s.now().Add(maxClockSkew).Unix() {
		last = 0
	}
	return last, s.failures.Load()
}
