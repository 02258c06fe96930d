package e2e

import (
	"strings"
	"syscall"
	"testing"

	"moniker/test/support/rig"
)

// This test checks read positions with the real binary and OpenSSH, and runs a script that forwards mentions.
// The detailed rules are tested in sshfront.
func TestReadPositionSyncAndPushNotificationsWorkEndToEnd(t *testing.T) {
	d := startDemo(t)
	d.runSSH(t, "bob", "bob", "n3", "", "join", "ops").Want(t, exitOK)
	d.runSSH(t, "bob", "bob", "n3", "", "join", "desk").Want(t, exitOK) // Bob's terminals open in the room that he joined last.
	post := func(text string) { d.runSSH(t, "alice", "alice", "n3", "", "send", "ops", text).Want(t, exitOK) }
	post("an unread line, which keeps the mention unread at a login")
	post("bob: one")
	phone, _ := startPiped(t, rig.Command(d.env, "sh", "-c", pushNotificationScript(t, d)))
	awaitNotification := func(text string) {
		t.Helper()
		rig.Eventually(t, waitTimeout, text+" reaches the phone", func() bool { return strings.Contains(phone.Out.String(), text) })
	}
	awaitNotification("bob: one")
	if who := d.runSSH(t, "alice", "alice", "n3", "", "who").Want(t, exitOK).Out; strings.Contains(who, "bob") {
		t.Errorf("bob looks present:\n%s", who)
	}

	other := d.openTerminal(t, "bob", "bob", "n3")
	other.waitFor("#ops 2>", waitTimeout)
	bob := newTerminal(t, "bob", d.env, program, "chat", "-F", d.path("ssh_config"), "bob@n2")
	bob.waitFor("#desk bob>", waitTimeout)
	bob.sendLine("/join #ops")
	rig.Eventually(t, waitTimeout, "the other terminal follows", func() bool { return !other.screenContains("#ops 2>") })
	if unread := d.runSSH(t, "bob", "bob", "n3", "", "mentions").Want(t, exitOK).Out; unread != "" {
		t.Errorf("this is still unread:\n%s", unread)
	}

	d.kill(t, "n1", syscall.SIGKILL)
	post("bob: two")
	awaitNotification("bob: two")
	if got, want := phone.Out.String(), "#ops alice: bob: one\n#ops alice: bob: two\n"; got != want {
		t.Errorf("the phone got\n%s\nwant\n%s", got, want)
	}
	d.kill(t, "n2", syscall.SIGKILL) // The script exits when the last node in its list is killed.
}

// pushNotificationScript returns a script that forwards bob's mentions with `mentions -f`. It tries n1 and n2 once
// each, and its curl is a stub that prints the message.
func pushNotificationScript(t *testing.T, d *demoCluster) string {
	return `cd '` + t.TempDir() + `'
ssh() { command ssh -F '` + d.path("ssh_config") + `' "$@"; }
curl() { printf '%s\n' "$3"; }
touch last-id
for node in n1 n2; do
  ssh -n -o ServerAliveInterval=5 -o ConnectTimeout=5 -o StrictHostKeyChecking=accept-new \
    bob@$node mentions -f --after=$(cat last-id) | while read -r id day time text; do
    text=$(printf %.3000s "$text" | iconv -c -f UTF-8 -t UTF-8)
    curl -fsS --data-raw "$text" https://ntfy.example.org/TOPIC
    echo $id > last-id
  done
done
`
}
