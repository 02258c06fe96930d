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
	"moniker/cmd/moniker/backup/backupset"
	"moniker/cmd/moniker/cli/cmdio"
	"moniker/cmd/moniker/node/config"
	"moniker/cmd/moniker/node/datadir"
	"moniker/cmd/moniker/node/resources"
	"moniker/fsm"
	"moniker/fsm/archival"
)

const (
	// quorumTimeout is how long a scheduled backup waits for a quorum, so that an election does not make the backup fail.
	quorumTimeout = 30 * time.Second
	// maxStartJitter is the longest period over which nodes stagger their backups, so that their memory use does not peak
	// at the same time.
	maxStartJitter = 2 * time.Minute
)

// Config describes the node whose backups are made.
type Config struct {
	DataDir   *datadir.Directory
	Record    datadir.Record
	BackupDir string // directory for scheduled backups, which may differ from that of Record; empty disables them
	Release   string // release version to write to the header of each backup
	Now       func() time.Time
	Stats     *backupset.Stats
	Logger    hclog.Logger
}

// Service creates a node's backups, both on a schedule and for `admin backup`.
type Service struct {
	config Config
	node   *cluster.Node
}

// New returns the backup service of a node. It starts no goroutine.
func New(node *cluster.Node, c Config) Service {
	return Service{config: c, node: node}
}

func (b Service) header() backup.Header {
	host := b.node.HostKeys()
	return backup.Header{Release: b.config.Release, Made: b.config.Now().UTC(), Node: b.config.Record.Name, HostKey: host.Now, NextHostKey: host.Next}
}

// WriteState writes a backup of this node's applied state, without the archive.
func (b Service) WriteState(w io.Writer) error { return backup.Write(w, b.header(), b.node.Image()) }

// WriteAll writes a backup of the state and the archive. Older data may have no archive yet, and the backup then
// contains only the state.
func (b Service) WriteAll(ctx context.Context, w io.Writer) error {
	_, err := b.writeWithArchive(ctx, w)
	return err
}

// writeWithArchive writes a backup that includes the archive, and returns the log ranges that the archive covers.
func (b Service) writeWithArchive(ctx context.Context, w io.Writer) (coverage archival.Coverage, err error) {
	// capture the state before checking for an archive; in the reverse order, a concurrent upgrade could yield a
	// backup whose state needs an archive but has none
	if image := b.node.Image(); !b.node.Archive().Report().Kept {
		return coverage, backup.Write(w, b.header(), image)
	}
	err = backup.WriteAll(w, b.header(), func(put func(archival.Batch) error) (image *fsm.Image, _ archival.Coverage, err error) {
		image, coverage, err = b.node.Archive().Copy(ctx, func(batch archival.Batch) error { return cmp.Or(ctx.Err(), put(batch)) })
		return image, coverage, err
	})
	return coverage, err
}

// readArchiveCoverage verifies a backup, and returns the log ranges that its archive covers.
func readArchiveCoverage(ctx context.Context, r io.Reader) (archival.Coverage, error) {
	b, err := backup.ReadAll(cmdio.NewContextReader(ctx, r), nil)
	return b.Coverage, err
}

// RecordResult records the result of an `admin backup` for the metrics. The result does not affect `admin status`,
// because the caller sees it, and it says nothing about --backup-dir.
func (b Service) RecordResult(succeeded bool) {
	if succeeded {
		b.config.Stats.RecordSuccess(b.config.Now())
	} else {
		b.config.Stats.RecordFailure()
	}
}

// RunSchedule waits until the node is ready, and then writes scheduled backups until ctx is done. They appear in the
// node's log, but not in the audit log. A backup to the node's own disk fails rather than leave that disk low on space.
func (b Service) RunSchedule(ctx context.Context) {
	r, log := b.config.Record, b.config.Logger
	if b.config.BackupDir == "" {
		return
	}
	every, keep, err := config.BackupSchedule(r)
	if err != nil {
		log.Error("this node creates no backups", "error", err)
		b.config.Stats.RecordScheduleFailure(err.Error(), 0)
		return
	}
	select {
	case <-b.node.Ready():
	case <-ctx.Done():
		return
	}
	(&backupset.Schedule{
		Dir: b.config.BackupDir, Interval: every, Keep: keep, Cluster: r.Cluster, Node: r.Name, StartJitter: min(every/10, maxStartJitter),
		Sync: b.catchUp, Write: b.writeWithArchive, Read: readArchiveCoverage, Now: b.config.Now, Stats: b.config.Stats, Log: log,
		CheckSpace: func() error {
			return checkFreeSpace(resources.FreeDiskBytes, b.node.Space().LeftByBackups(), b.config.DataDir.Dir(), b.config.BackupDir)
		},
	}).Run(ctx)
}

// catchUp waits until the node has the latest state and host keys. It fails if no quorum is reachable within
// quorumTimeout.
func (b Service) catchUp(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, quorumTimeout)
	defer cancel()
	if b.node.Read(ctx) != nil || b.node.FetchHostKeys(ctx) != nil {
		return errors.New("this node reaches no majority, so its data may be out of date")
	}
	return nil
}

// checkFreeSpace returns ENOSPC only if all of the given directories have less free space than the reserve. In that
// case the directories are probably on the same, nearly full disk.
func checkFreeSpace(free func(dir string) int64, reserve int64, dirs ...string) error {
	for _, dir := range dirs {
		if n := free(dir); n < 0 || n >= reserve {
			return nil
		}
	}
	return fmt.Errorf("%w: the last %d MiB are left to the node", syscall.ENOSPC, reserve>>20)
}
