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
