package folder

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"moniker/cmd/moniker/cli"
)

// A restored backup replaces the keys, the record, the log and the snapshots of a folder, all
// of them or none. The new files are written into a subfolder. Renaming that subfolder is the
// moment at which they count. They are then moved to their places, and if that is interrupted,
// the next process that opens the folder continues. A new CA replaces the certificates in the same way.
const (
	preparedDir = unfinished + "cluster" // does not count yet
	completeDir = "new-cluster"          // counts
)

// Replacement returns an empty subfolder for new files. It is not locked and must not be
// closed.
func (f *Folder) Replacement() (*Folder, error) {
	r := &Folder{dir: f.Path(preparedDir)}
	if err := errors.Join(os.RemoveAll(r.dir), os.Mkdir(r.dir, 0o700)); err != nil {
		return nil, f.unusable(err)
	}
	return r, nil
}

// Replace replaces the files of f by those of r, which Replacement returned. If it fails or is
// interrupted, the folder has all of the old files, or FinishReplacing gives it all of the new
// ones.
func (f *Folder) Replace(r *Folder) error { return f.replace(r, syncDir) }

// replace takes syncDir as an argument, because a test cannot see a sync otherwise.
func (f *Folder) replace(r *Folder, syncDir func(string) error) error {
	err := filepath.WalkDir(r.dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() {
			err = syncDir(path)
		}
		return err
	})
	if err == nil {
		err = os.Rename(r.dir, f.Path(completeDir))
	}
	if err == nil {
		err = syncDir(f.dir)
	}
	if err == nil {
		err = f.moveNewFiles()
	}
	if err != nil {
		return f.unusable(err)
	}
	return nil
}

// moveNewFiles renames the committed files into place. It does nothing if there are none.
func (f *Folder) moveNewFiles() error {
	from := f.Path(completeDir)
	entries, err := os.ReadDir(from)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, e := range entries {
		if e.IsDir() && err == nil { // a folder that is not empty cannot be replaced by a rename
			err = os.RemoveAll(f.Path(e.Name()))
		}
		if err == nil {
			err = os.Rename(filepath.Join(from, e.Name()), f.Path(e.Name()))
		}
	}
	if err != nil {
		return err
	}
	f.Remove(RemovedFile) // the node is a member of the new cluster
	return errors.Join(syncDir(f.dir), os.Remove(from), syncDir(f.dir))
}

// FinishReplacing finishes a replacement that was interrupted. Call it before reading the
// record of a folder whose node shall start.
func FinishReplacing(dir string) error {
	if _, err := os.Lstat(filepath.Join(dir, completeDir)); err != nil {
		return nil
	}
	f, err := Open(dir, Node)
	if err != nil {
		return err
	}
	return f.Close()
}

// CheckEmpty returns an error if dir has files, so that no data is replaced by mistake.
// What an interrupted restore leaves does not count, nor what a node leaves that has never been in a cluster.
func CheckEmpty(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return cli.Failf(advice(dir, err), "%s cannot be used: %s.", cli.Path(dir), reason(err))
	}
	leftovers := []string{lockFile, pidFile, LogFile, LogFile + ".old", SocketFile, SocketName, nodeKeyFile, InitRefusedFile, "lost+found"}
	for _, e := range entries {
		if !slices.Contains(leftovers, e.Name()) && !strings.HasPrefix(e.Name(), unfinished) {
			return cli.Failf("Use an empty folder or a new one: --dir OTHER", "%s is not empty.", cli.Path(dir))
		}
	}
	return nil
}

func (f *Folder) unusable(err error) error {
	return cli.Failf(advice(f.dir, err), "%s cannot be used: %s.", cli.Path(f.dir), reason(err))
}

func syncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer d.Close()
	return d.Sync()
}
