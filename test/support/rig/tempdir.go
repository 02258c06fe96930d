package rig

import (
	"os"
	"testing"
)

// maxSocketDir is the longest path that SocketDir returns. The path of a Unix socket has at most 103 bytes on macOS,
// which leaves 32 for a name below the directory.
const maxSocketDir = 70

// SocketDir returns a new directory whose path is short enough to hold Unix sockets. It is removed when the test ends.
// The path of t.TempDir can be too long, because it contains TMPDIR and the name of the test.
func SocketDir(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "s")
	if err == nil && len(dir) > maxSocketDir {
		os.Remove(dir)
		dir, err = os.MkdirTemp("/tmp", "s")
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}
