package leader

import (
	"testing"

	"moniker/cluster/internal/fake"
	"moniker/cluster/internal/peer"
	"moniker/cluster/internal/replica"
	"moniker/cluster/internal/view"
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/fsm/wire"
)

// newTestForwarder returns the Forwarder of a node that leads, with its batcher.
func newTestForwarder(t *testing.T) (*fake.Log, *Forwarder, *batcher) {
	return newForwarderWithMachine(t, replica.New(fake.Env("me", fake.NewClock())))
}

func newForwarderWithMachine(t *testing.T, m *replica.Machine) (*fake.Log, *Forwarder, *batcher) {
	env := fake.Env("me", fake.NewClock())
	f, b := &Forwarder{env: env, view: view.New("me", m, nil), leadership: new(Leadership)}, batcherWithDueTick()
	f.leadership.current.Store(b)
	return fake.NewLog(t, m, "me"), f, b
}

func TestNodesForwardOnlyTheirOwnProposals(t *testing.T) {
	n, f, l := newTestForwarder(t)
	const mine, other = id.Incarnation(11), id.Incarnation(12)
	n.Register("me", mine)
	n.AddMember(mine, "other", member.Voter)
	n.Register("other", other)
	stream := func(from id.Incarnation, c fsm.Command) []byte {
		return fsm.Proposal{From: from, Number: 1, Command: c}.Encode(nil)
	}
	for _, c := range []struct {
		name string
		kind peer.Kind
		p    []byte
		want int
	}{
		{"its own stream", peer.MsgStream, stream(mine, fsm.Detach{}), 1},
		{"two of its own", peer.MsgStream, append(stream(mine, fsm.Detach{}), stream(mine, fsm.Detach{})...), 2},
		{"another's stream", peer.MsgStream, stream(other, fsm.Detach{}), 0},
		{"another's behind its own", peer.MsgStream, append(stream(mine, fsm.Detach{}), stream(other, fsm.Detach{})...), 0},
		{"its renewal", peer.MsgUrgent, encodeWithoutSequenceNumber(fsm.Renew{Incarnation: mine, Counter: 1}), 1},
		{"another's renewal", peer.MsgUrgent, encodeWithoutSequenceNumber(fsm.Renew{Incarnation: other, Counter: 1}), 0},
		{"its exit", peer.MsgUrgent, encodeWithoutSequenceNumber(fsm.Exit{Incarnation: mine}), 1},
		{"another's exit", peer.MsgUrgent, encodeWithoutSequenceNumber(fsm.Exit{Incarnation: other}), 0},
		{"its registration", peer.MsgUrgent, encodeWithoutSequenceNumber(fsm.Register{Node: "me", Incarnation: 13}), 1},
		{"another's registration", peer.MsgUrgent, encodeWithoutSequenceNumber(fsm.Register{Node: "other", Incarnation: 13}), 0},
		{"a tick", peer.MsgUrgent, encodeWithoutSequenceNumber(fsm.Tick{}), 0},
		{"a leader's start", peer.MsgUrgent, encodeWithoutSequenceNumber(fsm.LeaderStart{Node: "me"}), 0},
		{"a founding", peer.MsgUrgent, encodeWithoutSequenceNumber(fsm.Bootstrap{Cluster: "c", Node: "me", Name: "me"}), 0},
		{"a renewal as a stream", peer.MsgStream, encodeWithoutSequenceNumber(fsm.Renew{Incarnation: mine, Counter: 1}), 0},
		{"a stream as urgent", peer.MsgUrgent, stream(mine, fsm.Detach{}), 0},
		{"cut short", peer.MsgStream, stream(mine, fsm.Detach{})[:5], 0},
		{"of an unknown kind", peer.MsgStream, append([]byte{250}, stream(mine, fsm.Detach{})[1:]...), 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			l.urgent, l.queue = nil, nil
			f.receive("me", c.kind, c.p)
			if got := len(l.urgent) + len(l.queue); got != c.want {
				t.Errorf("%d were taken, want %d", got, c.want)
			}
		})
	}
}

func FuzzForwardedProposals(f *testing.F) {
	f.Add(encodePost(1, 10))
	f.Add(append(encodePost(1, 10), encodePost(2, 10)...))
	f.Fuzz(func(t *testing.T, b []byte) {
		_, forwarder, l := newTestForwarder(t)
		forwarder.receive("me", peer.MsgStream, b)
		for _, p := range l.queue {
			d := wire.NewDecoder(p)
			fsm.DecodeProposal(d)
			if d.Done() != nil {
				t.Fatalf("took %x", p)
			}
		}
	})
}

func TestForwardingDoesNotWaitForStateLock(t *testing.T) {
	m := replica.New(fake.Env("me", fake.NewClock()))
	n, f, b := newForwarderWithMachine(t, m)
	n.Register("me", inc)
	fake.RunWhileStateLocked(m, func() {
		f.receive("me", peer.MsgStream, encodePost(1, 10))
		f.receive("me", peer.MsgUrgent, encodeWithoutSequenceNumber(fsm.Renew{Incarnation: inc, Counter: 1}))
		if ks, _ := nextEntryCommandKinds(t, b, 0); len(ks) != 2 {
			t.Errorf("the next entry has %v", ks)
		}
	})
}
