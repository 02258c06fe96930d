package adminclient

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"runtime/debug"
	"time"

	"moniker/cmd/moniker/backup"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/cli/archivetext"
	"moniker/cmd/moniker/cli/cmdio"
	"moniker/fsm/archival"
)

const keptFileHint = "No backup was saved. Give --to another name, or move the file away."

// backupFile describes a backup on disk.
type backupFile struct {
	path     string
	cluster  string
	made     time.Time
	archived archival.Ranges // the log entries whose messages it has
}

// readEarlierBackup describes the backup at path, which a new one is to replace. It returns nil if the file is empty
// or a damaged backup, so that such a file does not stop a nightly job. Any other file is not ours to replace.
func readEarlierBackup(ctx context.Context, path string, progress io.Writer) (*backupFile, error) {
	earlier, err := readBackupFile(ctx, path, progress)
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, backup.ErrEmpty), errors.Is(err, backup.ErrCutShort), errors.Is(err, backup.ErrDamaged):
		return nil, nil
	case errors.Is(err, backup.ErrNoBackup):
		return nil, cli.Failf(keptFileHint, "%s exists, and is not an earlier backup as this command writes it.", cli.Path(path))
	case ctx.Err() != nil:
		return nil, cli.Failf(unchangedFileHint, "interrupted.")
	case err != nil:
		return nil, cli.Failf(keptFileHint, "%s may be a backup of another cluster, and cannot be checked: %s.", cli.Path(path), cli.Reason(err))
	}
	return earlier, nil
}

// checkReplaceableBy returns an error if f may be the only copy of data that the new backup at path lacks. It compares
// the files, because a node's status does not tell what its backup will have.
func (f *backupFile) checkReplaceableBy(ctx context.Context, path string) error {
	next, err := readBackupFile(ctx, path, io.Discard)
	switch {
	case err != nil:
		return err
	case next.cluster != f.cluster:
		return cli.Failf(keptFileHint+"\nA restore or a recovery creates a new cluster, and so does a start without the data.\n"+
			"If this cluster has lost its data, you need that file: moniker restore --check "+cli.QuoteArg(f.path),
			"%s is a backup of another cluster: %s, as of %s UTC. This cluster is %s.", cli.Path(f.path), f.cluster, f.made.UTC().Format(time.DateTime), next.cluster)
	case len(f.archived.Without(next.archived...)) > 0:
		return cli.Failf(keptFileHint+"\nIf the cluster has lost messages, take them from it: moniker admin archive fill --from "+cli.QuoteArg(f.path),
			"%s has a part of the archive that the new backup lacks.", cli.Path(f.path))
	}
	return nil
}

// readBackupFile reads the entire file at path, because the cluster's id is in the last section.
func readBackupFile(ctx context.Context, path string, progress io.Writer) (*backupFile, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	defer debug.FreeOSMemory() // the node may need the memory that the file's state took
	in := cmdio.NewContextReader(ctx, file)
	stop := cli.ProgressContext(ctx, progress, func() string { return archivetext.FormatSize(in.Count()) + " of the earlier file checked" })
	defer stop()
	b, err := backup.ReadAll(in, nil)
	if err != nil {
		return nil, err
	}
	return &backupFile{path: path, cluster: b.State.Cluster(), made: b.Made, archived: b.Coverage.Has()}, nil
}
