package features

import (
	"strings"
	"testing"

	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
)

func TestOfflineAutoRegisteredUserGetsDirectMessageAtNextLogin(t *testing.T) {
	t.Parallel()
	w := fakecluster.New(t)
	w.Set(setting.RegistrationAuto, 1)
	w.Set(setting.LeaseGrace, 0)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, dave := h.LogInToLobby("alice"), h.LogInToLobby("dave")
	dave.WaitForText("You keep your nickname for 90 d after each visit, and get DMs while offline.")
	dave.Type("/quit\r")
	dave.WaitForText("dave is registered: it stays yours.")
	w.AdvanceAndRenew(id.Second)
	fakecluster.WaitUntil(t, "reserved", func() bool { return w.NickStatus("dave").State == lease.Reserved })
	alice.Type("/msg dave PR 91\r")
	alice.WaitForText("dave is offline and will see this at the next login.")
	dave = h.LogInToLobby("dave")
	dave.WaitForText("PR 91")
	dave.Type("/release\r")
	dave.WaitForText("dave is free now.")
}

func TestEveryInterfaceReportsThatRecipientHasLeft(t *testing.T) {
	t.Parallel()
	w := fakecluster.New(t)
	w.Set(setting.LeaseGrace, 0)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, dave, tea, pipe := h.LogInToLobby("alice"), h.LogInToLobby("dave"), h.LogInBot("tea", ""), h.LogInWithKey("pipe", "pipe", false)
	alice.Type("/msg dave the key is under the mat\r")
	dave.WaitForText("under the mat")
	dave.Type("/quit\r")
	dave.WaitExit()
	w.AdvanceAndRenew(id.Second)
	fakecluster.WaitUntil(t, "free", func() bool { return w.NickStatus("dave").State == lease.Free })
	const refusal, note = "and has not registered.", "and is offline."

	alice.Type("/msg dave hi\r")
	alice.WaitForText(refusal)
	for _, u := range []*fronttest.User{alice, pipe} {
		u.Type("dave: hi\r")
		u.WaitForText(note)
	}
	for _, c := range []struct {
		command, want string
		status        int
	}{{"send lobby dave: hi", note, 0}, {"send @dave hi", refusal, 1}, {"whois dave", refusal, 1}, {"whois --json dave", refusal, 1}} {
		if status, out, stderr := h.Exec("ci", c.command); status != c.status || out != "" || !strings.Contains(stderr, c.want) {
			t.Errorf("%s: %d %q %q", c.command, status, out, stderr)
		}
	}
	for _, command := range []string{"history @dave", "tail @DAVE", "search in:@dave mat"} {
		if status, out, stderr := h.Exec("alice", command); status != 0 || !strings.Contains(out, "under the mat") {
			t.Errorf("%s: %d %q %q", command, status, out, stderr)
		}
	}
	if status, _, stderr := h.Exec("alice", "send @dave hi"); status != 1 || !strings.Contains(stderr, refusal) {
		t.Errorf("a former partner: %d %q", status, stderr)
	}
	tea.Send(`{"do":"say","id":"1","to":"dave","text":"hi"}`)
	if l := tea.WaitForEvent("refused"); !strings.Contains(l.Text, refusal) {
		t.Errorf("the refusal is %+v, want %q", l, refusal)
	}
	tea.Send(`{"do":"say","id":"2","room":"#lobby","text":"dave: hi"}`)
	if l := tea.WaitForEvent("done"); !strings.Contains(l.Text, note) {
		t.Errorf("the response is %+v, want %q", l, note)
	}
}
