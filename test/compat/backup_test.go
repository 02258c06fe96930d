package compat

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"moniker/cmd/moniker/backup"
	"moniker/fsm"
)

// TestRecordedBackupIsRestored makes a new cluster from the backup of each release. Its users find
// the same server and what they left. The release can restore a backup of that cluster in turn.
func TestRecordedBackupIsRestored(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	each(t, since("0.2.0"), func(t *testing.T, r release) {
		checkAnswers(t, readBackup(t, r.data("backup")), readAnswers(t, r.data("backup.json")))

		n := restore(t, program, r.data("backup"))
		old := t.TempDir()
		unpack(t, r.data("n1.tar.gz"), old)
		if !bytes.Equal(hostKey(t, n.dir).Marshal(), hostKey(t, old).Marshal()) {
			t.Error("the restored cluster has another host key")
		}
		again := filepath.Join(t.TempDir(), "backup")
		recorder{t, n}.backup(again)
		findWhatWasLeft(t, r, n, n, n)

		t.Run("by the release", func(t *testing.T) {
			needsReleases(t)
			n := restore(t, build(t, r), again)
			findWhatWasLeft(t, r, n, n, n)
		})
	})
}

// restore has a program make a cluster from a backup, and returns its running node.
func restore(t *testing.T, program, file string) *node {
	t.Helper()
	n := newNode(t, t.TempDir(), "n1")
	if r := run(t, program, "restore", "--from", file, "--dir", n.dir, "--name", n.name, "--ssh", n.ssh, "--peer", n.peer); r.Exit != 0 {
		t.Fatalf("restore: %s", r)
	}
	n.start(t, program)
	return n
}

func readBackup(t *testing.T, path string) *fsm.State {
	t.Helper()
	file, err := os.Open(path)
	must(t, err)
	defer file.Close()
	_, state, err := backup.Read(file)
	must(t, err)
	return state
}
