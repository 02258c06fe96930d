package nodebackup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"

	"moniker/cluster"
	"moniker/cmd/moniker/backup"
	"moniker/cmd/moniker/folder"
	"moniker/cmd/moniker/internal/backupdir"
	"moniker/cmd/moniker/internal/config"
	"moniker/cmd/moniker/internal/diskspace"
	"moniker/cmd/moniker/internal/stdio"
	"moniker/fsm"
	"moniker/fsm/archival"
)

const ( // majorityWithin is how long a scheduled backup waits for a majority, so that an election is no failure.
	majorityWithin = 30 * time.Second
	// maxSpread is the time over which nodes spread their backups, so that not all need the memory at once.
	maxSpread = 2 * time.Minute
)

// Config describes the node whose backups are made.
type Config struct {
	Folder  *folder.Folder
	Record  folder.Record
	Release string // written to the header of each backup
	Now     func() time.Time
	Logger  hclog.Logger
}

// Service makes the backups of a node, for its schedule and for `admin backup`.
type Service struct {
	config Config
	node   *cluster.Node
	tally  *backupdir.Tally
}

// New returns the backup service of a node. It starts no goroutine.
func New(node *cluster.Node, c Config) Service {
	return Service{config: c, node: node, tally: backupdir.NewTally(c.Folder, c.Now)}
}

// Counts returns the Unix time of the last successful backup and the number of failed backups.
func (b Service) Counts() (last, failures int64) { return b.tally.Counts() }

func (b Service) header() backup.Header {
	host := b.node.HostKeys()
	return backup.Header{Release: b.config.Release, Made: b.config.Now().UTC(), Node: b.config.Record.Name, HostKey: host.Now, NextHostKey: host.Next}
}

// WriteState writes a backup of what this node has applied, without the archive.
func (b Service) WriteState(w io.Writer) error { return backup.Write(w, b.header(), b.node.Image()) }

// WriteAll is WriteState with the archive. Below feature level 3 there is none, and release 0.2.0 can read the file.
func (b Service) WriteAll(ctx context.Context, w io.Writer) error {
	_, err := b.writeCovered(ctx, w)
	return err
}

// writeCovered writes a backup with the archive, and returns its coverage.
func (b Service) writeCovered(ctx context.Context, w io.Writer) (has archival.Coverage, err error) {
	if image := b.node.Image(); !b.node.Archive().Report().Kept { // the image is older, so it is of no higher level
		return has, backup.Write(w, b.header(), image)
	}
	err = backup.WriteAll(w, b.header(), func(put func(archival.Batch) error) (image *fsm.Image, _ archival.Coverage, err error) {
		image, has, err = b.node.Archive().Copy(ctx, func(batch archival.Batch) error { return cmp.Or(ctx.Err(), put(batch)) })
		return image, has, err
	})
	return has, err
}

// readCoverage checks a backup, and returns its coverage.
func readCoverage(ctx context.Context, r io.Reader) (archival.Coverage, error) {
	b, err := backup.ReadAll(stdio.NewContextReader(ctx, r), nil)
	return b.Coverage, err
}

// RecordResult records the result of an `admin backup`.
func (b Service) RecordResult(good bool) {
	if good {
		b.tally.Good(b.config.Now())
	} else {
		b.tally.Failed()
	}
}

// RunSchedule makes backups in --backup-dir from when the node serves until ctx ends.
func (b Service) RunSchedule(ctx context.Context) {
	r, log := b.config.Record, b.config.Logger
	if r.BackupDir == "" {
		if r.BackupEvery != "" || r.BackupKeep != "" {
			log.Warn("--backup-every and --backup-keep have no effect without --backup-dir")
		}
		return
	}
	every, keep, err := config.BackupSchedule(r)
	if err != nil {
		log.Error("this node makes no backups", "error", err)
		return
	}
	select {
	case <-b.node.Ready():
	case <-ctx.Done():
		return
	}
	(&backupdir.Schedule{
		Dir: r.BackupDir, Every: every, Keep: keep, Cluster: r.Cluster, Node: r.Name, Spread: min(every/10, maxSpread),
		Sync: b.sync, Write: b.writeCovered, Read: readCoverage, Now: b.config.Now, Tally: b.tally, Log: log,
		Room: func() error {
			return checkRoom(diskspace.Free, b.node.Space().LeftByBackups(), b.config.Folder.Dir(), r.BackupDir)
		},
	}).Run(ctx)
}

// sync returns nil once the node has the newest state and host keys.
func (b Service) sync(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, majorityWithin)
	defer cancel()
	if b.node.Read(ctx) != nil || b.node.FetchHostKeys(ctx) != nil {
		return errors.New("this node reaches no majority, so its data may be out of date")
	}
	return nil
}

// checkRoom returns an error if all folders have less than a reserve, which is how one disk that fills looks.
func checkRoom(free func(dir string) int64, reserve int64, dirs ...string) error {
	for _, dir := range dirs {
		if n := free(dir); n < 0 || n >= reserve {
			return nil
		}
	}
	return fmt.Errorf("%w: the last %d MiB are left to the node", syscall.ENOSPC, reserve>>20)
}
