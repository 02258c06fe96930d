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
	"moniker/test/rig"
)

const (
	archivedLines = 60
	damagedLine   = "line 07."
)

// damagedNode returns a stopped node of a program whose archive has one damaged message, which is neither in its log
// nor in its state. It also returns a backup of its ancestor and one of itself, both from before the damage. The cluster
// has the feature level of founder.
func damagedNode(t *testing.T, founder, program string) (n *node, ofAncestor, own string) {
	t.Helper()
	first := newNode(t, t.TempDir(), "n1")
	first.start(t, founder, "--init")
	first.insist(t, "setting", "set", "limit.history.messages", "20")
	first.stop(t, syscall.SIGTERM)
	first.start(t, program)
	first.insist(t, "setting", "set", "rate.burst", "100")
	var lines []string
	for i := range archivedLines {
		lines = append(lines, fmt.Sprintf("line %02d.", i))
	}
	chat(t, first.ssh, "alice", lines...).Want(t, 0)
	ofAncestor = first.backup(t)
	first.stop(t, syscall.SIGTERM)
	n = restore(t, program, ofAncestor)
	own = n.backup(t)
	n.stop(t, syscall.SIGTERM)
	file := filepath.Join(n.dir, archive.File)
	data, err := os.ReadFile(file)
	must(t, err)
	must(t, os.WriteFile(file, bytes.ReplaceAll(data, []byte(damagedLine), []byte("lane 07.")), 0o600))
	return n, ofAncestor, own
}

func (n *node) backup(t *testing.T) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "backup")
	n.insist(t, "backup", "--to", file)
	return file
}

// exports waits until the node exports so many lines of the lobby.
func (n *node) exports(t *testing.T, lines int) {
	t.Helper()
	var r rig.Result
	if !rig.Holds(deadline, func() bool {
		r = n.admin(t, "room", "export", "lobby")
		return r.Exit == 0 && strings.Count(r.Out, `"text":"line `) == lines
	}) {
		t.Fatalf("want %d lines of %s: %s", lines, n.name, r)
	}
}

// reports checks that an admin command succeeds, and prints a text.
func (n *node) reports(t *testing.T, text string, args ...string) {
	t.Helper()
	if out := n.insist(t, args...); !strings.Contains(out, text) {
		t.Errorf("%s of %s has no %q:\n%s", args, n.name, text, out)
	}
}

// Release 0.3.0 marks all history as lost after one damaged message.
func TestHistoryThatTheReleaseCallsLostStaysAndIsFilled(t *testing.T) {
	skipIfShort(t)
	needsReleases(t)
	t.Parallel()
	old := build(t, since("0.3.0")[0])
	n1, ofAncestor, own := damagedNode(t, old, old)
	n1.start(t, old)
	n1.exports(t, archivedLines-1)
	n1.reports(t, "may be missing", "status")
	marked := n1.backup(t)
	n1.stop(t, syscall.SIGTERM)
	n1.start(t, program)

	for from, n := range map[string]*node{own: n1, ofAncestor: restore(t, program, marked)} {
		n.exports(t, archivedLines-1)
		n.reports(t, "no new damage", "archive", "check")
		n.reports(t, "may be missing", "status", "--strict")
		n2 := newNode(t, t.TempDir(), "n2")
		n2.join(t, program, n)
		n.insist(t, "node", "lead", "n2")
		n2.insist(t, "node", "remove", "n1")
		n.Kill()
		n2.exports(t, archivedLines-1)
		n2.reports(t, "Filled", "archive", "fill", "--from", from, "--yes")
		n2.exports(t, archivedLines)
	}
}

func TestReleaseOpensAnArchiveAndABackupWithAHole(t *testing.T) {
	skipIfShort(t)
	needsReleases(t)
	t.Parallel()
	old := build(t, since("0.3.0")[0])
	n, _, whole := damagedNode(t, old, program)
	n.start(t, program)
	n.admin(t, "archive", "check").Want(t, 6)
	restore(t, old, n.backup(t)).exports(t, archivedLines-1)
	n.stop(t, syscall.SIGTERM)

	n.start(t, old)
	n.exports(t, archivedLines-1)
	chat(t, n.ssh, "alice", "/edit line of the release", "line 60.", "line 61.", "/delete").Want(t, 0)
	n.exports(t, archivedLines)
	n.stop(t, syscall.SIGTERM)

	n.start(t, program)
	n.reports(t, "is complete", "archive", "fill", "--from", whole, "--yes")
	n.reports(t, "no new damage", "archive", "check")
	n.exports(t, archivedLines+1)
	if log := n.Out.String() + n.Err.String(); strings.Contains(log, "is damaged") {
		t.Errorf("the check after the start takes the release's writes for damage:\n%s", log)
	}
}
