package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"moniker/test/rig"
)

// TestTwoKeysOfOneUser adds a second key to a user: one device requests a code, and the other one
// enters it through another node. Then both keys are the same user, and the first device removes
// the second key.
func TestTwoKeysOfOneUser(t *testing.T) {
	d := startDemo(t)
	alice := d.person(t, "alice", "n1")
	phone := d.terminal(t, "mallory", "alice", "n2") // mallory's key stands for the new device
	phone.waitForPrompt("Another name [alice2]:")
	alice.say("/key add")
	alice.waitFor("It works once.", waitMax)
	code := regexp.MustCompile(`(?m)^  (\w{4} \w{4} \w{4})$`).FindStringSubmatch(alice.text())
	if code == nil {
		t.Fatalf("there is no code on\n%s", alice.text())
	}
	phone.say(code[1])
	phone.waitFor("This key is one of alice's now, so you are alice.", waitMax)
	phone.waitForPrompt("#lobby alice>")
	phone.say("it is me")
	alice.hears("alice", "it is me", waitMax)
	owner := ask[nickAnswer](t, d, "nick", "show", "alice").Owner
	if want := fingerprint(t, d.path("keys", "alice.pub")); owner != want {
		t.Errorf("alice is %s's, want %s", owner, want)
	}
	key := fingerprint(t, d.path("keys", "mallory.pub"))
	alice.say("/key remove " + key[:15])
	alice.waitFor("This key can no longer log in, and its sessions are closed:", waitMax)
	phone.waitFor("Your key was removed.", waitMax)
	d.settled(t)
	phone = d.terminal(t, "mallory", "alice", "n3")
	phone.waitFor("This key was removed, and cannot log in any more.", waitMax)
	phone.waitForPrompt("Code:")
}

// TestOwnerIsFoundInAnAgent logs in with an agent whose first keys are not the owner's. A script
// with none of the owner's keys still gets an answer.
func TestOwnerIsFoundInAnAgent(t *testing.T) {
	d := sharedDemo(t)
	rig.RequireTools(t, "ssh-agent", "ssh-add")
	zelda := d.terminal(t, "zelda-laptop", "zelda", "n1")
	zelda.waitForPrompt("#lobby zelda>")
	sock := filepath.Join(t.TempDir(), "agent")
	agent, err := spawn("ssh-agent", d.env, "-D", "-a", sock)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(agent.Kill)
	rig.Eventually(t, waitMax, "there is an agent", func() bool { _, err := os.Stat(sock); return err == nil })
	env := append(slices.Clone(d.env), "SSH_AUTH_SOCK="+sock)
	add := func(options ...string) { run(t, env, "", "ssh-add", append([]string{"-q"}, options...)...).Want(t, 0) }
	for _, who := range []string{"zelda-work", "zelda-home", "zelda-laptop"} {
		add(d.key(t, who))
	}
	whois := func() rig.Result {
		return run(t, env, "/whois zelda\n", "ssh", "-F", d.path("ssh_config"), "-o", "BatchMode=yes", "-l", "zelda", "n2")
	}
	if r := whois().Want(t, 0); !strings.Contains(r.Out, fingerprint(t, d.key(t, "zelda-laptop")+".pub")) {
		t.Errorf("%s", r)
	}
	add("-d", d.key(t, "zelda-laptop"))
	if r := whois().Want(t, 1); !strings.Contains(r.Err, "zelda belongs to another key") || !strings.Contains(r.Err, fingerprint(t, d.key(t, "zelda-work")+".pub")) {
		t.Errorf("%s", r)
	}
	// The refusal advises -i, which has to work although the agent's keys are offered first.
	run(t, env, "/whois zelda\n", "ssh", "-F", d.path("ssh_config"), "-i", d.key(t, "zelda-laptop"), "-l", "zelda", "n2").Want(t, 0)
}

// TestSessionsShareAConnectionOfOpenSSH uses ControlMaster: a master without a session, and two
// terminals on its connection.
func TestSessionsShareAConnectionOfOpenSSH(t *testing.T) {
	d := sharedDemo(t)
	sock := filepath.Join(t.TempDir(), "master")
	args := d.sshArgs(t, "yan", "yan", "n1")
	master, err := spawn("ssh", d.env, append([]string{"-M", "-N", "-S", sock}, args...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(master.Kill)
	rig.Eventually(t, waitMax, "there is a master", func() bool { _, err := os.Stat(sock); return err == nil })
	onMaster := append([]string{"ssh", "-S", sock, "-o", "ProxyCommand=false"}, args...) // it cannot connect by itself
	one, two := newPerson(t, "yan", d.env, onMaster...), newPerson(t, "yan", d.env, onMaster...)
	one.waitForPrompt("#lobby yan>")
	two.waitForPrompt("#lobby yan>")
	one.say("one of two")
	two.hears("yan", "one of two", waitMax)
	one.press("\x04")
	one.waitFor("Bye.", waitMax)
	two.say("still here")
	two.hears("yan", "still here", waitMax)
	if master.Ended() {
		t.Errorf("the master has ended: %s", master.Err.String())
	}
}

// TestCertificateOfOpenSSHCountsAsItsKey logs in with two certificates of one key, as a company's CA
// gives one out each day, and with the key alone.
func TestCertificateOfOpenSSHCountsAsItsKey(t *testing.T) {
	d := sharedDemo(t)
	key, ca := d.key(t, "xia"), filepath.Join(t.TempDir(), "ca")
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
