package resources

import "golang.org/x/sys/unix"

// blockBytes returns the unit in which s counts blocks. On Linux, Bsize is only the preferred size of a transfer,
// which is far larger than a block on virtiofs.
func blockBytes(s unix.Statfs_t) int64 { return int64(s.Frsize) }
