package host_test

import (
	"strings"
	"testing"

	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
)

func TestRegisteredAtLoginIsReachableTheNextDay(t *testing.T) {
	t.Parallel()
	w := fakecluster.New(t)
	w.Set(setting.RegistrationAuto, 1)
	w.Set(setting.LeaseGrace, 0)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, dave := h.InLobby("alice"), h.InLobby("dave")
	dave.Sees("Welcome, dave. The name is registered: it stays yours for 90 d")
	dave.Types("/quit\r")
	dave.Sees("dave is registered: it stays yours.")
	w.Pass(id.Second)
	fakecluster.Until(t, "reserved", func() bool { return w.State("dave").State == lease.Reserved })
	alice.Types("/msg dave PR 91\r")
	alice.Sees("dave is not connected and will see this at the next login.")
	dave = h.InLobby("dave")
	dave.Sees("PR 91")
	dave.Types("/release\r")
	dave.Sees("dave is free now.")
}

func TestEveryWayInLearnsThatAColleagueHasLeft(t *testing.T) {
	t.Parallel()
	w := fakecluster.New(t)
	w.Set(setting.LeaseGrace, 0)
	h := fronttest.StartServer(t, w.N1, nil)
	alice, dave, tea, pipe := h.InLobby("alice"), h.InLobby("dave"), h.Bot("tea", ""), h.Come("pipe", "pipe", false)
	alice.Types("/msg dave the key is under the mat\r")
	dave.Sees("under the mat")
	dave.Types("/quit\r")
	dave.Ends()
	w.Pass(id.Second)
	fakecluster.Until(t, "free", func() bool { return w.State("dave").State == lease.Free })
	const refusal, note = "and has not registered.", "and is not connected."

	alice.Types("/msg dave hi\r")
	alice.Sees(refusal)
	for _, u := range []*fronttest.User{alice, pipe} {
		u.Types("dave: hi\r")
		u.Sees(note)
	}
	for _, c := range []struct {
		command, want string
		status        int
	}{{"send lobby dave: hi", note, 0}, {"send @dave hi", refusal, 1}, {"whois dave", refusal, 1}, {"whois --json dave", refusal, 1}} {
		if status, out, stderr := h.Runs("ci", c.command); status != c.status || out != "" || !strings.Contains(stderr, c.want) {
			t.Errorf("%s: %d %q %q", c.command, status, out, stderr)
		}
	}
	for _, command := range []string{"history @dave", "tail @DAVE", "search in:@dave mat"} {
		if status, out, stderr := h.Runs("alice", command); status != 0 || !strings.Contains(out, "under the mat") {
			t.Errorf("%s: %d %q %q", command, status, out, stderr)
		}
	}
	if status, _, stderr := h.Runs("alice", "send @dave hi"); status != 1 || !strings.Contains(stderr, refusal) {
		t.Errorf("a former partner: %d %q", status, stderr)
	}
	tea.Sends(`{"do":"say","id":"1","to":"dave","text":"hi"}`)
	if l := tea.Gets("refused"); !strings.Contains(l.Text, refusal) {
		t.Errorf("%+v", l)
	}
	tea.Sends(`{"do":"say","id":"2","room":"#lobby","text":"dave: hi"}`)
	if l := tea.Gets("done"); !strings.Contains(l.Text, note) {
		t.Errorf("%+v", l)
	}
}
