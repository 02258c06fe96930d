package compat

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
)

// TestPreviousReleaseOpensDataOfCurrentNodes lets the current binary write configuration entries, terms and witnessed
// indexes. All nodes then run the previous release, which writes its own votes and indexes, and then the current binary
// again. No message may be lost, and all nicknames must keep their owners.
func TestPreviousReleaseOpensDataOfCurrentNodes(t *testing.T) {
	requireReleaseBinaries(t)
	t.Parallel()
	r := previousRelease()
	released, base := buildRelease(t, r), t.TempDir()
	nodes := []*node{newNode(t, base, "n1"), newNode(t, base, "n2"), newNode(t, base, "n3")}
	n1 := nodes[0]
	n1.startOpen(t, released) // The cluster gets the release's feature level.
	n1.shutDown(t)
	n1.env = []string{"MONIKER_PUSH=off", "MONIKER_PUSH_TEXT=true"} // The release reads the saved options.
	n1.start(t, program)
	for _, n := range nodes[1:] {
		n.join(t, program, n1)
	}
	users := startChatWorkload(t, nodes, "alice", "bob")
	users.awaitProgress(t)
	before := nickOwnersAndTokens(t, n1)
	for i, next := range []string{released, program} {
		awaitAllVotersUp(t, n1)
		makeLeader(t, nodes[i+1])
		users.awaitProgress(t)
		stopAll(t, nodes)
		file, err := os.ReadFile(filepath.Join(n1.Dir, "raft.db"))
		must(t, err)
		if !bytes.Contains(file, []byte("moniker.witness")) {
			t.Error("the run is inconclusive: n1 has stored no witnessed indexes")
		}
		startAll(t, next, nodes)
	}
	users.awaitProgress(t)
	users.stop()
	if after := nickOwnersAndTokens(t, n1); !isJSONSuperset("", before, after) {
		t.Errorf("names and tokens were\n%v\nand are\n%v", before, after)
	}
	index := awaitAllApplied(t, n1)
	stopAll(t, nodes)
	for _, n := range nodes {
		users.checkStoredHistory(t, n, index)
	}
}
