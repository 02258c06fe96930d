package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"moniker/cmd/moniker/cli"
	"moniker/cmd/moniker/node/atomicfile"
)

// Restoring a backup atomically replaces the keys, the record, the Raft log and the snapshots in a data directory.
// The new files are written to a staging subdirectory, and renaming that subdirectory is the commit point. The files
// are then moved into place. If the move is interrupted, the next process that opens the data directory finishes it.
// A CA rotation replaces the certificates in the same way.
const (
	stagingDir   = tempPrefix + "cluster" // holds the new files before the commit
	committedDir = "new-cluster"          // holds the new files after the commit
)

// Replacement returns an empty staging subdirectory. The caller writes the new files to it and then passes it to
// Replace. The returned Directory holds no lock and must not be closed.
func (f *Directory) Replacement() (*Directory, error) {
	r := &Directory{dir: f.Path(stagingDir)}
	if err := errors.Join(os.RemoveAll(r.dir), os.Mkdir(r.dir, 0o700)); err != nil {
		return nil, f.unusableError(err)
	}
	return r, nil
}

// Replace atomically replaces the files of f with the files of r, which must come from Replacement. After a failure
// or a crash, either f still has all the old files, or FinishReplacing installs all the new files.
func (f *Directory) Replace(r *Directory) error { return f.replace(r, atomicfile.SyncDir) }

// replace implements Replace. It takes syncDir as an argument so that tests can observe the syncs.
func (f *Directory) replace(r *Directory, syncDir func(string) error) error {
	err := filepath.WalkDir(r.dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() {
			err = syncDir(path)
		}
		return err
	})
	if err == nil {
		err = os.Rename(r.dir, f.Path(committedDir))
	}
	if err == nil {
		err = syncDir(f.dir)
	}
	if err == nil {
		err = f.installCommittedFiles()
	}
	if err != nil {
		return f.unusableError(err)
	}
	return nil
}

// installCommittedFiles renames the committed files into place. It does nothing if there are none.
func (f *Directory) installCommittedFiles() error {
	from := f.Path(committedDir)
	entries, err := os.ReadDir(from)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, e := range entries {
		if e.IsDir() && err == nil { // rename cannot replace a non-empty directory
			err = os.RemoveAll(f.Path(e.Name()))
		}
		if err == nil {
			err = os.Rename(filepath.Join(from, e.Name()), f.Path(e.Name()))
		}
	}
	if err != nil {
		return err
	}
	f.Remove(RemovedFile) // a removal from the old cluster does not apply to the new cluster
	return errors.Join(atomicfile.SyncDir(f.dir), os.Remove(from), atomicfile.SyncDir(f.dir))
}

// FinishReplacing completes an interrupted Replace. Call it at node startup, before reading the record.
func FinishReplacing(dir string) error {
	if _, err := os.Lstat(filepath.Join(dir, committedDir)); err != nil {
		return nil
	}
	f, err := Open(dir, Node)
	if err != nil {
		return err
	}
	return f.Close()
}

// CheckEmpty returns an error if dir contains files, so that no data is replaced by mistake. It ignores files left by
// an interrupted restore or by a node that never joined a cluster.
func CheckEmpty(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return cli.Failf(fsErrorHint(dir, err), "%s cannot be used: %s.", cli.Path(dir), fsErrorText(err))
	}
	leftovers := []string{lockFile, pidFile, LogFile, LogFile + ".old", SocketFile, SocketName, nodeKeyFile, InitRefusedFile, "lost+found"}
	for _, e := range entries {
		if !slices.Contains(leftovers, e.Name()) && !strings.HasPrefix(e.Name(), tempPrefix) {
			return cli.Failf("Use an empty directory or a new one: --dir OTHER", "%s is not empty.", cli.Path(dir))
		}
	}
	return nil
}

func (f *Directory) unusableError(err error) error {
	return cli.Failf(fsErrorHint(f.dir, err), "%s cannot be used: %s.", cli.Path(f.dir), fsErrorText(err))
}
