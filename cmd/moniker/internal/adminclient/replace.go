package adminclient

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"runtime/debug"
	"time"

	"moniker/cmd/moniker/backup"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/internal/archivetext"
	"moniker/cmd/moniker/internal/cmdio"
	"moniker/cmd/moniker/socket"
	"moniker/fsm/archival"
)

const keptFileHint = "No backup was saved. Give --to another name, or move the file away."

// checkReplaceable returns an error if the file at path may be the only copy of data that a new backup would lack: if it
// is a backup of another cluster than that of the node in dir, or has messages that are missing now. A file that cannot
// be restored may be replaced, so that it does not stop a nightly job.
func checkReplaceable(ctx context.Context, dir, path string, withoutArchive bool, progress io.Writer) error {
	earlier, err := readEarlierBackup(ctx, path, progress)
	debug.FreeOSMemory() // the node needs the memory of the file's state for the new backup
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, backup.ErrNoBackup), errors.Is(err, backup.ErrCutShort), errors.Is(err, backup.ErrDamaged):
		return nil
	case ctx.Err() != nil:
		return cli.Failf(unchangedFileHint, "interrupted.")
	case err != nil:
		return cli.Failf(keptFileHint, "%s may be a backup of another cluster, and cannot be checked: %s.", cli.Path(path), cli.Reason(err))
	}
	cluster, missing, err := fetchCluster(ctx, dir)
	switch {
	case err != nil:
		return err
	case cluster != earlier.cluster:
		return cli.Failf(keptFileHint+"\nA restore or a recovery creates a new cluster, and so does a start without the data.\n"+
			"If this cluster has lost its data, you need that file: moniker restore --check "+cli.QuoteArg(path),
			"%s is a backup of another cluster: %s, as of %s UTC. This cluster is %s.", cli.Path(path), earlier.cluster, earlier.made.UTC().Format(time.DateTime), cluster)
	case len(earlier.archived.Within(missing)) > 0:
		return cli.Failf(keptFileHint+"\nTo take the messages from it: moniker admin archive fill --from "+cli.QuoteArg(path),
			"%s may have messages that no running node has.", cli.Path(path))
	case withoutArchive && len(earlier.archived) > 0:
		return cli.Failf(keptFileHint, "%s has an archive, which the new backup would lack.", cli.Path(path))
	}
	return nil
}

// earlierBackup describes the file that a new backup would replace.
type earlierBackup struct {
	cluster  string
	made     time.Time
	archived archival.Ranges // the log entries whose messages it has
}

// readEarlierBackup reads the entire file at path, because the cluster's id is in the last section.
func readEarlierBackup(ctx context.Context, path string, progress io.Writer) (earlierBackup, error) {
	file, err := os.Open(path)
	if err != nil {
		return earlierBackup{}, err
	}
	defer file.Close()
	in := cmdio.NewContextReader(ctx, file)
	stop := cli.ProgressContext(ctx, progress, func() string { return archivetext.FormatSize(in.Count()) + " of the earlier file checked" })
	defer stop()
	b, err := backup.ReadAll(in, nil)
	if err != nil {
		return earlierBackup{}, err
	}
	return earlierBackup{cluster: b.State.Cluster(), made: b.Made, archived: b.Coverage.Has()}, nil
}

// fetchCluster asks the node in dir for the id of its cluster, and for the log entries whose messages no running node
// has. That needs no majority.
func fetchCluster(ctx context.Context, dir string) (cluster string, missing archival.Ranges, err error) {
	var out bytes.Buffer
	if _, err := callNode(ctx, dir, socket.Call{Args: []string{"status", "--json"}}, cmdio.Streams{Out: &out, Err: io.Discard}); err != nil {
		return "", nil, err
	}
	var status struct {
		Cluster string `json:"cluster_id"`
		Nodes   []struct {
			Archive struct{ Unfillable archival.Ranges }
		}
	}
	if json.Unmarshal(out.Bytes(), &status) != nil || status.Cluster == "" {
		return "", nil, &cli.Error{Exit: cli.NoLeader, What: "the node is not serving a cluster.", Do: unchangedFileHint + " To see why: moniker admin status"}
	}
	for _, n := range status.Nodes {
		missing = missing.Union(n.Archive.Unfillable)
	}
	return status.Cluster, missing, nil
}
