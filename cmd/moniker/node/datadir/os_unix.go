//go:build !windows

package datadir

import (
	"errors"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// tryLock locks f exclusively without blocking. alreadyLocked is true if another process holds the lock.
func tryLock(f *os.File) (alreadyLocked bool, err error) {
	err = unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB)
	return errors.Is(err, unix.EWOULDBLOCK), err
}

// fileOwner returns the owner of a file or directory, and whether this process may read and write it. ok is false if
// the owner cannot be determined.
func fileOwner(path string) (uid int, usable, ok bool) {
	var s unix.Stat_t
	if unix.Stat(path, &s) != nil {
		return 0, false, false
	}
	return int(s.Uid), !errors.Is(unix.Access(path, unix.R_OK|unix.W_OK), unix.EACCES), true
}

// linkOwner returns the owner of path itself, even if it is a symbolic link. ok is false if the owner cannot be
// determined.
func linkOwner(path string) (uid int, ok bool) {
	var s unix.Stat_t
	err := unix.Lstat(path, &s)
	return int(s.Uid), err == nil
}

// IsMountPoint reports whether a directory is on another file system than its parent. The path must be absolute, and
// free of symbolic links.
func IsMountPoint(dir string) bool {
	var own, parent unix.Stat_t
	return unix.Stat(dir, &own) == nil && unix.Stat(filepath.Dir(dir), &parent) == nil && own.Dev != parent.Dev
}
