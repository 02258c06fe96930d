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

// This is the main path. It needs no program but moniker, and runs with -short too.
func TestTwoUsersChatWhileTheLeaderIsKilled(t *testing.T) {
	inLane(t)
	d := demoOfTest(t)
	if err := d.start(); err != nil {
		t.Fatal(err)
	}
	leader := d.status(t).Leader
	alice := d.personWithoutOpenSSH(t, "alice", leader)
	bob := d.personWithoutOpenSSH(t, "bob", others(leader)[0])
	alice.say("are you there")
	bob.hears("alice", "are you there", waitMax)
	before := ask[nickAnswer](t, d, "nick", "show", "alice")

	alice.press("half a li")
	alice.waitForPrompt("#lobby alice> half a li")
	d.lead(t, leader) // a busy machine may have had an election
	d.kill(t, leader, syscall.SIGKILL)
	bob.say("the leader is gone")
	alice.hears("bob", "the leader is gone", waitMax)
	alice.say("ne")

	for _, user := range []*terminal{alice, bob} {
		user.hears("alice", "half a line", waitMax)
		user.heardOnce("alice", "are you there")
		user.heardOnce("bob", "the leader is gone")
		user.heardOnce("alice", "half a line")
	}
	if now := d.status(t).Leader; now == leader {
		t.Errorf("%s is dead and still the leader", now)
	}
	after := ask[nickAnswer](t, d, "nick", "show", "alice")
	if after.State != "held" || after.Owner != before.Owner || after.Token != before.Token {
		t.Errorf("the name was %+v, and is %+v", before, after)
	}
}

// personWithoutOpenSSH logs a user of the demo in with moniker chat, which finds no ssh in its PATH.
func (d *demo) personWithoutOpenSSH(t *testing.T, name, node string) *terminal {
	t.Helper()
	known, err := os.ReadFile(d.path("known_hosts"))
	if err != nil {
		t.Fatal(err)
	}
	_, hostKey, _ := strings.Cut(string(known), " ")
	port := d.port + slices.Index(nodes(), node)

	home := t.TempDir()
	if err := os.Mkdir(filepath.Join(home, ".ssh"), 0o700); err != nil {
		t.Fatal(err)
	}
	entry := fmt.Appendf(nil, "[127.0.0.1]:%d %s", port, hostKey)
	if err := os.WriteFile(filepath.Join(home, ".ssh", "known_hosts"), entry, 0o600); err != nil {
		t.Fatal(err)
	}

	env := append(slices.Clone(d.env), "HOME="+home, "PATH=")
	user := newPerson(t, name, env, program, "chat", "-i", d.path("keys", name), fmt.Sprintf("%s@127.0.0.1:%d", name, port))
	user.waitForPrompt("#lobby " + name + ">")
	return user
}
