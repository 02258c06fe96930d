//go:build !windows

package app

import (
	"os"

	"golang.org/x/sys/unix"
)

// openInheritedPipe returns the pipe that the parent process passed on as a file descriptor.
func openInheritedPipe(fd int, name string) *os.File {
	unix.CloseOnExec(fd)
	unix.SetNonblock(fd, true) // non-blocking mode lets Close interrupt a pending Read
	return os.NewFile(uintptr(fd), name)
}
