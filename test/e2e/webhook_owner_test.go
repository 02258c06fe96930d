package e2e

import (
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"moniker/test/support/ports"
	"moniker/test/support/rig"
)

// opsWebhook starts and stops a webhook for #ops, always with the same key.
type opsWebhook struct {
	*rig.Process
	t    *testing.T
	d    *demoCluster
	addr string
}

func (w *opsWebhook) args(name string) []string {
	return []string{"webhook", name + "@n1,n2,n3", "-F", w.d.keylessConfig(w.t), "-i", w.d.keyPath(w.t, "alerts"),
		"--room", "ops", "--listen", w.addr, "--secret-file", filepath.Join(w.d.base, "secret")}
}

func (w *opsWebhook) start(name string) {
	w.t.Helper()
	w.Process = w.d.launchAndAwaitOutput(w.t, "Listening on", append([]string{program}, w.args(name)...)...)
}

func (w *opsWebhook) stop() {
	w.t.Helper()
	if err := w.Stop(syscall.SIGTERM, stopLimit); err != nil {
		w.t.Fatal(err)
	}
}

func (w *opsWebhook) post(body string) (status int) {
	secret, _ := os.ReadFile(filepath.Join(w.d.base, "secret"))
	return postJSON("http://"+w.addr+"/"+strings.TrimSpace(string(secret)), body)
}

func (w *opsWebhook) postAndAwaitDelivery(text string, reader *terminal) {
	w.t.Helper()
	if status := w.post(`{"text":"` + text + `"}`); status != http.StatusOK {
		w.t.Fatalf("the post has the status %d: %s", status, &w.Err)
	}
	reader.waitFor(text, waitTimeout)
}

func (w *opsWebhook) awaitLog(text string) {
	w.t.Helper()
	rig.Eventually(w.t, waitTimeout, "the webhook logs "+text, func() bool { return w.Err.Has(text) })
}

func TestWebhookCreatesNoRoomAndReportsRoomWithoutReaders(t *testing.T) {
	d := startDemo(t)
	hook := opsWebhook{t: t, d: d, addr: ports.FreeAddr(t)}
	wantNoRoom := func() {
		t.Helper()
		runMoniker(t, d.env, hook.args("alerts")...).Want(t, 1, "There is no room #ops that alerts can see")
		if rooms := d.runSSH(t, "alice", "alice", "n1", "", "rooms").Want(t, exitOK).Out; strings.Contains(rooms, "#ops") {
			t.Fatalf("the webhook has created its room:\n%s", rooms)
		}
	}
	wantNoRoom()

	d.runSSH(t, "alice", "alice", "n1", "", "join", "ops").Want(t, exitOK)
	hook.start("alerts")
	d.runSSH(t, "alice", "alice", "n1", "", "part", "ops").Want(t, exitOK)
	hook.awaitLog("#ops: the bot is the only member")
	hook.stop()
	hook.start("alerts")
	hook.awaitLog("#ops: the bot is the only member")

	d.mustAdmin(t, "room", "delete", "ops", "--yes")
	hook.awaitLog("#ops: the bot is not in the room any more")
	if status := hook.post(`{"text":"lost"}`); status != http.StatusForbidden {
		t.Errorf("a post for a deleted room has the status %d", status)
	}
	hook.stop()
	wantNoRoom()

	d.mustAdmin(t, "room", "default", "ops")
	hook.start("alerts")
	hook.awaitLog("#ops: the bot is the only member")
}

func TestWebhookRefusesUnknownChannelWhileAnotherRoomIsPrivate(t *testing.T) {
	d := startDemo(t)
	hook := opsWebhook{t: t, d: d, addr: ports.FreeAddr(t)}
	d.runSSH(t, "alice", "alice", "n1", "/join #ops\n/join #pay\n").Want(t, exitOK)
	hook.Process = d.launchAndAwaitOutput(t, "Listening on", slices.Concat([]string{program}, hook.args("alerts"), []string{"--room", "pay"})...)
	const misspelled = `{"channel":"#payy","text":"the pay run has failed"}`
	if status := hook.post(misspelled); status != http.StatusOK {
		t.Errorf("the status is %d while both rooms are open", status)
	}
	d.runSSH(t, "alice", "alice", "n1", "/join #pay\n/private\n").Want(t, exitOK)
	if status := hook.post(misspelled); status != http.StatusBadRequest {
		t.Errorf("the status is %d while #pay is private", status)
	}
	hook.awaitLog("is none of the rooms #ops, #pay, and #pay is private")
}

func TestWebhookServesOtherRoomsUntilMissingRoomIsCreated(t *testing.T) {
	d := startDemo(t)
	hook := opsWebhook{t: t, d: d, addr: ports.FreeAddr(t)}
	d.runSSH(t, "alice", "alice", "n1", "", "join", "ops").Want(t, exitOK)
	hook.Process = d.launchAndAwaitOutput(t, "posts in #ops. Listening on", slices.Concat([]string{program}, hook.args("alerts"), []string{"--room", "builds"})...)
	wantStatuses := func(want map[string]int) {
		t.Helper()
		for channel, status := range want {
			if got := hook.post(`{"text":"failed","channel":"` + channel + `"}`); got != status {
				t.Errorf("a post for %s has the status %d, want %d: %s", channel, got, status, &hook.Err)
			}
		}
	}
	wantStatuses(map[string]int{"#ops": http.StatusOK, "#builds": http.StatusForbidden, "#general": http.StatusBadRequest})
	d.runSSH(t, "alice", "alice", "n1", "", "join", "builds").Want(t, exitOK)
	hook.awaitLog("#builds: the bot has joined the room")
	wantStatuses(map[string]int{"#ops": http.StatusOK, "#builds": http.StatusOK, "#general": http.StatusOK})
}

func TestWebhookKeepsNicknameAndPrivateRoomAfterOutage(t *testing.T) {
	d := startDemo(t)
	d.mustAdmin(t, "setting", "set", "lease.grace", "0")
	d.mustAdmin(t, "setting", "set", "limit.names", "2")
	alice := d.logIn(t, "alice", "n2")
	alice.sendLine("/join #ops")
	alice.waitForPrompt("#ops alice>")
	alice.sendLine("/private")
	alice.sendLine("/registered")
	alice.waitFor("registered users", waitTimeout)
	awaitGraceExpiry := func() {
		rig.Eventually(t, waitTimeout, "the name is reserved", func() bool {
			return runAdminJSON[map[string]any](t, d, "nick", "show", "alerts")["state"] == "reserved"
		})
	}

	hook := opsWebhook{t: t, d: d, addr: ports.FreeAddr(t)}
	runMoniker(t, d.env, hook.args("alerts")...).Want(t, 1, "type /invite alerts there")
	awaitGraceExpiry()
	alice.sendLine("/invite alerts")
	alice.waitFor("alerts is invited", waitTimeout)
	hook.start("alerts")

	if err := hook.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	d.kill(t, "n1", syscall.SIGKILL)
	d.restartNode(t, "n1")
	awaitGraceExpiry()
	if err := hook.Signal(syscall.SIGCONT); err != nil {
		t.Fatal(err)
	}
	hook.postAndAwaitDelivery("after the outage", alice)

	for _, name := range []string{"second", "third"} {
		hook.stop()
		hook.start(name)
		hook.awaitLog("limit.names")
		hook.postAndAwaitDelivery("under a "+name+" name", alice)
	}
}

func TestWebhookReportsOnlyTheLoginErrorWhenLoginIsRefused(t *testing.T) {
	d := startDemo(t)
	d.mustAdmin(t, "setting", "set", "registered", "1")
	hook := opsWebhook{t: t, d: d, addr: ports.FreeAddr(t)}
	r := runMoniker(t, d.env, hook.args("alerts")...).Want(t, 1, "Only users with a registered nickname")
	if strings.Contains(r.Err, "cannot register") {
		t.Errorf("the webhook gave %s, want no report of a failed registration", r)
	}
}

func TestWebhookWithUnlistedKeyDoesNotLogInAsTheLocalUser(t *testing.T) {
	host := newNamedHosts(t, "chat1")[0]
	host.start("moniker serve --init", " is ready")
	host.run("moniker admin allow add .ssh/id_ed25519.pub", "").Want(t, exitOK)
	host.writeFile(".ssh/config", "StrictHostKeyChecking accept-new\nIdentityFile ~/.ssh/id_ed25519\n")
	host.run("ssh-keygen -q -t ed25519 -N '' -f alerts.key", "").Want(t, exitOK)
	const webhook = "moniker webhook -p 2222 -i alerts.key alerts@chat1 --room lobby --secret-file secret"
	host.run(webhook, "").Want(t, exitRefused)
	host.run("moniker admin allow add alerts.key.pub", "").Want(t, exitOK)
	host.start(webhook, "Listening on")
}
