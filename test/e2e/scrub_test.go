package e2e

import (
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"moniker/test/chaos/autopsy"
	"moniker/test/support/rig"
)

// findWordsOnDisk returns, for each word, the files in a node's data directory that contain it.
func (d *demoCluster) findWordsOnDisk(t *testing.T, node string, words ...string) (found map[string][]string) {
	t.Helper()
	rig.Eventually(t, waitTimeout, "all files of "+node+" are read", func() bool {
		var err error
		found, err = autopsy.FindWords(d.path(node), words...)
		return err == nil
	})
	return found
}

// scrubLimit is the time in which a node must scrub its files when erase.within is a few seconds.
const scrubLimit = 40 * time.Second * slower

// awaitScrubbed waits until the given nodes have applied all log entries and report that no erased text remains on
// disk.
func (d *demoCluster) awaitScrubbed(t *testing.T, nodes ...string) {
	t.Helper()
	for _, node := range nodes {
		d.mustAdmin(t, node, "room", "list") // This linearizable read makes the node catch up with the log.
		rig.Eventually(t, scrubLimit, node+" has scrubbed", func() bool {
			return slices.ContainsFunc(d.awaitLeaderStatus(t, node).Nodes, func(n nodeJSON) bool {
				return n.Name == node && n.Reachable && n.ErasedSince == nil
			})
		})
	}
}

func TestErasedTextIsScrubbedFromAllDataDirs(t *testing.T) {
	d := startDemo(t)
	const kept, edited, deleted, forgotten, closed, expired = "keptqzx", "editedqzx", "deletedqzx", "forgottenqzx", "closedqzx", "expiredqzx"
	gone := []string{edited, deleted, forgotten, closed, expired}
	send := func(who, room, word string) {
		d.runSSH(t, who, who, "n1", "", "join", room).Want(t, exitOK)
		d.runSSH(t, who, who, "n1", "", "send", room, word).Want(t, exitOK)
	}
	send("erwin", "lobby", forgotten)
	send("frida", "cellar", closed)
	send("frida", "attic", expired)
	gina, hugo := d.logIn(t, "gina", "n1"), d.logIn(t, "hugo", "n2")
	for p, words := range map[*terminal][]string{gina: {kept, edited}, hugo: {deleted}} {
		for _, word := range words {
			p.sendLine(word)
			p.waitForMessage(p.name, word, waitTimeout)
		}
	}

	// Erase an unrelated message. The erasure makes the nodes take snapshots, so the test's words end up in snapshot
	// files too.
	d.mustAdmin(t, "n1", "setting", "set", "erase.within", "5s")
	d.mustAdmin(t, "n1", "motd", "set", "one")
	d.mustAdmin(t, "n1", "motd", "set", "two")
	d.awaitScrubbed(t, nodeNames()...)
	for _, node := range nodeNames() {
		found := d.findWordsOnDisk(t, node, gone...)
		for _, word := range gone {
			if files := strings.Join(found[word], " "); !strings.Contains(files, "state.bin") || !strings.Contains(files, "archive") {
				t.Fatalf("before it is erased, %s has %s only in: %s", node, word, files)
			}
		}
	}

	const late = "lateqzx" // This word will be in n3's Raft log.
	hugo.sendLine(late)
	hugo.waitForMessage("hugo", late, waitTimeout)
	d.mustAdmin(t, "n3", "room", "list")
	d.kill(t, "n3", syscall.SIGKILL)
	if files := strings.Join(d.findWordsOnDisk(t, "n3", late)[late], " "); !strings.Contains(files, "raft.db") {
		t.Fatalf("n3 has %s only in: %s", late, files)
	}
	history := func(room string) string { return d.runSSH(t, "frida", "frida", "n1", "", "history", room).Out }
	d.runSSH(t, "frida", "frida", "n1", "", "join", "lobby").Want(t, exitOK)
	for _, step := range []struct {
		by         *terminal
		line, word string
	}{{gina, "/edit something else", edited}, {hugo, "/delete", late}, {hugo, "/delete", deleted}} {
		step.by.sendLine(step.line)
		rig.Eventually(t, waitTimeout, step.word+" is hidden", func() bool {
			lobby := history("lobby")
			return strings.Contains(lobby, kept) && !strings.Contains(lobby, step.word)
		})
	}
	d.mustAdmin(t, "n1", "person", "forget", "erwin", "--yes")
	d.mustAdmin(t, "n1", "room", "delete", "cellar", "--yes")
	d.mustAdmin(t, "n1", "room", "keep", "attic", "nothing", "--yes")
	rig.Eventually(t, waitTimeout, expired+" has expired", func() bool { return !strings.Contains(history("attic"), expired) })

	d.awaitScrubbed(t, "n1", "n2")
	d.restartNode(t, "n3")
	d.awaitScrubbed(t, "n3")
	for _, node := range nodeNames() {
		if found := d.findWordsOnDisk(t, node, append(gone, late, kept)...); len(found) != 1 || found[kept] == nil {
			t.Errorf("%s has %v, want only %s", node, found, kept)
		}
	}
}
