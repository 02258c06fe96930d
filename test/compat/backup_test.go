package compat

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"moniker/cmd/moniker/backup"
	"moniker/fsm"
	"moniker/test/support/ports"
)

func TestRecordedBackupGivesSameAdminOutput(t *testing.T) {
	t.Parallel()
	forEachRelease(t, releasesSince("0.2.0"), func(t *testing.T, r release) {
		checkRecordedOutputs(t, readBackup(t, r.dataPath("backup")), readRecordedOutputs(t, r.dataPath("backup.json")))
	})
}

// TestBackupFromEachReleaseCanBeRestored restores each release's recorded backup with the current binary. The
// restored cluster must have the original host key and user data. The previous release must in turn be able to restore
// a backup of that cluster.
func TestBackupFromEachReleaseCanBeRestored(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	forEachRelease(t, releasesSince("0.2.0"), func(t *testing.T, r release) {
		skipOlderReleaseUnlessLong(t, r)
		push := pushServerOfRecordedTopics(t, r)
		n := restoreClusterWithPush(t, program, r.dataPath("backup"), push)
		checkLevel(t, max(r.level, fsm.Oldest), n)
		old := t.TempDir()
		unpackDataDir(t, r.dataPath("n1.tar.gz"), old)
		if !bytes.Equal(readHostKey(t, n.Dir).Marshal(), readHostKey(t, old).Marshal()) {
			t.Error("the restored cluster has another host key")
		}
		newBackup := filepath.Join(t.TempDir(), "backup")
		clusterDriver{t, n}.writeBackup(newBackup)
		checkRecordedUserData(t, r, n, n, n)

		t.Run("by the previous release", func(t *testing.T) {
			requireReleaseBinaries(t)
			push.forget()
			n := restoreClusterWithPush(t, buildPreviousRelease(t), newBackup, push)
			checkRecordedUserData(t, r, n, n, n)
		})
	})
}

// pushServerOfRecordedTopics starts a push server at which the release's recorded topics work. From 0.8.0 on, a topic
// works only at the address for which it was made.
func pushServerOfRecordedTopics(t *testing.T, r release) *pushServer {
	t.Helper()
	if r.level >= 7 {
		return recordedNodes(t, r)[0].push
	}
	return startPushServer(t, ports.FreeAddr(t))
}

// restoreCluster creates a one-node cluster from a backup file with the given binary, and returns the running node. A
// backup has no options of serve, so the node gets a new push server. The node admits the users of the backup.
func restoreCluster(t *testing.T, program, file string) *node {
	t.Helper()
	return restoreClusterWithPush(t, program, file, startPushServer(t, ports.FreeAddr(t)))
}

// restoreClusterWithPush restores a backup to a running node that uses the given push server.
func restoreClusterWithPush(t *testing.T, program, file string, push *pushServer) *node {
	t.Helper()
	n := newRestoredNode(t, program, file)
	n.usePush(push)
	n.start(t, program)
	n.resumeLogins(t)
	return n
}

// resumeLogins lets a restored node admit the keys on its allowlist. It does nothing on an open server, which must
// admit users without a further step.
func (n *node) resumeLogins(t *testing.T) {
	t.Helper()
	if listSettings(t, n)["allowlist"].Value == "1" {
		n.RetryAdmin(t, "setting", "set", "allowlist", "1")
	}
}

// newRestoredNode restores a backup file with the given binary, and returns the node, which is not started yet.
func newRestoredNode(t *testing.T, program, file string) *node {
	t.Helper()
	n := newNode(t, t.TempDir(), "n1")
	run(t, program, "restore", "--from", file, "--dir", n.Dir, "--name", n.Name, "--ssh", n.SSH, "--peer", n.Peer).Want(t, 0)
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
