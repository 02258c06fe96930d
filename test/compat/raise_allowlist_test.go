package compat

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
)

// TestRaisePreservesAllowlistedKeys takes over a cluster of 0.3.0, whose allowlist contains users instead of keys. Each
// node must admit the same keys before and after the raise, after a restart, and after restoring a backup. The keys
// that the raise has listed are like any other, so `allow sync` then locks out those that its file lacks.
func TestRaisePreservesAllowlistedKeys(t *testing.T) {
	requireReleaseBinaries(t)
	t.Parallel()
	released, base := buildRelease(t, releaseNamed("0.3.0")), t.TempDir()
	n1, n2, n3 := newNode(t, base, "n1"), newNode(t, base, "n2"), newNode(t, base, "n3")
	nodes := []*node{n1, n2, n3}
	n1.start(t, released, "--init")
	n2.join(t, released, n1)
	n3.join(t, released, n1)
	r := clusterDriver{t, n1}
	do := func(commands ...string) {
		t.Helper()
		for _, command := range commands {
			r.runLocalAdmin(os.Expand(command, fingerprint))
		}
	}
	do("setting set rate.burst 10000")
	for _, user := range []string{"alice", "bob", "carol", "dave", "erin", "frank"} {
		r.sendLines(user, "/register")
	}
	do("operator add $alice", "key add alice $alice2",
		"allow add $bob $carol $erin $frank $newcomer", "key add bob $bob2",
		"key add carol $carol2", "key remove carol $carol", // Carol's allowlist entry refers to a removed key.
		"allow add $dave2", "key add dave $dave2", // Dave is not on the allowlist, so this entry admits no key.
		"setting set allowlist 1")
	r.forceSnapshots(nodes)
	do("allow add $erin2", "key add erin $erin2", "key remove erin $erin2", "key add frank $frank2", "allow remove $frank2",
		"key add bob $bob3", "allow add $late")
	want := expectedAccess{
		operators: []string{"alice", "alice2"},
		listed:    []string{"bob", "bob2", "bob3", "carol2", "erin", "late", "newcomer"},
		refused:   []string{"carol", "dave", "dave2", "erin2", "frank", "frank2", "stranger"},
	}
	want.check(t, nodes...)
	oldBackup := n1.takeBackup(t)
	restart := func() {
		t.Helper()
		stopAll(t, nodes)
		startAll(t, program, nodes)
		want.check(t, nodes...)
	}
	restart()

	open := openTerminalSession(t, n2, "bob2")
	jobFile := filepath.Join(base, "authorized_keys")
	must(t, os.WriteFile(jobFile, []byte(os.Expand("$bob2\n$carol\n$erin\n$newcomer\n$late\n", fingerprint)), 0o600))
	const staysOut = "lists a removed key, which stays out: carol2"
	n1.Admin(t, "allow", "sync", jobFile).Want(t, 1, staysOut)
	beforeSync := want
	want.listed = []string{"bob2", "erin", "late", "newcomer"}
	want.refused = append([]string{"bob", "bob3", "carol2"}, want.refused...)
	want.check(t, nodes...)
	r.sendLines("erin", "after the upgrade")
	open.awaitOutput("after the upgrade")
	restart()
	for file, inBackup := range map[string]expectedAccess{oldBackup: beforeSync, n1.takeBackup(t): want} {
		restored := restoreCluster(t, program, file)
		inBackup.check(t, restored)
		restored.Admin(t, "allow", "sync", jobFile).Want(t, 1, staysOut)
		want.check(t, restored)
	}
}

// expectedAccess groups the keys of the test users by whether they should be able to log in.
type expectedAccess struct{ operators, listed, refused []string }

// check tries to log in with every key on each node. A node that runs the current binary must also report exactly
// a.listed as its allowlist.
func (a expectedAccess) check(t *testing.T, nodes ...*node) {
	t.Helper()
	var want []string
	for _, key := range a.listed {
		want = append(want, fingerprint(key))
	}
	slices.Sort(want)
	reason := regexp.MustCompile(`list|removed`)
	for _, n := range nodes {
		n.AwaitReady(t)
		if got := allowlistedKeys(t, n); n.Program == program && !slices.Equal(got, want) {
			t.Errorf("%s lists %v, want %v", n.Name, got, want)
		}
		for _, key := range slices.Concat(a.operators, a.listed) {
			runChatSession(t, n.SSH, key, "/who").Want(t, 0)
		}
		for _, key := range a.refused {
			if r := runChatSession(t, n.SSH, key, "/who"); r.Exit == 0 || !reason.MatchString(r.Out+r.Err) {
				t.Errorf("%s answers the key %s with %s", n.Name, key, r)
			}
		}
	}
}

func allowlistedKeys(t *testing.T, n *node) (keys []string) {
	t.Helper()
	var rows []struct{ Key string }
	must(t, json.Unmarshal([]byte(n.RetryAdmin(t, "allow", "list", "-o", "json")), &rows))
	for _, row := range rows {
		keys = append(keys, row.Key)
	}
	slices.Sort(keys)
	return keys
}
