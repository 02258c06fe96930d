package backupset

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"sync/atomic"
	"syscall"
	"time"

	"moniker/fsm/archival"
)

var (
	errCrashed = errors.New("the node ended in the middle of a backup")
	errHangs   = fmt.Errorf("no progress for over %.0f minutes", abandonAfter.Minutes())
)

// writeError is the error of a backup that the node had begun to write.
type writeError struct{ error }

func (e writeError) Unwrap() error { return e.error }

// retryLimit returns the longest backoff after err. Only an attempt that writes is costly. All others are repeated
// soon, so that `admin status` notices a repaired directory or a returned majority.
func retryLimit(err error) time.Duration {
	if errors.As(err, new(writeError)) && !errors.Is(err, archival.ErrIncomplete) {
		return maxRetryDelay
	}
	return pollInterval
}

// fail records and logs a failed backup. retryIn is zero if the attempt is still running.
func (s *Schedule) fail(err error, retryIn time.Duration) {
	hint := failureHint(err)
	s.Stats.RecordScheduleFailure(err.Error()+hint, retryIn)
	details := []any{"folder", s.Dir, "error", err}
	if retryIn > 0 {
		details = append(details, "retry_in", retryIn.Round(time.Second).String())
	}
	s.Log.Error("the backup failed"+hint, details...)
}

// failureHint returns advice to append to the report of a failed backup, or "".
func failureHint(err error) string {
	switch {
	case errors.Is(err, errCrashed):
		return ": check that the node has enough memory"
	case errors.Is(err, errHangs):
		return ": check the share or disk of --backup-dir"
	case errors.Is(err, fs.ErrNotExist):
		return ": create or mount the directory of --backup-dir"
	case errors.Is(err, fs.ErrPermission), errors.Is(err, syscall.EROFS):
		return ": if --backup-dir is a mount point, mount it. Otherwise let the node's user write to it, and under systemd keep it in /var/backups/moniker"
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return ": free some space for --backup-dir. Old backups are deleted only after a good one"
	}
	return ""
}

// reportHangs records a failure at each poll interval while the worker goroutine is stuck, because a share that hangs
// returns no error. It returns when ctx is done.
func (s *Schedule) reportHangs(ctx context.Context) {
	ticker := time.NewTicker(pollInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		if s.progress.stuckFor() >= abandonAfter {
			s.fail(errHangs, 0)
		}
	}
}

// progress tracks when the worker goroutine last made progress. It is safe for concurrent use.
type progress struct {
	last atomic.Pointer[time.Time] // nil while the worker sleeps
}

func (p *progress) record() { p.last.Store(new(time.Now())) }
func (p *progress) pause()  { p.last.Store(nil) }

// Write implements io.Writer. It discards the bytes, and records them as progress.
func (p *progress) Write(b []byte) (int, error) {
	p.record()
	return len(b), nil
}

// stuckFor returns the time since the last progress, or zero while the worker sleeps.
func (p *progress) stuckFor() time.Duration {
	last := p.last.Load()
	if last == nil {
		return 0
	}
	return time.Since(*last)
}
