package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"moniker/test/support/rig"
)

// TestUserAddsAndRemovesSecondKey requests a pairing code on one device and enters it on a second device, through
// another node. Both keys then belong to the same user. Finally, the first device removes the second key.
func TestUserAddsAndRemovesSecondKey(t *testing.T) {
	d := startDemo(t)
	alice := d.logIn(t, "alice", "n1")
	phone := d.openTerminal(t, "mallory", "alice", "n2") // mallory's key stands for the new device
	phone.waitForPrompt("Another nickname [alice2]:")
	alice.sendLine("/key add")
	alice.waitFor("It works once.", waitTimeout)
	code := regexp.MustCompile(`(?m)^  (\w{4} \w{4} \w{4})$`).FindStringSubmatch(alice.screenText())
	if code == nil {
		t.Fatalf("there is no code on\n%s", alice.screenText())
	}
	phone.sendLine(code[1])
	phone.waitFor("This key now logs in as alice.", waitTimeout)
	phone.waitForPrompt("#lobby alice>")
	phone.postAfterLogin("it is me", alice.showsMessage("alice", "it is me"))
	owner := runAdminJSON[nickJSON](t, d, "nick", "show", "alice").Owner
	if want := fingerprint(t, d.path("keys", "alice.pub")); owner != want {
		t.Errorf("alice is %s's, want %s", owner, want)
	}
	key := fingerprint(t, d.path("keys", "mallory.pub"))
	alice.sendLine("/key remove " + key[:15])
	alice.waitFor("This key can no longer log in, and its sessions are closed:", waitTimeout)
	phone.waitFor("Your key was removed.", waitTimeout)
	d.awaitConvergence(t)
	phone = d.openTerminal(t, "mallory", "alice", "n3")
	phone.waitFor("This key was removed, and cannot log in any more.", waitTimeout)
	phone.waitForPrompt("Code:")
}

// TestServerSelectsTheAgentKeyThatOwnsTheNickname logs in with an SSH agent that offers unrelated keys before the key
// that owns the nickname. If none of the offered keys owns the nickname, a client without a terminal must be told why
// the login failed.
func TestServerSelectsTheAgentKeyThatOwnsTheNickname(t *testing.T) {
	d := sharedDemo(t)
	env := d.startAgent(t)
	zelda := d.openTerminal(t, "zelda-laptop", "zelda", "n1")
	zelda.waitForPrompt("#lobby zelda>")
	add := func(options ...string) { run(t, env, "", "ssh-add", append([]string{"-q"}, options...)...).Want(t, 0) }
	for _, who := range []string{"zelda-work", "zelda-home", "zelda-laptop"} {
		add(d.keyPath(t, who))
	}
	whois := func() rig.Result {
		return run(t, env, "/whois zelda\n", "ssh", "-F", d.path("ssh_config"), "-o", "BatchMode=yes", "-l", "zelda", "n2")
	}
	if r := whois().Want(t, 0); !strings.Contains(r.Out, fingerprint(t, d.keyPath(t, "zelda-laptop")+".pub")) {
		t.Errorf("whois gave %s, want the fingerprint of the laptop's key", r)
	}
	add("-d", d.keyPath(t, "zelda-laptop"))
	if r := whois().Want(t, 1); !strings.Contains(r.Err, "zelda belongs to another key") ||
		!strings.Contains(r.Err, fingerprint(t, d.keyPath(t, "zelda-work")+".pub")) {
		t.Errorf("whois gave %s, want a refusal that names the work key", r)
	}
	// The error message suggests -i, which must work even though the agent's keys are offered first.
	run(t, env, "/whois zelda\n", "ssh", "-F", d.path("ssh_config"), "-i", d.keyPath(t, "zelda-laptop"), "-l", "zelda", "n2").Want(t, 0)
}

// TestSessionsShareOpenSSHControlMaster opens two terminals over the connection of a ControlMaster that has no
// session of its own.
func TestSessionsShareOpenSSHControlMaster(t *testing.T) {
	d := sharedDemo(t)
	sock := filepath.Join(t.TempDir(), "master")
	args := d.sshArgs(t, "yan", "yan", "n1")
	master, err := spawn("ssh", d.env, append([]string{"-M", "-N", "-S", sock}, args...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(master.Kill)
	rig.Eventually(t, waitTimeout, "there is a master", func() bool { _, err := os.Stat(sock); return err == nil })
	onMaster := append([]string{"ssh", "-S", sock, "-o", "ProxyCommand=false"}, args...) // ProxyCommand=false prevents a direct connection.
	one, two := newTerminal(t, "yan", d.env, onMaster...), newTerminal(t, "yan", d.env, onMaster...)
	one.waitForPrompt("#lobby yan>")
	two.waitForPrompt("#lobby yan>")
	one.postAfterLogin("one of two", two.showsMessage("yan", "one of two"))
	one.typeKeys("\x04")
	one.waitFor("Bye.", waitTimeout)
	two.postAfterLogin("still here", two.showsMessage("yan", "still here"))
	if master.Ended() {
		t.Errorf("the master has ended: %s", master.Err.String())
	}
}

// TestOpenSSHCertificateHasSameIdentityAsItsKey logs in with two certificates for the same key, like those that a
// company CA issues daily, and then with the bare key.
func TestOpenSSHCertificateHasSameIdentityAsItsKey(t *testing.T) {
	d := sharedDemo(t)
	key, ca := d.keyPath(t, "xia"), filepath.Join(t.TempDir(), "ca")
	keygen(t, ca)
	whois := func(more ...string) string {
		t.Helper()
		args := append([]string{"-T"}, more...)
		return run(t, d.env, "/whois xia\n", "ssh", append(args, d.sshArgs(t, "xia", "xia", "n1")...)...).Want(t, 0).Out
	}
	print := fingerprint(t, key+".pub")
	for _, day := range []string{"1", "2"} {
		run(t, d.env, "", "ssh-keygen", "-q", "-s", ca, "-I", "xia", "-z", day, key+".pub").Want(t, 0)
		if got := whois("-o", "CertificateFile="+key+"-cert.pub"); !strings.Contains(got, "  key     "+print) {
			t.Errorf("day %s: %s", day, got)
		}
	}
	if err := os.Remove(key + "-cert.pub"); err != nil {
		t.Fatal(err)
	}
	if got := whois(); !strings.Contains(got, "  key     "+print) {
		t.Errorf("without a certificate: %s", got)
	}
}

// startAgent starts an SSH agent without keys, and returns the environment of its clients.
func (d *demoCluster) startAgent(t *testing.T) (env []string) {
	t.Helper()
	rig.RequireTools(t, "ssh-agent", "ssh-add")
	sock := filepath.Join(rig.SocketDir(t), "agent")
	agent, err := spawn("ssh-agent", d.env, "-D", "-a", sock)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(agent.Kill)
	rig.Eventually(t, waitTimeout, "there is an agent", func() bool { _, err := os.Stat(sock); return err == nil })
	return append(slices.Clone(d.env), "SSH_AUTH_SOCK="+sock)
}
