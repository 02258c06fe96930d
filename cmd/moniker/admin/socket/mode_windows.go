package socket

import "os"

// isReadable reports whether this process may list dir.
func isReadable(dir string) bool {
	_, err := os.ReadDir(dir)
	return err == nil
}

// setPrivate does nothing, because on Windows a socket is protected by the permissions of its directory.
func setPrivate(uintptr) {}
