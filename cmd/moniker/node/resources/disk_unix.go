//go:build !windows

package resources

import "golang.org/x/sys/unix"

// diskBytes returns the total and available bytes of the disk that holds dir, or zeros if they are unknown.
func diskBytes(dir string) (size, free int64) {
	var s unix.Statfs_t
	if unix.Statfs(dir, &s) != nil {
		return 0, 0
	}
	return int64(s.Blocks) * blockBytes(s), int64(s.Bavail) * blockBytes(s)
}
