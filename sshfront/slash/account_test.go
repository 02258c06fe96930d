package slash

import (
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/fsm/lease"
)

func TestNickCommandClaimsNickname(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	if got := w.run("alice", "/nick Carla"); got.ClaimNick == nil || got.ClaimNick.Display != "Carla" || got.ClaimNick.Key != "carla" {
		t.Errorf("/nick Carla = %+v, want a claim of Carla under the key carla", got)
	}
	for _, line := range []string{"/nick", "/nick a b", "/nick root", "/nick " + strings.Repeat("x", 25)} {
		if got := w.run("alice", line); got.ClaimNick != nil || !got.Refused || got.Answer == "" {
			t.Errorf("%q: %+v", line, got)
		}
	}
}

func TestQuitEndsSession(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	if got := w.run("alice", "/QUIT"); !got.Quit {
		t.Errorf("/QUIT = %+v, want it to quit", got)
	}
}

func TestRegisteredNameIsKeptUntilReleased(t *testing.T) {
	w := newTestCluster(t, 1)
	w.connect("alice", 1)
	w.connect("bob", 1)
	wantReply := func(name, line, want string) {
		t.Helper()
		out, a := w.runAndApply(name, line)
		got := out.Answer
		if out.Note != nil && a.Code == fsm.OK {
			got = out.Note()
		}
		if got != want {
			t.Errorf("%s: %q", line, got)
		}
	}
	wantState := func(want lease.State) {
		t.Helper()
		if n := w.State.Lease().Nick("alice"); n.State != want {
			t.Fatalf("alice is %+v", n)
		}
	}
	wantReply("alice", "/register", "alice is registered. It stays yours for 90 d after you last used it.")
	wantReply("alice", "/register", "alice is registered. It stays yours for 90 d after you last used it.")
	wantReply("alice", "/release alice", "You are using alice. To leave and give it up, type /release.")
	wantReply("alice", "/release bob", "bob belongs to another user.")
	wantReply("alice", "/release zed", "No user has the nickname zed.")
	w.releaseNick("alice")
	wantState(lease.Reserved)
	wantReply("bob", "/whois alice", "alice   not connected, went offline at 2026-01-06 10:30 UTC\n  rooms   #lobby\n  key     "+string(identityOf("alice"))+
		"\n  name    registered, kept for 90 d more unless its owner returns")
	wantReply("bob", "/msg alice hello", "alice is offline and will see this at the next login.")
	w.connectWithIdentity("al", identityOf("alice"), 1)
	if got := Complete("/release ", "AL", w.newCall("al")); len(got) != 1 || got[0].Text != "alice" {
		t.Errorf("completes to %v", got)
	}
	wantReply("al", "/release alice", "alice is free now.")
	wantState(lease.Free)
	w.connectWithIdentity("alice", identityOf("alice"), 1)
	wantReply("alice", "/register", "alice is registered. It stays yours for 90 d after you last used it.")
	w.connect("alice", 1)
	wantReply("al", "/release alice", "Another terminal of yours uses alice. To give it up, type /release there.")
	wantReply("alice", "/unregister", "alice is not registered. It stays yours for 10 min after you leave.")
	wantState(lease.Held)
}
