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

// TestSearchIndexOfOldReleaseIsRebuilt starts the current binary on a data directory of 0.3.0, whose search index folds
// text differently, and restores a backup of it. Search must find archived messages both before and after the rebuild.
func TestSearchIndexOfOldReleaseIsRebuilt(t *testing.T) {
	requireReleaseBinaries(t)
	t.Parallel()
	released, n := buildRelease(t, releaseNamed("0.3.0")), newNode(t, t.TempDir(), "n1")
	n.start(t, released, "--init")
	r := clusterDriver{t, n}
	for _, set := range []string{"rate.lines 600000", "rate.burst 1000", "limit.history.messages 20"} {
		n.RetryAdmin(t, strings.Fields("setting set "+set)...)
	}
	r.sendLines("olga", "/register", "明天的會議室", "un café", "don’t")
	r.sendLines("pete", "/register", "機密 "+erasedWord)
	r.postFillerMessages("lobby", 1100) // enough messages for the node to build an index
	parts := awaitIndexRebuild(t, n, 0)

	hits := map[string]int{"會議": 1, "會議室": 1, "café": 1, "機密": 1, "会议": 1, "会议室": 1, "cafe": 1, `"don't"`: 1}
	search := func(n *node) {
		t.Helper()
		for word, want := range hits {
			if got := (recordedQuery{User: "olga", Command: "search --json " + word}).run(t, n); len(got) != want {
				t.Errorf("the search for %s finds %v, want %d", word, got, want)
			}
		}
	}
	backup := n.takeBackup(t)
	n.Stop(t, syscall.SIGTERM)
	n.start(t, program)
	search(n)
	parts = awaitIndexRebuild(t, n, parts)
	search(n)
	restored := restoreCluster(t, program, backup)
	awaitIndexRebuild(t, restored, 0)
	search(restored)

	n.RetryAdmin(t, "setting", "set", "erase.within", "5s")
	n.RetryAdmin(t, "person", "forget", "pete", "--yes")
	awaitScrubbed(t, n, erasedWord)
	awaitIndexRebuild(t, n, parts)
	hits["機密"] = 0
	search(n)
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
