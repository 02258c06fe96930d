package backupdir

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
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"

	"moniker/fsm/archival"
)

const (
	lookEvery    = time.Minute            // at the folder, and so at the clock, which may have jumped
	maxRetry     = 15 * time.Minute       // between two failures
	fillRetry    = 30 * time.Second       // while the archive is being filled
	abandonAfter = 5 * time.Minute        // an unfinished file that does not grow for so long has lost its writer
	maxJitter    = 5 * time.Second        // before a node that has given way looks again
	stopWithin   = 500 * time.Millisecond // for a backup in flight to delete its file
)

// Schedule makes a backup whenever the newest one of the cluster in a folder is older than the interval. It
// keeps no plan of its own, so a restart only delays a backup, and the folder may be local or shared.
//
// In a shared folder, an unfinished file is the claim of its writer. A node creates its own, and gives way if it
// then sees another. That needs no locks of the file system, and a node that hangs delays the others only by
// abandonAfter.
type Schedule struct {
	Dir           string
	Every         time.Duration
	Keep          int // at least 1
	Cluster, Node string
	Spread        time.Duration // no backup begins for a random time below this, so that nodes that start together do not stay in step

	Sync  func(context.Context) error                                 // returns nil once the node has all that a majority has accepted
	Write func(context.Context, io.Writer) (archival.Coverage, error) // writes a backup
	Read  func(context.Context, io.Reader) (archival.Coverage, error) // reads a whole backup
	Room  func() error                                                // returns an error if no more may be written to Dir
	Now   func() time.Time                                            // the wall clock
	Tally *Tally
	Log   hclog.Logger

	earliest  time.Time                   // of a backup
	grown     map[entry]time.Time         // when each unfinished file was first seen with its size
	coverages map[entry]archival.Coverage // of the backups that were read
}

// Run makes backups until ctx ends. It leaves its goroutine behind if that hangs in the file system, as on a
// mount whose server is gone, so that the node can stop.
func (s *Schedule) Run(ctx context.Context) {
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		s.loop(ctx)
	}()
	<-ctx.Done()
	select {
	case <-ended:
	case <-time.After(stopWithin):
	}
}

func (s *Schedule) loop(ctx context.Context) {
	s.coverages = map[entry]archival.Coverage{}
	s.earliest = time.Now().Add(s.firstPause())
	retry, filling := time.Duration(0), false
	for ctx.Err() == nil {
		wait, err := s.look(ctx)
		switch {
		case err == nil:
			retry, filling = 0, false
		case errors.Is(err, archival.ErrIncomplete): // no failure, because it ends by itself
			wait = min(fillRetry, s.Every)
			if !filling {
				s.Log.Warn("a backup is due, and waits until the archive of this node is filled")
			}
			filling = true
		case ctx.Err() == nil:
			retry = min(max(2*retry, 10*time.Second), maxRetry, s.Every)
			wait = retry
			s.Tally.Failed()
			s.Log.Error("the backup failed"+advice(err), "folder", s.Dir, "error", err, "retry_in", retry.String())
		}
		select {
		case <-time.After(wait):
		case <-ctx.Done():
		}
	}
}

// firstPause returns how long the node makes no backup after its start. If it has died in a backup, that counts as
// a failure and the pause is long, because the backup may have taken all memory.
func (s *Schedule) firstPause() time.Duration {
	pause := rand.N(s.Spread + 1)
	l, _ := list(s.Dir, s.Cluster, s.Now().Add(maxAhead)) // look reports the error
	if slices.ContainsFunc(l.unfinished, func(e entry) bool { return e.node == s.Node }) {
		pause += min(maxRetry, s.Every)
		s.Tally.Failed()
		s.Log.Error("the backup failed: the node ended in the middle of it. Check that it has enough memory", "folder", s.Dir)
	}
	return pause
}

// advice returns the end of the log's line about a failure.
func advice(err error) string {
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return ": create or mount the folder of --backup-dir"
	case errors.Is(err, fs.ErrPermission), errors.Is(err, syscall.EROFS):
		return ": let the node's user write to the folder of --backup-dir. Under systemd it must be in ReadWritePaths"
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return ": free some space for --backup-dir. Old backups are deleted only after a good one"
	}
	return ""
}

// look makes a backup if it is this node's turn, and returns when to look again.
func (s *Schedule) look(ctx context.Context) (wait time.Duration, err error) {
	if _, wait, err = s.turn(ctx, ""); wait > 0 || err != nil {
		return wait, err
	}
	wait = time.Until(s.earliest)
	if wait > 0 {
		s.Log.Info("a backup is due", "begins_in", wait.Round(time.Second).String())
		return wait, nil
	}
	if err := s.Sync(ctx); err != nil {
		return 0, err
	}
	path := filepath.Join(s.Dir, fileName(s.Now(), s.Cluster, s.Node))
	file, err := Create(path)
	if err != nil {
		return 0, err
	}
	defer file.Discard()
	before, wait, err := s.turn(ctx, filepath.Base(file.temp.Name()))
	if wait > 0 || err != nil {
		return wait, err
	}
	out := &guarded{to: file, check: func() error { return errors.Join(ctx.Err(), s.Room()) }}
	has, err := s.Write(ctx, out)
	if err != nil {
		return 0, err
	}
	if err := file.Commit(); err != nil {
		return 0, err
	}
	s.Log.Info("made a backup", "file", path, "bytes", out.written)
	if len(has.Lacks()) > 0 {
		s.Log.Warn("the backup lacks messages, as the archive does: see moniker admin status", "file", path)
	}
	s.prune(ctx, before, has)
	_, wait, err = s.turn(ctx, "")
	return max(wait, min(s.Every, lookEvery)/2), err // a pause, in case the backup took longer than the interval
}

// turn lists the folder, and returns a wait of 0 if a backup is due and no other node is making it. It deletes
// the unfinished files of this node, except claim, because a crash has left them.
func (s *Schedule) turn(ctx context.Context, claim string) (l listing, wait time.Duration, err error) {
	now := s.Now()
	if l, err = list(s.Dir, s.Cluster, now.Add(min(maxAhead, s.Every))); err != nil || ctx.Err() != nil {
		return l, 0, errors.Join(err, ctx.Err())
	}
	s.Tally.Good(l.newest())
	busy, grown := false, map[entry]time.Time{}
	for _, e := range l.unfinished {
		if e.node == s.Node {
			if e.name != claim {
				s.remove(e)
			}
			continue
		}
		grown[e] = s.grown[e]
		if grown[e].IsZero() {
			grown[e] = time.Now()
		}
		busy = busy || time.Since(grown[e]) < abandonAfter
	}
	s.grown = grown
	switch age := now.Sub(l.newest()); {
	case age < s.Every:
		return l, min(s.Every-max(age, 0), lookEvery), nil
	case busy: // two nodes may both give way, so they return at different times
		return l, 1 + rand.N(min(maxJitter, s.Every)), nil
	}
	return l, 0, nil
}

// prune deletes what a new backup has made needless. before is the folder without that backup.
func (s *Schedule) prune(ctx context.Context, before listing, newest archival.Coverage) {
	maps.DeleteFunc(s.coverages, func(e entry, _ archival.Coverage) bool { return !slices.Contains(before.whole, e) })
	for _, e := range slices.Concat(s.needless(ctx, before.whole, newest), before.unfinished) {
		s.remove(e)
	}
	if before.foreign > 0 {
		s.Log.Info("backups of other clusters are never deleted: delete those that you do not need", "folder", s.Dir, "count", before.foreign)
	}
	if before.ahead > 0 {
		s.Log.Warn("backups that are dated in the future are neither counted nor deleted: check the clocks", "folder", s.Dir, "count", before.ahead)
	}
}

func (s *Schedule) remove(e entry) {
	if err := os.Remove(filepath.Join(s.Dir, e.name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.Log.Warn("cannot delete an old backup", "error", err)
	}
}

// guarded is a writer that fails when check does.
type guarded struct {
	to      io.Writer
	check   func() error
	written int64
}

// Write implements io.Writer.
func (g *guarded) Write(p []byte) (int, error) {
	if err := g.check(); err != nil {
		return 0, fmt.Errorf("stopped after %d bytes: %w", g.written, err)
	}
	n, err := g.to.Write(p)
	g.written += int64(n)
	return n, err
}
