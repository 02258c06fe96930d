package sshfront_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/sshfront/chat/host"
	"moniker/test/support/fronttest"
	"moniker/test/support/testkey"
)

const spareMotd = "the spare is spare.example.org"

// startTeamWithMotd starts a node for a team of alice and bob, whose message of the day names a spare server.
func startTeamWithMotd(t *testing.T) (*fronttest.FakeHealthNode, *fronttest.Server) {
	node, h := fronttest.NewFakeHealthNode(t)
	for _, c := range append(fronttest.TeamCommands("alice", "bob"), fsm.SetMotd{Text: spareMotd}) {
		h.Cluster.MustApply(h.Cluster.N1.Inc, c)
	}
	return node, h
}

func TestLoginWithoutMajorityShowsMotdOnlyToAdmittedKey(t *testing.T) {
	alice := testkey.ID("alice")
	waiting := host.Health{State: host.Waiting, For: time.Minute}
	for name, c := range map[string]struct {
		health    host.Health
		commands  []fsm.Command
		suspended bool
		shown     bool
	}{
		"waiting":       {health: waiting, shown: true},
		"lost":          {health: host.Health{State: host.Lost}, shown: true},
		"starting":      {health: host.Health{State: host.Starting}},
		"removed node":  {health: host.Health{State: host.Lost, Removed: true}},
		"after restore": {health: waiting, suspended: true},
		"unlisted key":  {health: waiting, commands: []fsm.Command{fsm.Disallow{Identity: alice}}},
		"banned user":   {health: waiting, commands: []fsm.Command{fsm.Ban{What: ban.Out, Subject: string(alice)}}},
		"removed key": {health: waiting, commands: []fsm.Command{
			fsm.AssignKey{Who: alice, Key: testkey.ID("phone").First()}, fsm.RevokeKey{Who: alice, Key: alice.First()},
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				node, h := startTeamWithMotd(t)
				for _, command := range c.commands {
					h.Cluster.MustApply(h.Cluster.N1.Inc, command)
				}
				if c.suspended {
					h.Cluster.SuspendLogins()
				}
				node.Mu.Lock()
				node.H = c.health
				node.Mu.Unlock()

				terminal := h.LogIn("alice")
				terminal.WaitExit()
				chat := fronttest.StartChatClient(t, "alice", h)
				chat.WaitExit()
				for client, text := range map[string]string{"ssh": terminal.Out.String(), "moniker chat": chat.Err.Error()} {
					if strings.Contains(text, "From the operators: "+spareMotd) != c.shown {
						t.Errorf("%s shows %q", client, text)
					}
				}
			})
		})
	}
}
