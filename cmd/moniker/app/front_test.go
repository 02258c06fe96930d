package app

import (
	"slices"
	"testing"
	"time"

	"moniker/cmd/moniker/admin"
	"moniker/cmd/moniker/node/datadir"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/test/support/memlog"
)

// stateOnlyNode is a fake admin.Node that implements only View.
type stateOnlyNode struct {
	admin.Node
	s *fsm.State
}

func (n stateOnlyNode) View(f func(*fsm.State)) { f(n.s) }

// A demo's ssh_config selects keys by SSH login name, which may differ from the user's current nickname.
func TestSSHCommandsAreSuggestedForOtherNodes(t *testing.T) {
	log := memlog.New(time.UnixMicro(0))
	apply := func(from id.Incarnation, c fsm.Command) {
		t.Helper()
		if out := log.Commit(from, c); out.Answers[0].Code != fsm.OK {
			t.Fatalf("Commit = %+v, want OK", out)
		}
	}
	apply(0, fsm.Bootstrap{Cluster: "c", Node: "SHA256:a", Name: "n1", Peer: "127.0.0.1:7201", SSH: "127.0.0.1:2201"})
	apply(0, fsm.Register{Node: "SHA256:a", Incarnation: 1, Version: fsm.Newest})
	apply(1, fsm.MakeToken{ID: "t", Role: member.Voter, TTL: id.Minute})
	apply(1, fsm.AddMember{Token: "t", Node: "SHA256:b", Name: "n2", Peer: "127.0.0.1:7202", SSH: "127.0.0.1:2202"})
	for config, want := range map[string]string{
		"":             "ssh -p 2202 robert@127.0.0.1",
		"d/ssh_config": "ssh -F d/ssh_config bob@n2",
	} {
		if got := sshCommandsForOtherNodes(stateOnlyNode{s: log.State}, datadir.Record{Node: "SHA256:a", SSHConfig: config},
			"robert", "bob"); !slices.Equal(got, []string{want}) {
			t.Errorf("%q, want %q", got, want)
		}
	}

	// Behind a load balancer, nodes have the same address.
	apply(1, fsm.MakeToken{ID: "u", Role: member.Voter, TTL: id.Minute})
	apply(1, fsm.AddMember{Token: "u", Node: "SHA256:c", Name: "n3", Peer: "127.0.0.1:7203", SSH: "127.0.0.1:2202"})
	if got := sshCommandsForOtherNodes(stateOnlyNode{s: log.State}, datadir.Record{Node: "SHA256:a"}, "bob", "bob"); len(got) != 1 {
		t.Errorf("%q, want the address once", got)
	}
}
