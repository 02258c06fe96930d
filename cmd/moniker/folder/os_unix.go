//go:build !windows

package folder

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// lockNow locks a file for this process. taken means that another process has locked it.
func lockNow(f *os.File) (taken bool, err error) {
	err = unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB)
	return errors.Is(err, unix.EWOULDBLOCK), err
}

// ownerOf returns the owner of a file or a folder, and whether this process may read and write it. ok is
// false if that is not known.
func ownerOf(path string) (uid int, usable, ok bool) {
	var s unix.Stat_t
	if unix.Stat(path, &s) != nil {
		return 0, false, false
	}
	return int(s.Uid), !errors.Is(unix.Access(path, unix.R_OK|unix.W_OK), unix.EACCES), true
}
