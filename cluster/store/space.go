package store

import (
	"os"
	"path/filepath"
)

const (
	maxMargin  = 256 << 20 // see Space.margin
	maxWarning = 2e9       // bytes between the warning and the reserve: about four million short messages
)

// Space is the disk of a node, in bytes. The zero value is a disk of which nothing is known, and is never low or full.
//
// Its methods are the rule for who may use the last of the space. As a disk fills, it becomes low, backups stop, it
// becomes full, and the archive stops. The rest is for purging and for raft, because a node stops if raft cannot write.
type Space struct {
	Size, Free int64
	Copies     int64 // see Copies
}

// margin returns the part of the reserve that does not depend on raft's files. A quarter of it is for new entries of
// the log and for purging. The rest is for the archive's queue of 32 MiB, which takes up to five times that on the disk.
func (s Space) margin() int64 { return min(s.Size/4, maxMargin) }

// Reserve returns the space that new messages leave free.
func (s Space) Reserve() int64 { return s.Copies + s.margin() }

// IsLow reports whether an operator should make room. A full disk is also low.
func (s Space) IsLow() bool { return s.Free < s.Reserve()+min(s.Size/5, maxWarning) }

// LeftByBackups returns the space that backups leave free. It exceeds the reserve, so that a backup stops no messages.
func (s Space) LeftByBackups() int64 { return s.Reserve() + s.margin()/4 }

// IsFull reports whether only the reserve is left.
func (s Space) IsFull() bool { return s.Free < s.Reserve() }

// ForArchive returns how much the archive may still grow, or -1 if that is not known.
func (s Space) ForArchive() int64 {
	if s.Size == 0 {
		return -1
	}
	return max(0, s.Free-s.Copies-s.margin()/4)
}

// Copies returns the bytes that the store in a data directory needs for Rewrite and for two more snapshots.
func Copies(dir string) int64 {
	var largest int64
	snapshots, _ := os.ReadDir(filepath.Join(dir, snapshotsDir))
	for _, s := range snapshots {
		largest = max(largest, sizeOrZero(filepath.Join(dir, snapshotsDir, s.Name(), "state.bin")))
	}
	return sizeOrZero(filepath.Join(dir, "raft.db")) + 2*largest
}

func sizeOrZero(path string) int64 {
	info, err := os.Stat(path)
	if err != nil {
		return 0
	}
	return info.Size()
}
