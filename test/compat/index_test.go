package compat

import (
	"database/sql"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"moniker/cluster/archive"
	"moniker/test/support/rig"
)

// TestSearchIndexIsRebuiltAfterUpgradeAndRollback upgrades a node and rolls it back. Each change of version makes the
// node rebuild its search index. Search must find archived messages both before and after each rebuild.
func TestSearchIndexIsRebuiltAfterUpgradeAndRollback(t *testing.T) {
	requireReleaseBinaries(t)
	t.Parallel()
	released, n := buildRelease(t, releasesSince("0.3.0")[0]), newNode(t, t.TempDir(), "n1")
	n.start(t, released, "--init")
	r := clusterDriver{t, n}
	for _, set := range []string{"rate.lines 600000", "rate.burst 1000", "limit.history.messages 20"} {
		n.RetryAdmin(t, strings.Fields("setting set "+set)...)
	}
	r.sendLines("olga", "/register", "明天的會議室", "un café", "don’t")
	r.sendLines("pete", "/register", "機密 "+erasedWord)
	r.postFillerMessages("lobby", 1100) // enough messages for the node to build an index
	parts := awaitIndexRebuild(t, n, 0)

	hits := map[string]int{"會議": 1, "會議室": 1, "café": 1, "機密": 1}
	search := func(n *node, running string) {
		t.Helper()
		finds := func(word string, want int) {
			t.Helper()
			if got := (recordedQuery{User: "olga", Command: "search --json " + word}).run(t, n); len(got) != want {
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
		r.writeBackup(backups[len(backups)-1])
		n.Stop(t, syscall.SIGTERM)
		n.start(t, next)
		search(n, next)
		parts = awaitIndexRebuild(t, n, parts)
		search(n, next)
	}
	for i, other := range []string{program, released} {
		restored := restoreCluster(t, other, backups[i])
		awaitIndexRebuild(t, restored, 0)
		search(restored, other)
	}

	n.RetryAdmin(t, "setting", "set", "erase.within", "5s")
	n.RetryAdmin(t, "person", "forget", "pete", "--yes")
	awaitScrubbed(t, n, erasedWord)
	awaitIndexRebuild(t, n, parts)
	hits["機密"] = 0
	search(n, program)
}

// awaitIndexRebuild waits until node n has rebuilt its search index, and returns the new index's highest part number.
// The index counts as rebuilt when all its parts have numbers above oldLast.
func awaitIndexRebuild(t *testing.T, n *node, oldLast int64) (last int64) {
	t.Helper()
	db, err := sql.Open("sqlite", "file:"+filepath.Join(n.Dir, archive.File)+"?mode=ro")
	must(t, err)
	defer db.Close()
	rig.Eventually(t, waitTimeout, n.Name+" builds its search index", func() bool {
		var first int64
		err := db.QueryRow("SELECT min(n), max(n) FROM postings").Scan(&first, &last)
		return err == nil && first > oldLast
	})
	return last
}
