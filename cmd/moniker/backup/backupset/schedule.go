package backupset

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"

	"moniker/cmd/moniker/node/atomicfile"
	"moniker/fsm/archival"
)

const (
	pollInterval       = time.Minute            // max time between checks of the directory and of the wall clock, which may jump
	maxRetryDelay      = 15 * time.Minute       // max backoff after a backup has failed while it was written
	backfillRetryDelay = 30 * time.Second       // retry delay while the archive is backfilling
	maxBackfillWait    = time.Hour              // a longer wait for the backfill counts as a failure
	abandonAfter       = 5 * time.Minute        // a temporary file that does not grow for this long is considered abandoned
	maxJitter          = 5 * time.Second        // max random delay before retrying when another node is writing a backup
	stopTimeout        = 500 * time.Millisecond // how long Run waits for an in-flight backup to delete its temporary file
)

// Schedule writes a backup whenever the cluster's newest backup in Dir is older than the interval. It decides when a
// backup is due from the directory listing alone. A node restart can therefore delay a backup but not skip it, and
// several nodes may share the directory.
//
// In a shared directory, a temporary file signals that a node is writing a backup. A node creates its own temporary
// file first, and backs off if it then sees another node's temporary file. This protocol needs no file system locks,
// and a hung node delays the other nodes by at most abandonAfter.
type Schedule struct {
	Dir           string
	Interval      time.Duration
	Keep          int // number of backups to retain; at least 1
	Cluster, Node string
	StartJitter   time.Duration // max random delay before the first backup, so that nodes that start together do not back up in lockstep

	Sync       func(context.Context) error                                 // waits until the node has applied all committed entries
	Write      func(context.Context, io.Writer) (archival.Coverage, error) // writes a backup and returns its coverage
	Read       func(context.Context, io.Reader) (archival.Coverage, error) // reads an entire backup and returns its coverage
	CheckSpace func() error                                                // returns an error if there is too little disk space to continue the backup
	Now        func() time.Time                                            // the wall clock
	Stats      *Stats
	Log        hclog.Logger

	notBefore  time.Time                        // no backup starts before this time
	lastGrowth map[backupFile]time.Time         // when each temporary file was first seen at its current size
	coverages  map[backupFile]archival.Coverage // cached coverage of the backups that were read
	progress   progress
}

// Run writes backups until ctx is done. If the worker goroutine is stuck in the file system, such as on a dead
// network mount, Run abandons it so that the node can stop.
func (s *Schedule) Run(ctx context.Context) {
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		s.loop(ctx)
	}()
	s.reportHangs(ctx)
	select {
	case <-ended:
	case <-time.After(stopTimeout):
	}
}

func (s *Schedule) loop(ctx context.Context) {
	s.coverages = map[backupFile]archival.Coverage{}
	s.progress.record()
	s.notBefore = time.Now().Add(s.startupDelay())
	var retry time.Duration
	var backfillingSince time.Time
	for ctx.Err() == nil {
		s.progress.record()
		wait, err := s.backUpIfDue(ctx)
		s.progress.pause()
		backfilling := errors.Is(err, archival.ErrIncomplete)
		if backfilling && backfillingSince.IsZero() {
			backfillingSince = time.Now()
			s.Log.Warn("a backup is due, and waits until the archive of this node is backfilled")
		}
		switch {
		case err == nil:
			retry, backfillingSince = 0, time.Time{}
		case backfilling && time.Since(backfillingSince) < maxBackfillWait: // a backfill usually finishes on its own
			wait = min(backfillRetryDelay, s.Interval)
		case ctx.Err() == nil:
			retry = min(max(2*retry, 10*time.Second), retryLimit(err), s.Interval)
			wait = retry
			s.fail(err, retry)
		}
		select {
		case <-time.After(wait):
		case <-ctx.Done():
		}
	}
}

// startupDelay returns how long the node waits after startup before it writes a backup. If the node crashed during a
// backup, startupDelay records a failure and extends the delay. That backup may have exhausted memory, so an
// immediate retry could crash the node again.
func (s *Schedule) startupDelay() time.Duration {
	pause := rand.N(s.StartJitter + 1)
	// the error is ignored here, because backUpIfDue lists the directory again and reports any error
	l, _ := listBackups(s.Dir, s.Cluster, s.Now().Add(maxClockSkew))
	if slices.ContainsFunc(l.unfinished, func(e backupFile) bool { return e.node == s.Node }) {
		pause += min(maxRetryDelay, s.Interval)
		s.fail(errCrashed, pause)
	}
	return pause
}

// backUpIfDue writes a backup if one is due and no other node is writing it. It returns the time to wait before the
// next check.
func (s *Schedule) backUpIfDue(ctx context.Context) (wait time.Duration, err error) {
	if _, wait, err = s.checkDue(ctx, ""); wait > 0 || err != nil {
		return wait, err
	}
	wait = time.Until(s.notBefore)
	if wait > 0 {
		s.Log.Info("a backup is due", "begins_in", wait.Round(time.Second).String())
		return wait, nil
	}
	if err := s.Sync(ctx); err != nil {
		return 0, err
	}
	path := filepath.Join(s.Dir, fileName(s.Now(), s.Cluster, s.Node))
	file, err := atomicfile.Create(path)
	if err != nil {
		return 0, err
	}
	defer file.Discard()
	before, wait, err := s.checkDue(ctx, file.TempName())
	if wait > 0 || err != nil {
		return wait, err
	}
	out := &checkedWriter{to: io.MultiWriter(file, &s.progress), check: func() error { return errors.Join(ctx.Err(), s.CheckSpace()) }}
	coverage, err := s.Write(ctx, out)
	if err == nil {
		err = file.Commit()
	}
	if err != nil {
		return 0, writeError{err}
	}
	s.Stats.clearScheduleFailure()
	s.Log.Info("created a backup", "file", path, "bytes", out.written)
	if len(coverage.Lacks()) > 0 {
		s.Log.Warn("the backup lacks messages, as the archive does: see moniker admin status", "file", path)
	}
	s.prune(ctx, before, coverage)
	_, wait, err = s.checkDue(ctx, "")
	return max(wait, min(s.Interval, pollInterval)/2), err // always pause, even if the backup took longer than the interval
}

// checkDue lists the backup directory and returns how long to wait. The wait is zero if a backup is due and no other
// node is writing a backup. checkDue also deletes this node's temporary files other than ownTempFile, because they
// are left over from a crash.
func (s *Schedule) checkDue(ctx context.Context, ownTempFile string) (l listing, wait time.Duration, err error) {
	now := s.Now()
	if l, err = listBackups(s.Dir, s.Cluster, now.Add(min(maxClockSkew, s.Interval))); err != nil || ctx.Err() != nil {
		return l, 0, errors.Join(err, ctx.Err())
	}
	s.Stats.RecordSuccess(l.newestTime())
	busy, grown := false, map[backupFile]time.Time{}
	for _, e := range l.unfinished {
		if e.node == s.Node {
			if e.name != ownTempFile {
				s.remove(e)
			}
			continue
		}
		grown[e] = s.lastGrowth[e]
		if grown[e].IsZero() {
			grown[e] = time.Now()
		}
		busy = busy || time.Since(grown[e]) < abandonAfter
	}
	s.lastGrowth = grown
	switch age := now.Sub(l.newestTime()); {
	case age < s.Interval:
		s.Stats.clearScheduleFailure()
		return l, min(s.Interval-max(age, 0), pollInterval), nil
	case busy: // two nodes may both back off when they see each other's temporary file, so retry after a random delay
		return l, 1 + rand.N(min(maxJitter, s.Interval)), nil
	}
	return l, 0, nil
}

// prune deletes the old backups and temporary files that a new backup has made obsolete. It takes the directory
// listing from before the new backup, and the archive coverage of the new backup.
func (s *Schedule) prune(ctx context.Context, before listing, newest archival.Coverage) {
	maps.DeleteFunc(s.coverages, func(e backupFile, _ archival.Coverage) bool { return !slices.Contains(before.complete, e) })
	for _, e := range slices.Concat(s.obsoleteBackups(ctx, before.complete, newest), before.unfinished) {
		s.remove(e)
	}
	if before.otherClusters > 0 {
		s.Log.Info("backups of other clusters are never deleted: delete those that you do not need", "folder", s.Dir, "count", before.otherClusters)
	}
	if before.futureDated > 0 {
		s.Log.Warn("backups that are dated in the future are neither counted nor deleted: check the clocks", "folder", s.Dir, "count", before.futureDated)
	}
}

func (s *Schedule) remove(e backupFile) {
	if err := os.Remove(filepath.Join(s.Dir, e.name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.Log.Warn("cannot delete an old backup", "error", err)
	}
}

// checkedWriter is a writer that runs a check before each write and fails if the check fails. It also counts the
// bytes written.
type checkedWriter struct {
	to      io.Writer
	check   func() error
	written int64
}

// Write implements io.Writer.
func (w *checkedWriter) Write(p []byte) (int, error) {
	if err := w.check(); err != nil {
		return 0, fmt.Errorf("stopped after %d bytes: %w", w.written, err)
	}
	n, err := w.to.Write(p)
	w.written += int64(n)
	return n, err
}
