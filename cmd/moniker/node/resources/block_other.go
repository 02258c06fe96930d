//go:build !linux && !windows

package resources

import "golang.org/x/sys/unix"

// blockBytes returns the unit in which s counts blocks.
func blockBytes(s unix.Statfs_t) int64 { return int64(s.Bsize) }
