package peer

import (
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"

	"moniker/cluster/internal/fake"
	"moniker/cluster/internal/replica"
	"moniker/cluster/internal/view"
	"moniker/transport"
)

// A lagging member does not know a new node yet and refuses its connection. The new node must not conclude that it
// was removed, even while its raft reports a last index of zero. Raft briefly reports zero after restoring its first
// snapshot or storing its first entries.
func TestNodeRefusedByLaggingMemberDoesNotAssumeItWasRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, log := replica.New(fake.Env("me", fake.NewClock())), raft.NewInmemStore()
		n, v := fake.NewLog(t, m, "me"), view.New("me", m, log)
		v.SetRaft(fake.Raft(t, "me"))
		if refusalImpliesRemoval(v, transport.UnknownPeerError{AbsentAt: n.Index}) {
			t.Error("the entries of its state do not count")
		}
		if err := log.StoreLog(&raft.Log{Index: 10}); err != nil || refusalImpliesRemoval(v, transport.UnknownPeerError{AbsentAt: 10}) {
			t.Error("the entries of its store do not count", err)
		}
		if !refusalImpliesRemoval(v, transport.UnknownPeerError{AbsentAt: 11}) {
			t.Error("a member that is ahead of it is not believed")
		}
	})
}
