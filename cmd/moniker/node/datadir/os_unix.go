//go:build !windows

package datadir

import (
	"errors"
	"os"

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
