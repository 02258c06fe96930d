package compat

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"syscall"
	"testing"

	"moniker/fsm"
)

// TestUpgradeAdmitsTheSameKeys upgrades a cluster of 0.3.0, whose allowlist holds users, to the level at which
// it holds keys. Each node admits the same keys at every step, also after a rollback, and so does a restored backup.
func TestUpgradeAdmitsTheSameKeys(t *testing.T) {
	needsReleases(t)
	t.Parallel()
	released, base := build(t, since("0.3.0")[0]), t.TempDir()
	n1, n2, n3 := newNode(t, base, "n1"), newNode(t, base, "n2"), newNode(t, base, "n3")
	nodes := []*node{n1, n2, n3}
	n1.start(t, released, "--init")
	n2.join(t, released, n1)
	n3.join(t, released, n1)
	r := recorder{t, n1}
	do := func(commands ...string) {
		t.Helper()
		for _, command := range commands {
			r.local(os.Expand(command, fingerprint))
		}
	}
	do("setting set rate.burst 10000")
	for _, user := range []string{"alice", "bob", "carol", "dave", "erin", "frank"} {
		r.says(user, "/register")
	}
	do("operator add $alice", "key add alice $alice2",
		"allow add $bob $carol $erin $frank $newcomer", "key add bob $bob2",
		"key add carol $carol2", "key remove carol $carol", // her entry names a removed key
		"allow add $dave2", "key add dave $dave2", // dave is not listed, so this entry admits no key
		"setting set allowlist 1")
	r.snapshots(nodes)
	do("allow add $erin2", "key add erin $erin2", "key remove erin $erin2", "key add frank $frank2", "allow remove $frank2")
	want := access{
		operators: []string{"alice", "alice2"},
		listed:    []string{"bob", "bob2", "carol2", "erin", "newcomer"},
		refused:   []string{"carol", "dave", "dave2", "erin2", "frank", "frank2", "stranger"},
	}
	want.check(t, nodes...)
	restart := func(program string) {
		t.Helper()
		for _, n := range nodes {
			n.stop(t, syscall.SIGTERM)
			n.start(t, program)
			want.check(t, n)
		}
	}
	restart(program)
	do("key add bob $bob3", "allow add $late") // the release applies these entries after the rollback
	want.listed = append(want.listed, "bob3", "late")
	restart(released)
	restart(program)

	open := atTerminal(t, n2, "bob2")
	n1.insist(t, "upgrade")
	if level := featureLevel(t, n1); level < fsm.KeyListLevel {
		t.Fatalf("the level is %d", level)
	}
	want.check(t, nodes...)
	r.says("erin", "after the upgrade")
	open.sees("after the upgrade")
	restart(program)
	file := filepath.Join(base, "backup")
	r.backup(file)
	want.check(t, restore(t, program, file))
}

// access sorts the keys of test users by whether they can log in.
type access struct{ operators, listed, refused []string }

// check tries all keys at each node. A node of today must also show exactly the listed keys.
func (a access) check(t *testing.T, nodes ...*node) {
	t.Helper()
	var want []string
	for _, key := range a.listed {
		want = append(want, fingerprint(key))
	}
	slices.Sort(want)
	reason := regexp.MustCompile(`list|removed`)
	for _, n := range nodes {
		n.admits(t)
		if got := listedKeys(t, n); n.program == program && !slices.Equal(got, want) {
			t.Errorf("%s lists %v, want %v", n.name, got, want)
		}
		for _, key := range slices.Concat(a.operators, a.listed) {
			chat(t, n.ssh, key, "/who").Want(t, 0)
		}
		for _, key := range a.refused {
			if r := chat(t, n.ssh, key, "/who"); r.Exit == 0 || !reason.MatchString(r.Out+r.Err) {
				t.Errorf("%s answers the key %s with %s", n.name, key, r)
			}
		}
	}
}

func listedKeys(t *testing.T, n *node) (keys []string) {
	t.Helper()
	var rows []struct{ Key string }
	must(t, json.Unmarshal([]byte(n.insist(t, "allow", "list", "-o", "json")), &rows))
	for _, row := range rows {
		keys = append(keys, row.Key)
	}
	slices.Sort(keys)
	return keys
}
