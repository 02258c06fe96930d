package sshfront_test

import (
	"context"
	"strings"
	"testing"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/sshfront"
	"moniker/test/support/fakecluster"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

const loopback = "127.0.0.0/8" // the network of all test clients

func TestUserFromBannedNetworkSeesReason(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, func(c *sshfront.Config) { c.Admin = func(context.Context, sshfront.AdminRequest) int { return 7 } })
	w.MustApply(w.N1.Inc, fsm.AddOperator{Identity: testkey.ID("op")})
	h.LogIn("op").WaitForText("#lobby op> ")
	w.MustApply(w.N1.Inc, fsm.Ban{What: ban.Out, Subject: "192.0.2.0/24"})
	w.MustApply(w.N1.Inc, fsm.Ban{What: ban.Out, Subject: loopback, For: 2 * id.Hour, Reason: "spam", By: testkey.ID("op")})
	const says = loopback + ", which is your network, is banned from this cluster by op for 2 h more: spam."
	alice := h.LogIn("alice")
	alice.WaitForText("is banned from this cluster by op for 2 h\r\nmore: spam")
	if got := alice.WaitExit(); got != 1 {
		t.Errorf("exit status %d", got)
	}
	alice.AssertNotShown("Another nickname")
	alice.AssertNotShown("Come back")
	plain := h.LogInWithKey("alice", "alice", false)
	if got := plain.WaitExit(); got != 1 || plain.Err.String() != says+"\n" || plain.Out.String() != "" {
		t.Errorf("without a terminal: exit %d\n%s\nstderr\n%s", got, plain.Out.String(), plain.Err.String())
	}
	if got, _, errs := h.Exec("alice", "who"); got != 1 || errs != "moniker: "+says+"\n" {
		t.Errorf("who: exit status %d, %s", got, errs)
	}
	if n := h.Srv.Counts().TurnedAway; n != 3 {
		t.Errorf("%d are counted", n)
	}
	if n := w.NickStatus("alice"); n.State != lease.Free {
		t.Errorf("alice is %+v", n)
	}
	h.LogIn("op").WaitForText("#lobby op> ")
	if got, _, errs := h.Exec("op", "admin ban list"); got != 7 {
		t.Errorf("an operator's command: exit status %d, %s", got, errs)
	}
	w.MustApply(w.N1.Inc, fsm.Unban{What: ban.Out, Subject: loopback})
	h.LogIn("alice").WaitForText("#lobby alice> ")
}

// Banning a network ends that network's sessions on every node, including a node that has missed events.
func TestNetworkBanEndsSessionsImmediately(t *testing.T) {
	w := fakecluster.New(t)
	running := make(chan struct{})
	h, other := fronttest.StartServer(t, w.N1, func(c *sshfront.Config) { c.Admin = fronttest.BlockingAdmin(running) }), fronttest.StartServer(t, w.N2, nil)
	w.MustApply(w.N1.Inc, fsm.AddOperator{Identity: testkey.ID("op")})
	w.MustApply(w.N1.Inc, fsm.AddOperator{Identity: testkey.ID("bob")})
	op, alice := h.LogIn("op"), other.LogIn("alice")
	op.WaitForText("#lobby op> ")
	alice.WaitForText("#lobby alice> ")
	naming := h.LogInWithKey("alice", "mallory", true)
	naming.WaitForText("Another nickname [")
	alice.Type("half a sen")
	alice.WaitForText("half a sen")
	watch := h.NewSession(h.Dial("x", "bob"))
	h.Must(watch.Session.Start("admin watch"))
	<-running
	w.MustApply(w.N1.Inc, fsm.RemoveOperator{Identity: testkey.ID("bob")})
	w.Events.Mute(true)
	w.MustApply(w.N1.Inc, fsm.Ban{What: ban.Out, Subject: loopback, Reason: "spam"})
	w.Events.Lose()
	w.Events.Mute(false)
	w.Events.Wake()
	const says = loopback + ", which is your network, is banned from this cluster: spam."
	for name, p := range map[string]*fronttest.User{"alice": alice, "mallory": naming} {
		p.WaitForText(says[:40])
		if got := p.WaitExit(); got != 1 {
			t.Errorf("%s: exit status %d", name, got)
		}
	}
	alice.WaitForText("Not sent: half a sen")
	if got := watch.WaitExit(); got != 1 || watch.Err.String() != "moniker: "+says+"\n" {
		t.Errorf("a command that runs: exit status %d, %s", got, watch.Err.String())
	}
	if n := w.NickStatus("alice"); n.State != lease.Grace {
		t.Errorf("alice is %+v", n)
	}
	op.Type("still here\r")
	op.WaitForText("op  still here")
	for _, p := range []*fronttest.User{alice, naming, watch} {
		p.Client.Close()
	}
	fakecluster.WaitUntil(t, "everybody else is gone", func() bool { return h.Srv.OpenConnections() == 1 && other.Srv.OpenConnections() == 0 })
	w.MustApply(w.N1.Inc, fsm.RemoveOperator{Identity: testkey.ID("op")})
	op.WaitForText("is banned from this cluster:")
	if got := op.WaitExit(); got != 1 {
		t.Errorf("who is no operator any more: exit status %d", got)
	}
}

// The ban is added after the client has authenticated but before it opens its session.
func TestBansAreCheckedAtSessionStart(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	c := h.Dial("alice", "alice")
	w.MustApply(w.N1.Inc, fsm.Ban{What: ban.Out, Subject: loopback})
	again := h.OpenShell(c, true, 80, 24)
	again.WaitForText("is banned from this cluster.")
	if got := again.WaitExit(); got != 1 {
		t.Errorf("exit status %d", got)
	}
}

func TestBannedUserIsNotifiedAtLogin(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	w.MustApply(w.N1.Inc, fsm.Ban{What: ban.Out, Subject: string(testkey.ID("mallory")), For: id.Hour, Reason: "spam"})
	const says = "You are banned from this cluster for 1 h more: spam."
	m := h.LogIn("mallory")
	m.WaitForText(says)
	if got := m.WaitExit(); got != 1 {
		t.Errorf("exit status %d", got)
	}
	m.AssertNotShown("Another nickname")
	if got, _, errs := h.Exec("mallory", "who"); got != 1 || errs != "moniker: "+says+"\n" {
		t.Errorf("who: exit status %d, %s", got, errs)
	}
	w.AdvanceAndRenew(id.Hour)
	h.LogIn("mallory").WaitForText("#lobby mallory> ")
}

// A ban is committed while the user's nickname claim is in flight, so the node learns of the ban from the claim's
// result.
func TestUserBannedDuringLoginIsNotAskedForAnotherName(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	w.PauseCommits()
	m := h.LogIn("mallory")
	fakecluster.WaitUntil(t, "mallory asks for a name", func() bool { return w.PendingProposals() == 1 })
	w.MustApply(w.N1.Inc, fsm.Ban{What: ban.Out, Subject: string(testkey.ID("mallory"))})
	w.ResumeCommits()
	m.WaitForText("You are banned from this cluster.")
	if got := m.WaitExit(); got != 1 {
		t.Errorf("exit status %d", got)
	}
	m.AssertNotShown("Another nickname")
	m.AssertNotShown("Come back")
}

func TestUserNotOnAllowlistIsNotifiedAtLogin(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	w.Set(setting.Guests, 1)
	w.Set(setting.Allowlist, 1)
	w.MustApply(w.N1.Inc, fsm.Allow{Identity: testkey.ID("alice")})
	w.MustApply(w.N1.Inc, fsm.AddOperator{Identity: testkey.ID("op")})
	m := h.LogIn("mallory")
	m.WaitForText("This server has an allowlist, and your key is not on it:")
	m.WaitForText(string(testkey.ID("mallory")))
	if got := m.WaitExit(); got != 1 {
		t.Errorf("exit status %d", got)
	}
	m.AssertNotShown("Another nickname")
	if got, _, errs := h.Exec("mallory", "who"); got != 1 || !strings.HasPrefix(errs, "moniker: This server has an allowlist") {
		t.Errorf("who: exit status %d, %s", got, errs)
	}
	h.LogInGuest("carol").WaitForText("and you have no key. To create")
	h.LogIn("alice").WaitForText("#lobby alice> ")
	h.LogIn("op").WaitForText("#lobby op> ")
}
