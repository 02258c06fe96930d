package sshfront

import (
	"strings"
	"testing"

	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
)

func TestRegisteredAtLoginIsReachableTheNextDay(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.set(setting.RegistrationAuto, 1)
	w.set(setting.LeaseGrace, 0)
	h := startServer(t, w.n1, nil)
	alice, dave := h.inLobby("alice"), h.inLobby("dave")
	dave.sees("Welcome, dave. The name is registered: it stays yours for 90 d")
	dave.types("/quit\r")
	dave.sees("dave is registered: it stays yours.")
	w.pass(id.Second)
	until(t, "reserved", func() bool { return w.state("dave").State == lease.Reserved })
	alice.types("/msg dave PR 91\r")
	alice.sees("dave is not connected and will see this at the next login.")
	dave = h.inLobby("dave")
	dave.sees("PR 91")
	dave.types("/release\r")
	dave.sees("dave is free now.")
}

func TestEveryWayInLearnsThatAColleagueHasLeft(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.set(setting.LeaseGrace, 0)
	h := startServer(t, w.n1, nil)
	alice, dave, tea, pipe := h.inLobby("alice"), h.inLobby("dave"), h.bot("tea", ""), h.come("pipe", "pipe", false)
	alice.types("/msg dave the key is under the mat\r")
	dave.sees("under the mat")
	dave.types("/quit\r")
	dave.ends()
	w.pass(id.Second)
	until(t, "free", func() bool { return w.state("dave").State == lease.Free })
	const refusal, note = "and has not registered.", "and is not connected."

	alice.types("/msg dave hi\r")
	alice.sees(refusal)
	for _, u := range []*testUser{alice, pipe} {
		u.types("dave: hi\r")
		u.sees(note)
	}
	for _, c := range []struct {
		command, want string
		status        int
	}{{"send lobby dave: hi", note, 0}, {"send @dave hi", refusal, 1}, {"whois dave", refusal, 1}, {"whois --json dave", refusal, 1}} {
		if status, out, stderr := h.runs("ci", c.command); status != c.status || out != "" || !strings.Contains(stderr, c.want) {
			t.Errorf("%s: %d %q %q", c.command, status, out, stderr)
		}
	}
	for _, command := range []string{"history @dave", "tail @DAVE", "search in:@dave mat"} {
		if status, out, stderr := h.runs("alice", command); status != 0 || !strings.Contains(out, "under the mat") {
			t.Errorf("%s: %d %q %q", command, status, out, stderr)
		}
	}
	if status, _, stderr := h.runs("alice", "send @dave hi"); status != 1 || !strings.Contains(stderr, refusal) {
		t.Errorf("a former partner: %d %q", status, stderr)
	}
	tea.sends(`{"do":"say","id":"1","to":"dave","text":"hi"}`)
	if l := tea.gets("refused"); !strings.Contains(l.Text, refusal) {
		t.Errorf("%+v", l)
	}
	tea.sends(`{"do":"say","id":"2","room":"#lobby","text":"dave: hi"}`)
	if l := tea.gets("done"); !strings.Contains(l.Text, note) {
		t.Errorf("%+v", l)
	}
}
