package e2e

import (
	"slices"
	"strings"
	"syscall"
	"testing"

	"moniker/test/chaos/autopsy"
	"moniker/test/rig"
)

// wordsAt returns the files of a node that have each word.
func (d *demo) wordsAt(t *testing.T, node string, words ...string) (found map[string][]string) {
	t.Helper()
	rig.Eventually(t, waitMax, "all files of "+node+" are read", func() bool {
		var err error
		found, err = autopsy.FindWords(d.path(node), words...)
		return err == nil
	})
	return found
}

// awaitScrubbed waits until some nodes have applied all entries and report that they have no erased text.
func (d *demo) awaitScrubbed(t *testing.T, nodes ...string) {
	t.Helper()
	for _, node := range nodes {
		d.change(t, node, "room", "list") // a linearizable read
		rig.Eventually(t, 2*waitMax, node+" has scrubbed", func() bool {
			return slices.ContainsFunc(d.status(t, node).Nodes, func(n nodeAnswer) bool {
				return n.Name == node && n.Reachable && n.ErasedSince == nil
			})
		})
	}
}

func TestErasedWordsLeaveAllFolders(t *testing.T) {
	d := startDemo(t)
	const kept, edited, deleted, forgotten, closed, expired = "keptqzx", "editedqzx", "deletedqzx", "forgottenqzx", "closedqzx", "expiredqzx"
	gone := []string{edited, deleted, forgotten, closed, expired}
	send := func(who, room, word string) {
		d.pipe(t, who, who, "n1", "", "join", room).Want(t, exitDone)
		d.pipe(t, who, who, "n1", "", "send", room, word).Want(t, exitDone)
	}
	send("erwin", "lobby", forgotten)
	send("frida", "cellar", closed)
	send("frida", "attic", expired)
	gina, hugo := d.person(t, "gina", "n1"), d.person(t, "hugo", "n2")
	for p, words := range map[*terminal][]string{gina: {kept, edited}, hugo: {deleted}} {
		for _, word := range words {
			p.say(word)
			p.hears(p.name, word, waitMax)
		}
	}

	// A round for a first erasure puts the words into the snapshots too.
	d.change(t, "n1", "setting", "set", "erase.within", "5s")
	d.change(t, "n1", "motd", "set", "one")
	d.change(t, "n1", "motd", "set", "two")
	d.awaitScrubbed(t, nodes()...)
	for _, node := range nodes() {
		found := d.wordsAt(t, node, gone...)
		for _, word := range gone {
			if files := strings.Join(found[word], " "); !strings.Contains(files, "state.bin") || !strings.Contains(files, "archive") {
				t.Fatalf("before it is erased, %s has %s only in: %s", node, word, files)
			}
		}
	}

	const late = "lateqzx" // is in the log of n3
	hugo.say(late)
	hugo.hears("hugo", late, waitMax)
	d.change(t, "n3", "room", "list")
	d.kill(t, "n3", syscall.SIGKILL)
	if files := strings.Join(d.wordsAt(t, "n3", late)[late], " "); !strings.Contains(files, "raft.db") {
		t.Fatalf("n3 has %s only in: %s", late, files)
	}
	history := func(room string) string { return d.pipe(t, "frida", "frida", "n1", "", "history", room).Out }
	d.pipe(t, "frida", "frida", "n1", "", "join", "lobby").Want(t, exitDone)
	for _, step := range []struct {
		by         *terminal
		line, word string
	}{{gina, "/edit something else", edited}, {hugo, "/delete", late}, {hugo, "/delete", deleted}} {
		step.by.say(step.line)
		rig.Eventually(t, waitMax, step.word+" is hidden", func() bool {
			lobby := history("lobby")
			return strings.Contains(lobby, kept) && !strings.Contains(lobby, step.word)
		})
	}
	d.change(t, "n1", "person", "forget", "erwin", "--yes")
	d.change(t, "n1", "room", "delete", "cellar", "--yes")
	d.change(t, "n1", "room", "keep", "attic", "nothing", "--yes")
	rig.Eventually(t, waitMax, expired+" has expired", func() bool { return !strings.Contains(history("attic"), expired) })

	d.awaitScrubbed(t, "n1", "n2")
	d.serve(t, "n3")
	d.awaitScrubbed(t, "n3")
	for _, node := range nodes() {
		if found := d.wordsAt(t, node, append(gone, late, kept)...); len(found) != 1 || found[kept] == nil {
			t.Errorf("%s has %v, want only %s", node, found, kept)
		}
	}
}
