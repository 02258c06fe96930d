package e2e

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"moniker/test/ports"
	"moniker/test/rig"
)

// opsHook starts and stops a webhook for #ops, always with the same key.
type opsHook struct {
	*rig.Process
	t    *testing.T
	d    *demo
	addr string
}

func (h *opsHook) args(name string) []string {
	return []string{"webhook", name + "@n1,n2,n3", "-F", h.d.keylessConfig(h.t), "-i", h.d.key(h.t, "alerts"),
		"--room", "ops", "--listen", h.addr, "--secret-file", filepath.Join(h.d.base, "secret")}
}

func (h *opsHook) start(name string) {
	h.t.Helper()
	h.Process = h.d.startNode(h.t, "Listening on", append([]string{program}, h.args(name)...)...)
}

func (h *opsHook) stop() {
	h.t.Helper()
	if err := h.Stop(syscall.SIGTERM, waitMax); err != nil {
		h.t.Fatal(err)
	}
}

func (h *opsHook) posts(text string, reader *terminal) {
	h.t.Helper()
	secret, _ := os.ReadFile(filepath.Join(h.d.base, "secret"))
	if status := postJSON("http://"+h.addr+"/"+strings.TrimSpace(string(secret)), `{"text":"`+text+`"}`); status != http.StatusOK {
		h.t.Fatalf("the post has the status %d: %s", status, &h.Err)
	}
	reader.waitFor(text, waitMax)
}

func (h *opsHook) logs(text string) {
	h.t.Helper()
	rig.Eventually(h.t, waitMax, "the webhook logs "+text, func() bool { return h.Err.Has(text) })
}

func TestPeopleRunTheRoomThatAWebhookHasMade(t *testing.T) {
	d := startDemo(t)
	hook := opsHook{t: t, d: d, addr: ports.FreeAddr(t)}
	hook.start("alerts")
	hook.stop()
	alice, bob := d.person(t, "alice", "n2"), d.person(t, "bob", "n3")
	bob.say("/join #ops")
	bob.waitForPrompt("#ops bob>")
	alice.say("/join #ops")
	alice.waitForPrompt("#ops alice>")

	hook.start("alerts")
	bob.waitFor("bob is an operator", waitMax)
	bob.say("/readonly")
	alice.waitFor("read-only", waitMax)
	hook.posts("the bot still writes", alice)
	alice.say("/private")
	alice.waitFor("run by", waitMax)

	bob.say("/part")
	alice.waitFor("alice is an operator", waitMax)
	alice.say("/private")
	alice.say("/part")
	hook.logs("#ops is private, and the bot is its only member")
}

func TestWebhookKeepsItsNameAndItsPrivateRoom(t *testing.T) {
	d := startDemo(t)
	d.change(t, "setting", "set", "lease.grace", "0")
	d.change(t, "setting", "set", "limit.names", "2")
	alice := d.person(t, "alice", "n2")
	alice.say("/join #ops")
	alice.waitForPrompt("#ops alice>")
	alice.say("/private")
	alice.say("/registered")
	alice.waitFor("registered users", waitMax)
	graceEnds := func() {
		rig.Eventually(t, waitMax, "the name is reserved", func() bool {
			return ask[map[string]any](t, d, "nick", "show", "alerts")["state"] == "reserved"
		})
	}

	hook := opsHook{t: t, d: d, addr: ports.FreeAddr(t)}
	moniker(t, d.env, hook.args("alerts")...).Want(t, 1, "type /invite alerts there")
	graceEnds()
	alice.say("/invite alerts")
	alice.waitFor("alerts is invited", waitMax)
	hook.start("alerts")

	if err := hook.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	d.kill(t, "n1", syscall.SIGKILL)
	d.serve(t, "n1")
	graceEnds()
	if err := hook.Signal(syscall.SIGCONT); err != nil {
		t.Fatal(err)
	}
	hook.posts("after the outage", alice)

	for _, name := range []string{"second", "third"} {
		hook.stop()
		hook.start(name)
		hook.logs("limit.names")
		hook.posts("under a "+name+" name", alice)
	}
}

func TestWebhookThatIsNotLetInGivesOnlyThatReason(t *testing.T) {
	d := startDemo(t)
	d.change(t, "setting", "set", "registered", "1")
	hook := opsHook{t: t, d: d, addr: ports.FreeAddr(t)}
	r := moniker(t, d.env, hook.args("alerts")...).Want(t, 1, "Only users with a registered name")
	if strings.Contains(r.Err, "cannot register") {
		t.Errorf("got %s", r)
	}
}
