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
	"moniker/sshfront/internal/fakecluster"
	"moniker/sshfront/internal/fronttest"
	"moniker/sshfront/internal/testkey"
)

const loopback = "127.0.0.0/8" // where all clients of the tests come from

func TestUserFromABannedNetworkIsToldWhy(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, func(c *sshfront.Config) { c.Admin = func(context.Context, sshfront.AdminRequest) int { return 7 } })
	w.OK(w.N1.Inc, fsm.AddOperator{Identity: testkey.ID("op")})
	h.Arrive("op").Sees("#lobby op> ")
	w.OK(w.N1.Inc, fsm.Ban{What: ban.Out, Subject: "192.0.2.0/24"})
	w.OK(w.N1.Inc, fsm.Ban{What: ban.Out, Subject: loopback, For: 2 * id.Hour, Reason: "spam", By: testkey.ID("op")})
	const says = loopback + ", which is your network, is banned from this cluster by op for 2 h more: spam."
	alice := h.Arrive("alice")
	alice.Sees("is banned from this cluster by op for 2 h\r\nmore: spam")
	if got := alice.Ends(); got != 1 {
		t.Errorf("exit status %d", got)
	}
	alice.SawNot("Another name")
	alice.SawNot("Come back")
	plain := h.Come("alice", "alice", false)
	if got := plain.Ends(); got != 1 || plain.Err.String() != says+"\n" || plain.Out.String() != "" {
		t.Errorf("without a terminal: exit %d\n%s\nstderr\n%s", got, plain.Out.String(), plain.Err.String())
	}
	if got, _, errs := h.Runs("alice", "who"); got != 1 || errs != "moniker: "+says+"\n" {
		t.Errorf("who: exit status %d, %s", got, errs)
	}
	if n := h.Srv.Counts().TurnedAway; n != 3 {
		t.Errorf("%d are counted", n)
	}
	if n := w.State("alice"); n.State != lease.Free {
		t.Errorf("alice is %+v", n)
	}
	h.Arrive("op").Sees("#lobby op> ")
	if got, _, errs := h.Runs("op", "admin ban list"); got != 7 {
		t.Errorf("an operator's command: exit status %d, %s", got, errs)
	}
	w.OK(w.N1.Inc, fsm.Unban{What: ban.Out, Subject: loopback})
	h.Arrive("alice").Sees("#lobby alice> ")
}

// A ban ends sessions from a network on every node, even if the node has lost events.
func TestNetworkBanEndsSessionsAtOnce(t *testing.T) {
	w := fakecluster.New(t)
	running := make(chan struct{})
	h, other := fronttest.StartServer(t, w.N1, func(c *sshfront.Config) { c.Admin = fronttest.WaitingAdmin(running) }), fronttest.StartServer(t, w.N2, nil)
	w.OK(w.N1.Inc, fsm.AddOperator{Identity: testkey.ID("op")})
	w.OK(w.N1.Inc, fsm.AddOperator{Identity: testkey.ID("bob")})
	op, alice := h.Arrive("op"), other.Arrive("alice")
	op.Sees("#lobby op> ")
	alice.Sees("#lobby alice> ")
	naming := h.Come("alice", "mallory", true)
	naming.Sees("Another name [")
	alice.Types("half a sen")
	alice.Sees("half a sen")
	watch := h.Session(h.Dial("x", "bob"))
	h.Must(watch.Session.Start("admin watch"))
	<-running
	w.OK(w.N1.Inc, fsm.RemoveOperator{Identity: testkey.ID("bob")})
	w.Events.Mute(true)
	w.OK(w.N1.Inc, fsm.Ban{What: ban.Out, Subject: loopback, Reason: "spam"})
	w.Events.Lose()
	w.Events.Mute(false)
	w.Events.Wake()
	const says = loopback + ", which is your network, is banned from this cluster: spam."
	for name, p := range map[string]*fronttest.User{"alice": alice, "mallory": naming} {
		p.Sees(says[:40])
		if got := p.Ends(); got != 1 {
			t.Errorf("%s: exit status %d", name, got)
		}
	}
	alice.Sees("Not sent: half a sen")
	if got := watch.Ends(); got != 1 || watch.Err.String() != "moniker: "+says+"\n" {
		t.Errorf("a command that runs: exit status %d, %s", got, watch.Err.String())
	}
	if n := w.State("alice"); n.State != lease.Grace {
		t.Errorf("alice is %+v", n)
	}
	op.Types("still here\r")
	op.Sees("op  still here")
	for _, p := range []*fronttest.User{alice, naming, watch} {
		p.Client.Close()
	}
	fakecluster.Until(t, "everybody else is gone", func() bool { return h.Srv.OpenConnections() == 1 && other.Srv.OpenConnections() == 0 })
	w.OK(w.N1.Inc, fsm.RemoveOperator{Identity: testkey.ID("op")})
	op.Sees("is banned from this cluster:")
	if got := op.Ends(); got != 1 {
		t.Errorf("who is no operator any more: exit status %d", got)
	}
}

// A client may open its session long after it has authenticated.
func TestBansAreCheckedWhenASessionBegins(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	c := h.Dial("alice", "alice")
	w.OK(w.N1.Inc, fsm.Ban{What: ban.Out, Subject: loopback})
	again := h.Open(c, true, 80, 24)
	again.Sees("is banned from this cluster.")
	if got := again.Ends(); got != 1 {
		t.Errorf("exit status %d", got)
	}
}

func TestBannedUserIsToldAtLogin(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	w.OK(w.N1.Inc, fsm.Ban{What: ban.Out, Subject: string(testkey.ID("mallory")), For: id.Hour, Reason: "spam"})
	const says = "You are banned from this cluster for 1 h more: spam."
	m := h.Arrive("mallory")
	m.Sees(says)
	if got := m.Ends(); got != 1 {
		t.Errorf("exit status %d", got)
	}
	m.SawNot("Another name")
	if got, _, errs := h.Runs("mallory", "who"); got != 1 || errs != "moniker: "+says+"\n" {
		t.Errorf("who: exit status %d, %s", got, errs)
	}
	w.Pass(id.Hour)
	h.Arrive("mallory").Sees("#lobby mallory> ")
}

// A node may learn of a ban only from the answer to a name request.
func TestUserBannedDuringLoginIsNotAskedForAnotherName(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	w.Hold()
	m := h.Arrive("mallory")
	fakecluster.Until(t, "mallory asks for a name", func() bool { return w.Waiting() == 1 })
	w.OK(w.N1.Inc, fsm.Ban{What: ban.Out, Subject: string(testkey.ID("mallory"))})
	w.Release()
	m.Sees("You are banned from this cluster.")
	if got := m.Ends(); got != 1 {
		t.Errorf("exit status %d", got)
	}
	m.SawNot("Another name")
	m.SawNot("Come back")
}

func TestUserNotOnTheAllowlistIsToldAtLogin(t *testing.T) {
	w := fakecluster.New(t)
	h := fronttest.StartServer(t, w.N1, nil)
	w.Set(setting.Guests, 1)
	w.Set(setting.Allowlist, 1)
	w.OK(w.N1.Inc, fsm.Allow{Identity: testkey.ID("alice")})
	w.OK(w.N1.Inc, fsm.AddOperator{Identity: testkey.ID("op")})
	m := h.Arrive("mallory")
	m.Sees("This server has an allowlist, and your key is not on it:")
	m.Sees(string(testkey.ID("mallory")))
	if got := m.Ends(); got != 1 {
		t.Errorf("exit status %d", got)
	}
	m.SawNot("Another name")
	if got, _, errs := h.Runs("mallory", "who"); got != 1 || !strings.HasPrefix(errs, "moniker: This server has an allowlist") {
		t.Errorf("who: exit status %d, %s", got, errs)
	}
	h.Guest("carol").Sees("and you have no key. To make")
	h.Arrive("alice").Sees("#lobby alice> ")
	h.Arrive("op").Sees("#lobby op> ")
}
