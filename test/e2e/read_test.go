package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"moniker/test/rig"
)

// The rules are tested in sshfront. This is the program with OpenSSH, and the script of the users' page.
func TestReadIsReadAndMentionsReachAPhone(t *testing.T) {
	d := startDemo(t)
	d.pipe(t, "bob", "bob", "n3", "", "join", "ops").Want(t, exitDone)
	d.pipe(t, "bob", "bob", "n3", "", "join", "desk").Want(t, exitDone) // where his terminals begin
	says := func(text string) { d.pipe(t, "alice", "alice", "n3", "", "send", "ops", text).Want(t, exitDone) }
	says("an unread line, which keeps the mention unread at a login")
	says("bob: one")
	phone, _ := startPiped(t, command(d.env, "sh", "-c", phoneScript(t, d)))
	reaches := func(text string) {
		t.Helper()
		rig.Eventually(t, waitMax, text+" reaches the phone", func() bool { return strings.Contains(phone.Out.String(), text) })
	}
	reaches("bob: one")
	if who := d.pipe(t, "alice", "alice", "n3", "", "who").Want(t, exitDone).Out; strings.Contains(who, "bob") {
		t.Errorf("bob looks present:\n%s", who)
	}

	other := d.terminal(t, "bob", "bob", "n3")
	other.waitFor("#ops 2>", waitMax)
	bob := newPerson(t, "bob", d.env, program, "chat", "-F", d.path("ssh_config"), "bob@n2")
	bob.waitFor("#desk bob>", waitMax)
	bob.say("/join #ops")
	rig.Eventually(t, waitMax, "the other terminal follows", func() bool { return !other.sees("#ops 2>") })
	if unread := d.pipe(t, "bob", "bob", "n3", "", "mentions").Want(t, exitDone).Out; unread != "" {
		t.Errorf("this is still unread:\n%s", unread)
	}

	d.kill(t, "n1", syscall.SIGKILL)
	says("bob: two")
	reaches("bob: two")
	if got, want := phone.Out.String(), "#ops alice: bob: one\n#ops alice: bob: two\n"; got != want {
		t.Errorf("the phone got\n%s\nwant\n%s", got, want)
	}
	d.kill(t, "n2", syscall.SIGKILL) // which ends the script
}

// phoneScript returns the script of the users' page for one round over n1 and n2. Its curl only prints.
func phoneScript(t *testing.T, d *demo) string {
	page, err := os.ReadFile(filepath.Join("..", "..", "docs", "scripts.md"))
	if err != nil {
		t.Fatal(err)
	}
	script := regexp.MustCompile("(?s)touch last-id\n.*?```").Find(page)
	if script == nil {
		t.Fatal("the page has no script for a phone")
	}
	return `cd '` + t.TempDir() + `'
ssh() { command ssh -F '` + d.path("ssh_config") + `' "$@"; }
curl() { printf '%s\n' "$3"; }
sleep() { :; }
` + strings.NewReplacer("```", "", "while :", "for round in 1", "chat1 chat2 chat3", "n1 n2").Replace(string(script))
}
