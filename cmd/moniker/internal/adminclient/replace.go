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
)

const keptFileHint = "No backup was saved. Give --to another name, or move the file away."

// checkReplaceable returns an error if the file at path may be a backup of another cluster than that of the node in
// dir. After a loss of all data, that file can be the only copy. A file that cannot be restored may be replaced, so
// that it does not stop a nightly job.
func checkReplaceable(ctx context.Context, dir, path string, progress io.Writer) error {
	earlier, made, err := readOrigin(ctx, path, progress)
	debug.FreeOSMemory() // the node needs the memory of the file's state for the new backup
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, backup.ErrNoBackup), errors.Is(err, backup.ErrCutShort), errors.Is(err, backup.ErrDamaged):
		return nil
	case ctx.Err() != nil:
		return cli.Failf(unchangedFileHint, "interrupted.")
	case err != nil:
		return cli.Failf(keptFileHint, "%s may be a backup of another cluster, and cannot be checked: %s.", cli.Path(path), cli.Reason(err))
	}
	current, err := fetchClusterID(ctx, dir)
	if err != nil || current == earlier {
		return err
	}
	return cli.Failf(keptFileHint+"\nA restore or a recovery creates a new cluster, and so does a start without the data.\n"+
		"If this cluster has lost its data, you need that file: moniker restore --check "+cli.QuoteArg(path),
		"%s is a backup of another cluster: %s, as of %s UTC. This cluster is %s.", cli.Path(path), earlier, made.UTC().Format(time.DateTime), current)
}

// readOrigin returns the cluster and the time of the backup at path. It reads the entire file, because the cluster's id
// is in the last section.
func readOrigin(ctx context.Context, path string, progress io.Writer) (cluster string, made time.Time, err error) {
	file, err := os.Open(path)
	if err != nil {
		return "", made, err
	}
	defer file.Close()
	in := cmdio.NewContextReader(ctx, file)
	stop := cli.ProgressContext(ctx, progress, func() string { return archivetext.FormatSize(in.Count()) + " of the earlier file checked" })
	defer stop()
	header, state, err := backup.Read(in)
	if err != nil {
		return "", made, err
	}
	return state.Cluster(), header.Made, nil
}

// fetchClusterID asks the node in dir for the id of its cluster, which needs no majority.
func fetchClusterID(ctx context.Context, dir string) (string, error) {
	var out bytes.Buffer
	if _, err := callNode(ctx, dir, socket.Call{Args: []string{"status", "--json"}}, cmdio.Streams{Out: &out, Err: io.Discard}); err != nil {
		return "", err
	}
	var status struct {
		Cluster string `json:"cluster_id"`
	}
	if json.Unmarshal(out.Bytes(), &status) != nil || status.Cluster == "" {
		return "", &cli.Error{Exit: cli.NoLeader, What: "the node is not serving a cluster.", Do: unchangedFileHint + " To see why: moniker admin status"}
	}
	return status.Cluster, nil
}
