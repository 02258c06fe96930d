package compat

import (
	"slices"
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/test/support/long"
)

// TestNodesRunOnDataFromEarlierReleases starts the current binary on the data of each release. The nodes must come up
// without an admin command, and the users must still have their data and be able to post. If the data has a shared
// secret, a new node joins with it and receives the archive.
func TestNodesRunOnDataFromEarlierReleases(t *testing.T) {
	skipIfShort(t)
	if !long.Enabled() { // In a long run, this test must finish before TestRollingUpgrade, which needs the same addresses.
		t.Parallel()
	}
	forEachRelease(t, releases(), func(t *testing.T, r release) {
		skipOlderReleaseUnlessLong(t, r)
		nodes := startNodesFromRecordedData(t, r, program)
		checkLevel(t, max(r.level, fsm.Oldest), nodes...)
		checkRecordedUserData(t, r, nodes...)
		if r.level < 3 {
			return
		}
		t.Run("a new node gets the archive", func(t *testing.T) {
			long.Only(t, "it copies and indexes the archive")
			checkRecordedHistory(t, r, joinBySecret(t, program, nodes))
		})
		t.Run("erased text leaves the files", func(t *testing.T) {
			long.Only(t, "it waits for a round of scrubbing")
			clusterDriver{t, nodes[0]}.runSSHAdmin("setting set erase.within 5s")
			for _, n := range nodes {
				awaitScrubbed(t, n, erasedWord)
			}
		})
	})
}

// checkRecordedUserData logs the recorded users in to three nodes, and checks that their messages, preferences and
// restrictions are intact.
func checkRecordedUserData(t *testing.T, rel release, nodes ...*node) {
	t.Helper()
	for i, user := range []string{"alice", "bob", "erin"} {
		if r := runChatSession(t, nodes[i].SSH, user, "here again"); r.Exit != 0 {
			t.Errorf("%s cannot talk: %s", user, r)
		}
	}
	r := runChatSession(t, nodes[2].SSH, "alice", "/history 40", "/query bob", "/join #ops", "/key", "/set zone", "/whois alice")
	for _, want := range []string{
		"大家好，備份完成了", "all green 🎉", "edited: 日本語も", "after the snapshot, edited", "between us: 🤫", "the pager is mine",
		"the disks of n3 💽", "maintenance is over", "Europe/Berlin", "備份管理員", fingerprint("laptop")[:12],
	} {
		if !strings.Contains(r.Out, want) {
			t.Errorf("alice does not see %q: %s", want, r)
		}
	}
	if r := runChatSession(t, nodes[0].SSH, "mallory", "hello"); r.Exit == 0 {
		t.Errorf("mallory, who is banned, can talk: %s", r)
	}
	if r := runChatSession(t, nodes[1].SSH, "team", "hello"); r.Exit == 0 {
		t.Errorf("another key can have a name that is reserved: %s", r)
	}
	if rel.level < 2 {
		return
	}
	for i, phase := range []string{"early", "late"} {
		openTerminalSession(t, nodes[i], phase+"-user").awaitOutput("half a line of " + phase)
		if !strings.Contains(r.Out, phase+" from a script") || strings.Contains(r.Out, "spam in the lobby") {
			t.Errorf("alice must see what a script sent, and no deleted spam: %s", r)
		}
		if r := runChatSession(t, nodes[i].SSH, phase+"-refused", "hello"); r.Exit == 0 {
			t.Errorf("a name that is refused can be taken: %s", r)
		}
		if r := runChatSession(t, nodes[i].SSH, "erin", "/join #"+phase, "hello"); r.Exit == 0 {
			t.Errorf("erin, who is not registered, can talk in #%s: %s", phase, r)
		}
	}
	if rel.level < 3 {
		return
	}
	checkRecordedHistory(t, rel, nodes[1]) // the recorded n2 has a search index that is up to date
	for _, phase := range []string{"early", "late"} {
		if r := runChatSession(t, nodes[1].SSH, "erin", "/join #"+phase+"-news", "hello"); r.Exit == 0 {
			t.Errorf("erin can talk in a read-only room: %s", r)
		}
	}
	if rel.level >= 4 {
		checkRecordedTeam(t, nodes[2])
	}
	if rel.level >= 5 {
		checkRecordedCertificates(t, rel, nodes[0])
		checkRecordedDefaultRooms(t, nodes[1])
		checkRecordedPush(t, rel, nodes[2])
	}
	if rel.level >= 6 {
		checkRecordedKeyChanges(t, rel, nodes[0])
		checkRecordedCalls(t, rel, nodes[1])
		checkRecordedExposedTopics(t, rel, nodes[2])
		checkRecordedHeldDrafts(t, nodes[0])
	}
	if slices.Contains(releasesSince("0.7.0"), rel) {
		checkRecordedRollCalls(t, nodes[1])
	}
	if rel.level >= 7 {
		checkRecordedDirectCalls(t, rel, nodes[2])
	}
	if rel.level >= 8 {
		checkRecordedTaps(t, nodes[0])
	}
}

// startNodesFromRecordedData starts the given binary on copies of a release's data directories.
func startNodesFromRecordedData(t *testing.T, r release, program string) []*node {
	t.Helper()
	nodes := recordedNodes(t, r)
	for _, n := range nodes {
		unpackDataDir(t, r.dataPath(n.Name+".tar.gz"), n.Dir)
	}
	startAll(t, program, nodes)
	return nodes
}
