package recovery

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"moniker/cluster"
	"moniker/cluster/store"
	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/node/datadir"
	"moniker/sshfront/text/fsmtime"
)

const noSnapshotAdvice = "There is no readable snapshot to start from. A new server usually takes its first within an hour.\n" +
	"Recover another node, or restore a backup: moniker restore\n" +
	"If there is neither, begin again with an empty data directory."

// storeDamage returns the description in an error that reports a damaged store, or "" for any other error.
func storeDamage(err error) string {
	var e *store.Error
	if errors.As(err, &e) && e.Do == store.JoinAnew {
		return e.What
	}
	return ""
}

// WithDamageHint adds the advice for a single server to an error that reports a damaged store in dir. It returns any
// other error unchanged. The advice for a cluster stays, because only the damaged store knows the members.
func WithDamageHint(err error, dir string) error {
	damage := storeDamage(err)
	if damage == "" {
		return err
	}
	single := "If this is a single server, stop its service, and see what can be saved:\n  moniker recover --dir " + cli.QuoteArg(dir) + "\n"
	return &store.Error{What: damage, Do: single + store.JoinAnew, Err: err}
}

// damageWarning says what a recovery from a damaged store gives up. It returns "" if there is no damage.
func damageWarning(damage string, stored cluster.Remains) string {
	if damage == "" {
		return ""
	}
	return fmt.Sprintf("%s.\nOnly what is still readable is used. The period after %s is given up.\n%s"+
		"If this node is one of several, and the others have a majority, answer no and replace it instead.\n\n",
		damage, formatTimestamp(fsmtime.ToTime(stored.State.Clock())), accessWarning)
}

// stageDamagedFiles returns a staging directory that holds the current raft.db and snapshots in a subdirectory, so
// that they outlive their replacement. kept is the path that the subdirectory has afterwards.
func stageDamagedFiles(f *datadir.Directory, r datadir.Record) (staging *datadir.Directory, kept string, err error) {
	if staging, err = f.Replacement(); err != nil {
		return nil, "", err
	}
	name := "damaged-" + r.Cluster
	snapshotFiles, _ := fs.Glob(os.DirFS(f.Dir()), "snapshots/*/*") // the pattern is valid
	for _, file := range append(snapshotFiles, "raft.db") {
		err := linkOrCopy(f.Path(file), filepath.Join(staging.Path(name), file))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, "", cli.Failf("Nothing was changed.", "cannot keep %s: %s.", cli.Path(f.Path(file)), cli.Reason(err))
		}
	}
	return staging, f.Path(name), nil
}

// linkOrCopy gives a file a second name, which needs neither free space nor readable sectors. It copies the file if
// the file system has no hard links.
func linkOrCopy(from, to string) error {
	if err := os.MkdirAll(filepath.Dir(to), 0o700); err != nil {
		return err
	}
	if os.Link(from, to) == nil {
		return nil
	}
	data, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	return os.WriteFile(to, data, 0o600)
}
