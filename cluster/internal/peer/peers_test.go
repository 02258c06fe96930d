package peer

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/fake"
	"moniker/cluster/internal/replica"
	"moniker/cluster/internal/timing"
	"moniker/cluster/internal/view"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/transport"
)

func TestRemovedNodeMayOnlyAskWhatAVoterNeeds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, ports := fake.Ports(t, 2)
		caller, callee := id.Node(ports[0].ID()), id.Node(ports[1].ID())
		m := replica.New(fake.Env("me", fake.NewClock()))
		log := fake.NewLog(t, m, "me")
		log.Register("me", 1)
		log.AddMember(1, caller, member.Voter)
		var peers [2]*Peers
		for i, port := range ports {
			self := id.Node(port.ID())
			p, err := New(fake.Env(self, fake.NewClock()), view.New(self, m, nil), timing.New(), port, raft.NewInmemStore())
			if err != nil {
				t.Fatal(err)
			}
			defer p.Close()
			p.Hooks = Hooks{LocalReport: func() Report { return Report{Term: 9} }, ReportReceived: func(id.Node, Report) {}}
			peers[i] = p
		}
		received := make(chan id.Node, 9)
		peers[1].Handle(MsgHash, func(_ context.Context, from id.Node, b []byte) ([]byte, error) { return append(b, from...), nil })
		peers[1].Handle(MsgMember, func(context.Context, id.Node, []byte) ([]byte, error) { return nil, nil })
		peers[1].HandleOneway(MsgStream, func(from id.Node, _ []byte) { received <- from })
		go ports[1].Run(t.Context())

		p := peers[0]
		if _, err := p.Call(t.Context(), callee, MsgHash, nil); err != base.ErrNoAddress {
			t.Errorf("a node without an address: %v", err)
		}
		p.RecordAddress(callee, "host1:1")
		if _, err := p.Call(t.Context(), callee, MsgSecrets+1, nil); !errors.As(err, new(*transport.RemoteError)) {
			t.Errorf("a call of a later release: %v", err)
		}
		for _, removed := range []bool{false, true} {
			answer, err := p.Call(t.Context(), callee, MsgHash, []byte("from "))
			if answered := err == nil && string(answer) == "from "+string(caller); answered == removed {
				t.Errorf("removed %v: %q, %v", removed, answer, err)
			}
			if r, err := p.Report(t.Context(), callee); err != nil || r.Term != 9 {
				t.Errorf("removed %v: the report is %+v, %v", removed, r, err)
			}
			if _, err := p.Call(t.Context(), callee, MsgMember, nil); err != nil {
				t.Errorf("removed %v: the question about a member: %v", removed, err)
			}
			for _, kind := range []Kind{MsgStream, MsgHash} { // MsgHash is not a one-way kind, so it is dropped
				if _, err := p.Send(t.Context(), callee, kind, nil); err != nil {
					t.Fatal(err)
				}
			}
			synctest.Wait()
			if len(received) != 1 {
				t.Errorf("removed %v: %d one-way messages have arrived in all", removed, len(received))
			}
			log.Apply(1, fsm.RemoveMember{Node: caller})
		}
	})
}

func TestAddressLookupDoesNotTakeStateLock(t *testing.T) {
	env := fake.Env("me", fake.NewClock())
	m := replica.New(env)
	log := fake.NewLog(t, m, "me")
	log.Register("me", 1)
	log.AddMember(1, "other", member.Voter)
	_, ports := fake.Ports(t, 1)
	p, err := New(env, view.New("me", m, nil), timing.New(), ports[0], raft.NewInmemStore())
	if err != nil {
		t.Fatal(err)
	}
	fake.RunWhileStateLocked(m, func() {
		if addr := p.Address("other"); addr != "other:1" {
			t.Fatalf("raft dials %q", addr)
		}
	})
}
