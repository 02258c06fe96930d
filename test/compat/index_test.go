package compat

import (
	"database/sql"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"moniker/cluster/archive"
	"moniker/test/rig"
)

// TestSearchIndexFollowsUpgradeAndRollback searches messages that only the archive has, before and after
// each program has replaced the index of the other.
func TestSearchIndexFollowsUpgradeAndRollback(t *testing.T) {
	needsReleases(t)
	t.Parallel()
	released, n := build(t, since("0.3.0")[0]), newNode(t, t.TempDir(), "n1")
	n.start(t, released, "--init")
	r := recorder{t, n}
	for _, set := range []string{"rate.lines 600000", "rate.burst 1000", "limit.history.messages 20"} {
		n.insist(t, strings.Fields("setting set "+set)...)
	}
	r.says("olga", "/register", "明天的會議室", "un café", "don’t")
	r.says("pete", "/register", "機密 "+erasedWord)
	r.fill("lobby", 1100) // enough for an index
	parts := awaitIndexAfter(t, n, 0)

	hits := map[string]int{"會議": 1, "會議室": 1, "café": 1, "機密": 1}
	search := func(n *node, running string) {
		t.Helper()
		finds := func(word string, want int) {
			t.Helper()
			if got := (read{User: "olga", Command: "search --json " + word}).ask(t, n); len(got) != want {
				t.Errorf("%s finds for %s: %v, want %d", running, word, got, want)
			}
		}
		for word, want := range hits {
			finds(word, want)
		}
		if running == program {
			for _, word := range []string{"会议", "会议室", "cafe", `"don't"`} {
				finds(word, 1)
			}
		}
	}
	var backups []string
	for _, next := range []string{program, released, program} {
		backups = append(backups, filepath.Join(t.TempDir(), "backup"))
		r.backup(backups[len(backups)-1])
		n.stop(t, syscall.SIGTERM)
		n.start(t, next)
		search(n, next)
		parts = awaitIndexAfter(t, n, parts)
		search(n, next)
	}
	for i, other := range []string{program, released} {
		restored := restore(t, other, backups[i])
		awaitIndexAfter(t, restored, 0)
		search(restored, other)
	}

	n.insist(t, "setting", "set", "erase.within", "5s")
	n.insist(t, "person", "forget", "pete", "--yes")
	awaitScrubbed(t, n, erasedWord)
	awaitIndexAfter(t, n, parts)
	hits["機密"] = 0
	search(n, program)
}

// awaitIndexAfter waits until a node has a search index, and none of the parts up to a number. It returns the
// number of the last part.
func awaitIndexAfter(t *testing.T, n *node, old int64) (last int64) {
	t.Helper()
	db, err := sql.Open("sqlite", "file:"+filepath.Join(n.dir, archive.File)+"?mode=ro")
	must(t, err)
	defer db.Close()
	rig.Eventually(t, deadline, n.name+" builds its search index", func() bool {
		var first int64
		err := db.QueryRow("SELECT min(n), max(n) FROM postings").Scan(&first, &last)
		return err == nil && first > old
	})
	return last
}
