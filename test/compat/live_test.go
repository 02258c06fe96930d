package compat

import (
	"strings"
	"testing"

	"moniker/test/long"
)

// TestRecordedNodesStartAndTalk starts the program on the data of each release. Its users
// find what they left, and talk. From level 3 on, a new node joins by the secret and gets the archive.
func TestRecordedNodesStartAndTalk(t *testing.T) {
	skipIfShort(t)
	if !long.Enabled() { // otherwise it must end before TestRollingUpgrade begins, which needs the same addresses
		t.Parallel()
	}
	each(t, releases(), func(t *testing.T, r release) {
		nodes := startRecorded(t, r, program)
		findWhatWasLeft(t, r, nodes...)
		if r.level < 3 {
			return
		}
		findWhatWasArchived(t, r, joinBySecret(t, program, nodes))
		t.Run("erased text leaves the files", func(t *testing.T) {
			long.Only(t, "it waits for a round of scrubbing")
			recorder{t, nodes[0]}.admin("setting set erase.within 5s")
			for _, n := range nodes {
				awaitScrubbed(t, n, erasedWord)
			}
		})
	})
}

// findWhatWasLeft has the users of a release's data log in at three nodes.
func findWhatWasLeft(t *testing.T, of release, nodes ...*node) {
	t.Helper()
	for i, user := range []string{"alice", "bob", "erin"} {
		if r := chat(t, nodes[i].ssh, user, "here again"); r.Exit != 0 {
			t.Errorf("%s cannot talk: %s", user, r)
		}
	}
	r := chat(t, nodes[2].ssh, "alice", "/history 40", "/query bob", "/join #ops", "/key", "/set zone", "/whois alice")
	for _, said := range []string{
		"大家好，備份完成了", "all green 🎉", "edited: 日本語も", "after the snapshot, edited", "between us: 🤫", "the pager is mine",
		"the disks of n3 💽", "maintenance is over", "Europe/Berlin", "備份管理員", fingerprint("laptop")[:12],
	} {
		if !strings.Contains(r.Out, said) {
			t.Errorf("alice does not see %q: %s", said, r)
		}
	}
	if r := chat(t, nodes[0].ssh, "mallory", "hello"); r.Exit == 0 {
		t.Errorf("mallory, who is banned, can talk: %s", r)
	}
	if r := chat(t, nodes[1].ssh, "team", "hello"); r.Exit == 0 {
		t.Errorf("another key can have a name that is reserved: %s", r)
	}
	if of.level < 2 {
		return
	}
	for i, when := range []string{"early", "late"} {
		atTerminal(t, nodes[i], when+"-user").sees("half a line of " + when)
		if !strings.Contains(r.Out, when+" from a script") || strings.Contains(r.Out, "spam in the lobby") {
			t.Errorf("alice must see what a script sent, and no deleted spam: %s", r)
		}
		if r := chat(t, nodes[i].ssh, when+"-refused", "hello"); r.Exit == 0 {
			t.Errorf("a name that is refused can be taken: %s", r)
		}
		if r := chat(t, nodes[i].ssh, "erin", "/join #"+when, "hello"); r.Exit == 0 {
			t.Errorf("erin, who is not registered, can talk in #%s: %s", when, r)
		}
	}
	if of.level < 3 {
		return
	}
	findWhatWasArchived(t, of, nodes[1]) // the recorded n2 has a search index that is up to date
	for _, when := range []string{"early", "late"} {
		if r := chat(t, nodes[1].ssh, "erin", "/join #"+when+"-news", "hello"); r.Exit == 0 {
			t.Errorf("erin can talk in a read-only room: %s", r)
		}
	}
}

// startRecorded starts a program on copies of a release's data.
func startRecorded(t *testing.T, r release, program string) []*node {
	t.Helper()
	nodes := recordedNodes(t, r)
	for _, n := range nodes {
		unpack(t, r.data(n.name+".tar.gz"), n.dir)
	}
	for _, n := range nodes {
		n.launch(t, program)
	}
	for _, n := range nodes {
		n.ready(t)
	}
	return nodes
}
