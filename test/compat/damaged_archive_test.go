package compat

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"moniker/cluster/archive"
	"moniker/test/support/rig"
)

const (
	archivedLines = 60
	damagedLine   = "line 07."
)

// newNodeWithDamagedArchive returns a stopped node whose archive has one damaged message. The node has no other copy
// of that message in its log or in memory. Both returned backups predate the damage. ancestorBackup is the backup
// that the node was restored from, and ownBackup was taken on the node itself. The node runs the binary named by
// program, in a cluster that bootstrapProgram has created.
func newNodeWithDamagedArchive(t *testing.T, bootstrapProgram, program string) (n *node, ancestorBackup, ownBackup string) {
	t.Helper()
	first := newNode(t, t.TempDir(), "n1")
	first.startOpen(t, bootstrapProgram)
	first.RetryAdmin(t, "setting", "set", "limit.history.messages", "20")
	first.Stop(t, syscall.SIGTERM)
	first.start(t, program)
	first.RetryAdmin(t, "setting", "set", "rate.burst", "100")
	var lines []string
	for i := range archivedLines {
		lines = append(lines, fmt.Sprintf("line %02d.", i))
	}
	runChatSession(t, first.SSH, "alice", lines...).Want(t, 0)
	ancestorBackup = first.takeBackup(t)
	first.Stop(t, syscall.SIGTERM)
	n = restoreCluster(t, program, ancestorBackup)
	ownBackup = n.takeBackup(t)
	n.Stop(t, syscall.SIGTERM)
	file := filepath.Join(n.Dir, archive.File)
	data, err := os.ReadFile(file)
	must(t, err)
	must(t, os.WriteFile(file, bytes.ReplaceAll(data, []byte(damagedLine), []byte("lane 07.")), 0o600))
	return n, ancestorBackup, ownBackup
}

func (n *node) takeBackup(t *testing.T) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "backup")
	n.RetryAdmin(t, "backup", "--to", file)
	return file
}

// awaitExportedLines waits until the node's export of the lobby has the given number of test messages.
func (n *node) awaitExportedLines(t *testing.T, lines int) {
	t.Helper()
	var r rig.Result
	if !rig.WaitUntil(waitTimeout, func() bool {
		r = n.Admin(t, "room", "export", "lobby")
		return r.Exit == 0 && strings.Count(r.Out, `"text":"line `) == lines
	}) {
		t.Fatalf("want %d lines of %s: %s", lines, n.Name, r)
	}
}

// assertAdminOutput retries an admin command until it succeeds, and checks that its output contains text.
func (n *node) assertAdminOutput(t *testing.T, text string, args ...string) {
	t.Helper()
	if out := n.RetryAdmin(t, args...); !strings.Contains(out, text) {
		t.Errorf("%s of %s has no %q:\n%s", args, n.Name, text, out)
	}
}

// Release 0.3.0 marks all history as lost when one message is damaged. After an upgrade, the intact messages must
// survive and a backup must restore the damaged one.
func TestUpgradeRecoversHistoryThatOldReleaseMarkedLost(t *testing.T) {
	requireReleaseBinaries(t)
	t.Parallel()
	old := buildRelease(t, releaseNamed("0.3.0"))
	n1, ancestorBackup, ownBackup := newNodeWithDamagedArchive(t, old, old)
	n1.start(t, old)
	n1.awaitExportedLines(t, archivedLines-1)
	n1.assertAdminOutput(t, "may be missing", "status")
	marked := n1.takeBackup(t)
	n1.Stop(t, syscall.SIGTERM)
	n1.start(t, program)

	for from, n := range map[string]*node{ownBackup: n1, ancestorBackup: restoreCluster(t, program, marked)} {
		n.awaitExportedLines(t, archivedLines-1)
		n.assertAdminOutput(t, "no new damage", "archive", "check")
		n.assertAdminOutput(t, "may be missing", "status", "--strict")
		n2 := newNode(t, t.TempDir(), "n2")
		n2.join(t, program, n)
		n.RetryAdmin(t, "node", "lead", "n2")
		n2.RetryAdmin(t, "node", "remove", "n1")
		n.Kill()
		n2.awaitExportedLines(t, archivedLines-1)
		n2.assertAdminOutput(t, "Filled", "archive", "fill", "--from", from, "--yes")
		n2.awaitExportedLines(t, archivedLines)
	}
}

func TestPreviousReleaseOpensArchiveAndBackupDespiteMissingMessage(t *testing.T) {
	requireReleaseBinaries(t)
	t.Parallel()
	old := buildPreviousRelease(t)
	n, _, intactBackup := newNodeWithDamagedArchive(t, old, program)
	n.start(t, program)
	n.Admin(t, "archive", "check").Want(t, 6)
	restoreCluster(t, old, n.takeBackup(t)).awaitExportedLines(t, archivedLines-1)
	n.Stop(t, syscall.SIGTERM)

	n.start(t, old)
	n.awaitExportedLines(t, archivedLines-1)
	runChatSession(t, n.SSH, "alice", "/edit line of the release", "line 60.", "line 61.", "/delete").Want(t, 0)
	n.awaitExportedLines(t, archivedLines)
	n.Stop(t, syscall.SIGTERM)

	n.start(t, program)
	n.assertAdminOutput(t, "is complete", "archive", "fill", "--from", intactBackup, "--yes")
	n.assertAdminOutput(t, "no new damage", "archive", "check")
	n.awaitExportedLines(t, archivedLines+1)
	if log := n.Out.String() + n.Err.String(); strings.Contains(log, "is damaged") {
		t.Errorf("the check after the start takes the release's writes for damage:\n%s", log)
	}
}
