package folder

import (
	"errors"
	"os"

	"golang.org/x/sys/windows"
)

// lockNow locks a file for this process. taken means that another process has locked it.
func lockNow(f *os.File) (taken bool, err error) {
	const how = windows.LOCKFILE_EXCLUSIVE_LOCK | windows.LOCKFILE_FAIL_IMMEDIATELY
	err = windows.LockFileEx(windows.Handle(f.Fd()), how, 0, 1, 0, new(windows.Overlapped))
	return errors.Is(err, windows.ERROR_LOCK_VIOLATION), err
}

// ownerOf knows no owners, because new files inherit the rights of their folder on Windows.
func ownerOf(string) (uid int, usable, ok bool) { return 0, false, false }
