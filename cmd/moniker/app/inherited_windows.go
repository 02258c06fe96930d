package app

import "os"

// openInheritedPipe returns the pipe that the parent process passed on as a file descriptor.
func openInheritedPipe(fd int, name string) *os.File { return os.NewFile(uintptr(fd), name) }
