package app

import (
	"slices"
	"testing"

	"moniker/cmd/moniker/admin"
	"moniker/cmd/moniker/folder"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/member"
)

// known is a node that only has a state.
type known struct {
	admin.Node
	s *fsm.State
}

func (k known) View(f func(*fsm.State)) { f(k.s) }

// A demo's ssh_config has keys by the user name of the login, which may differ from the
// current name.
func TestCommandForAnotherNodeWorks(t *testing.T) {
	s := fsm.New()
	index := id.Index(0)
	apply := func(p fsm.Proposal) {
		t.Helper()
		index++
		out, err := s.Apply(index, 1, fsm.EncodeEntry(nil, fsm.Stamp{Term: 1, Check: s.Check()}, 1, p.Encode(nil)))
		if err != nil || out.Answers[0].Code != fsm.OK {
			t.Fatalf("%+v, %v", out, err)
		}
	}
	apply(fsm.Proposal{Command: fsm.Found{Cluster: "c", Node: "SHA256:a", Name: "n1", Peer: "127.0.0.1:7201", SSH: "127.0.0.1:2201"}})
	apply(fsm.Proposal{Command: fsm.Register{Node: "SHA256:a", Incarnation: 1, Version: fsm.Newest}})
	apply(fsm.Proposal{From: 1, Number: 1, Command: fsm.MakeToken{ID: "t", Role: member.Voter, TTL: id.Minute}})
	apply(fsm.Proposal{From: 1, Number: 2, Command: fsm.AddMember{Token: "t", Node: "SHA256:b", Name: "n2", Peer: "127.0.0.1:7202", SSH: "127.0.0.1:2202"}})
	for config, want := range map[string]string{
		"":             "ssh -p 2202 robert@127.0.0.1",
		"d/ssh_config": "ssh -F d/ssh_config bob@n2",
	} {
		if got := otherNodes(known{s: s}, folder.Record{Node: "SHA256:a", SSHConfig: config}, "robert", "bob"); !slices.Equal(got, []string{want}) {
			t.Errorf("%q, want %q", got, want)
		}
	}

	// Behind a load balancer, nodes have the same address.
	apply(fsm.Proposal{From: 1, Number: 3, Command: fsm.MakeToken{ID: "u", Role: member.Voter, TTL: id.Minute}})
	apply(fsm.Proposal{From: 1, Number: 4, Command: fsm.AddMember{Token: "u", Node: "SHA256:c", Name: "n3", Peer: "127.0.0.1:7203", SSH: "127.0.0.1:2202"}})
	if got := otherNodes(known{s: s}, folder.Record{Node: "SHA256:a"}, "bob", "bob"); len(got) != 1 {
		t.Errorf("%q, want the address once", got)
	}
}
