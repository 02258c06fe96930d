package diskspace

import (
	"path/filepath"

	"moniker/cluster/archive"
	"moniker/cluster/store"
)

// Free returns the bytes that can still be written to a folder, or -1 if that is not known.
func Free(dir string) int64 {
	size, free := diskBytes(dir)
	if size <= 0 {
		return -1
	}
	return free
}

// Measure measures the disk of a folder.
func Measure(dir string) store.Space {
	size, free := diskBytes(dir)
	if size <= 0 {
		return store.Space{}
	}
	return store.Space{Size: size, Free: free, Copies: store.Copies(dir)}
}

// OfNode measures the disk of a data directory. If the archive is a link to a fuller disk, it returns that disk.
func OfNode(dir string, measure func(dir string) store.Space) store.Space {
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
