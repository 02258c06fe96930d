package store

import (
	"os"
	"path/filepath"
)

const (
	maxMargin         = 256 << 20 // see Space.margin
	maxLowSpaceMargin = 2e9       // the low-space warning starts at most this many bytes before the disk counts as full; about four million short messages
)

// Space describes a node's disk, in bytes. The zero value represents an unknown disk, which is never low or full.
//
// The methods of Space define the free-space thresholds. As a disk fills, it is first reported as low, and scheduled
// backups stop. Next, uploads stop. Then the disk counts as full, and finally the archive stops growing. The remaining
// space is for purging and for raft, because a node halts if raft cannot write.
type Space struct {
	Size, Free int64
	Copies     int64 // space needed to rewrite raft.db and take snapshots; see the function Copies
}

// margin returns the part of the reserve that does not depend on the size of raft's files. A quarter of it is for new
// log entries and for purging. The rest is for flushing the archive's 32 MiB queue, which takes up to five times as
// much on disk.
func (s Space) margin() int64 { return min(s.Size/4, maxMargin) }

// Reserve returns the number of bytes that new messages must leave free.
func (s Space) Reserve() int64 { return s.Copies + s.margin() }

// IsLow reports whether an operator should free some disk space. A full disk is also low.
func (s Space) IsLow() bool { return s.Free < s.LeftByBackups() }

// LeftByBackups returns the number of bytes that scheduled backups must leave free. Backups stay on the disk, so they
// must not use the space that gives an operator time to react before messages are rejected.
func (s Space) LeftByBackups() int64 { return s.Reserve() + min(s.Size/5, maxLowSpaceMargin) }

// LeftByUploads returns the number of bytes that the temporary file of an upload must leave free. It exceeds the
// reserve, so that an upload never causes messages to be rejected.
func (s Space) LeftByUploads() int64 { return s.Reserve() + s.margin()/4 }

// IsFull reports whether only the reserve is left.
func (s Space) IsFull() bool { return s.Free < s.Reserve() }

// ForArchive returns how much the archive may still grow, or -1 if that is not known.
func (s Space) ForArchive() int64 {
	if s.Size == 0 {
		return -1
	}
	return max(0, s.Free-s.Copies-s.margin()/4)
}

// Copies returns the free space, in bytes, that the store in dir needs for Rewrite and for two more snapshots.
func Copies(dir string) int64 {
	var largest int64
	snapshots, _ := os.ReadDir(filepath.Join(dir, snapshotsDir))
	for _, s := range snapshots {
		largest = max(largest, sizeOrZero(filepath.Join(dir, snapshotsDir, s.Name(), stateFile)))
	}
	return sizeOrZero(filepath.Join(dir, fileName)) + 2*largest
}

func sizeOrZero(path string) int64 {
	info, err := os.Stat(path)
	if err != nil {
		return 0
	}
	return info.Size()
}
