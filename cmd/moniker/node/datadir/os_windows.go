package datadir

import (
	"errors"
	"os"
	"path/filepath"

	"golang.org/x/sys/windows"
)

// tryLock locks f exclusively without blocking. The boolean result is true if another process holds the lock.
func tryLock(f *os.File) (taken bool, err error) {
	const how = windows.LOCKFILE_EXCLUSIVE_LOCK | windows.LOCKFILE_FAIL_IMMEDIATELY
	err = windows.LockFileEx(windows.Handle(f.Fd()), how, 0, 1, 0, new(windows.Overlapped))
	return errors.Is(err, windows.ERROR_LOCK_VIOLATION), err
}

// fileOwner always reports that the owner is unknown. Ownership does not matter on Windows, where new files inherit
// the permissions of their directory.
func fileOwner(string) (uid int, usable, ok bool) { return 0, false, false }

// linkOwner always reports that the owner is unknown.
func linkOwner(string) (uid int, ok bool) { return 0, false }

// IsMountPoint reports whether a directory is the root of a drive. The path must be absolute.
func IsMountPoint(dir string) bool { return dir == filepath.Dir(dir) }
