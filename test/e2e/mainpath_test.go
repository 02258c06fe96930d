package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// This smoke test covers the core scenario. It needs no program other than moniker, and also runs with -short.
func TestTwoUsersChatWhileTheLeaderIsKilled(t *testing.T) {
	acquireDemoSlot(t)
	d := newDemoWithCleanup(t)
	if err := d.start(); err != nil {
		t.Fatal(err)
	}
	leader := d.awaitLeaderStatus(t).Leader
	alice := d.logInWithoutOpenSSH(t, "alice", leader)
	bob := d.logInWithoutOpenSSH(t, "bob", otherNodes(leader)[0])
	alice.sendLine("are you there")
	bob.waitForMessage("alice", "are you there", waitTimeout)
	before := runAdminJSON[nickJSON](t, d, "nick", "show", "alice")

	alice.typeKeys("half a li")
	alice.waitForPrompt("#lobby alice> half a li")
	d.makeLeader(t, leader) // a busy machine may have had an election
	d.kill(t, leader, syscall.SIGKILL)
	bob.sendLine("the leader is gone")
	alice.waitForMessage("bob", "the leader is gone", waitTimeout)
	alice.sendLine("ne")

	for _, user := range []*terminal{alice, bob} {
		user.waitForMessage("alice", "half a line", waitTimeout)
		user.assertMessageOnce("alice", "are you there")
		user.assertMessageOnce("bob", "the leader is gone")
		user.assertMessageOnce("alice", "half a line")
	}
	if now := d.awaitLeaderStatus(t).Leader; now == leader {
		t.Errorf("%s is dead and still the leader", now)
	}
	after := runAdminJSON[nickJSON](t, d, "nick", "show", "alice")
	if after.State != "held" || after.Owner != before.Owner || after.Token != before.Token {
		t.Errorf("the name was %+v, and is %+v", before, after)
	}
}

// logInWithoutOpenSSH logs a demo user in with `moniker chat`, with no ssh in its PATH.
func (d *demoCluster) logInWithoutOpenSSH(t *testing.T, name, node string) *terminal {
	t.Helper()
	known, err := os.ReadFile(d.path("known_hosts"))
	if err != nil {
		t.Fatal(err)
	}
	_, hostKey, _ := strings.Cut(string(known), " ")
	port := d.port + slices.Index(nodeNames(), node)

	home := t.TempDir()
	if err := os.Mkdir(filepath.Join(home, ".ssh"), 0o700); err != nil {
		t.Fatal(err)
	}
	entry := fmt.Appendf(nil, "[127.0.0.1]:%d %s", port, hostKey)
	if err := os.WriteFile(filepath.Join(home, ".ssh", "known_hosts"), entry, 0o600); err != nil {
		t.Fatal(err)
	}

	env := append(slices.Clone(d.env), "HOME="+home, "PATH=")
	user := newTerminal(t, name, env, program, "chat", "-i", d.path("keys", name), fmt.Sprintf("%s@127.0.0.1:%d", name, port))
	user.waitForPrompt("#lobby " + name + ">")
	return user
}
