package resources

import (
	"path/filepath"

	"moniker/cluster/archive"
	"moniker/cluster/store"
)

// FreeDiskBytes returns the space available on the disk that holds dir, or -1 if it is unknown.
func FreeDiskBytes(dir string) int64 {
	size, free := diskBytes(dir)
	if size <= 0 {
		return -1
	}
	return free
}

// MeasureDisk returns the size and free space of the disk that holds dir, or the zero value if they are unknown.
func MeasureDisk(dir string) store.Space {
	size, free := diskBytes(dir)
	if size <= 0 {
		return store.Space{}
	}
	return store.Space{Size: size, Free: free, Copies: store.Copies(dir)}
}

// MeasureDataDirDisk returns the size and free space of the disk that holds a data directory. The archive may be a
// symlink to another disk. MeasureDataDirDisk reports the archive's disk instead if that disk is full, or if it is
// low on space while the data directory's disk is not.
func MeasureDataDirDisk(dir string, measure func(dir string) store.Space) store.Space {
	own := measure(dir)
	target, err := filepath.EvalSymlinks(filepath.Join(dir, archive.File))
	if err != nil || filepath.Dir(target) == dir {
		return own
	}
	other := measure(filepath.Dir(target))
	if other.IsFull() || (other.IsLow() && !own.IsLow()) {
		return other
	}
	return own
}
