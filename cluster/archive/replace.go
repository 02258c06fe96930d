package archive

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"moniker/fsm/archival"
)

// A replacement file has unfinishedSuffix while it is being written, and finishedSuffix once it is complete.
const (
	unfinishedSuffix = "-new"
	finishedSuffix   = "-ready"
)

// A damaged file that has been replaced is renamed with one of these infixes and a timestamp. The damage may be
// transient, so the file is kept while its replacement has gaps or holes. A file set aside by release 0.3.0 is kept
// as long as any entries are marked as lost, because that release recovered fewer records and marked the rest as lost
// automatically.
const (
	damagedInfix  = "-damaged-"
	salvagedInfix = damagedInfix + "salvaged-"
)

// listSetAsideFiles returns the paths of the damaged files that were set aside next to the archive at path.
func listSetAsideFiles(path string) (all []string) {
	entries, _ := os.ReadDir(filepath.Dir(path))
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), filepath.Base(path)+damagedInfix) {
			all = append(all, filepath.Join(filepath.Dir(path), e.Name()))
		}
	}
	return all
}

// removeObsoleteSetAsideFiles deletes the set-aside damaged files that cannot contain anything the current file is
// still missing.
func (f *file) removeObsoleteSetAsideFiles() {
	c := f.manifest.coverage
	if c.Through == 0 || len(c.Lacks()) > 0 {
		return
	}
	f.setAsideFiles = slices.DeleteFunc(f.setAsideFiles, func(path string) bool {
		obsolete := len(c.Lost) == 0 || strings.HasPrefix(path, f.path+salvagedInfix)
		return obsolete && removeFiles(path) == nil
	})
}

// replaceFile creates a new archive file, calls fill to populate it, and swaps it in for the current file.
func (d *DB) replaceFile(fill func(*file) error) error {
	path := d.path + unfinishedSuffix
	f, err := createFile(path, d.seed, d.indexer, nextGeneration(d.generation))
	if err == nil {
		if err = fill(f); err == nil {
			err = f.checkpoint(true)
		}
		err = errors.Join(classifyError(err), f.close())
	}
	if err == nil {
		err = renameAndSync(path, d.path+finishedSuffix)
	}
	if err != nil {
		_ = removeFiles(path, path+"-wal", path+"-shm", path+"-journal") // if this fails, the next Open removes the files
		return err
	}
	return d.reopenFile()
}

// reopenFile closes the current file and opens its replacement.
func (d *DB) reopenFile() error {
	_ = d.closeFile() // a damaged file may fail to close
	d.setFault(archival.ErrDamaged)
	if err := d.openFile(); err != nil {
		return err
	}
	d.setFault(nil)
	return nil
}

// installReplacement moves a finished replacement file to path, and sets the old file aside. It deletes an unfinished
// replacement. It is safe to repeat after a crash.
func installReplacement(path string) error {
	if err := removeFiles(path+unfinishedSuffix, path+unfinishedSuffix+"-wal", path+unfinishedSuffix+"-shm", path+unfinishedSuffix+"-journal"); err != nil {
		return err
	}
	if isMissing(path + finishedSuffix) {
		return nil
	}
	if old, err := os.Stat(path); err == nil && old.Size() > 0 {
		aside := path + salvagedInfix + old.ModTime().UTC().Format("20060102-150405.000")
		_ = os.Rename(path+"-wal", aside+"-wal") // the WAL may not exist
		if err := os.Rename(path, aside); err != nil {
			return err
		}
	}
	if err := errors.Join(removeFiles(path+"-wal", path+"-shm"), syncParentDir(path)); err != nil {
		return err
	}
	return renameAndSync(path+finishedSuffix, path)
}

func renameAndSync(from, to string) error {
	if err := os.Rename(from, to); err != nil {
		return err
	}
	return syncParentDir(to)
}

// syncParentDir fsyncs the directory that contains path.
func syncParentDir(path string) error {
	if runtime.GOOS == "windows" {
		return nil
	}
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
