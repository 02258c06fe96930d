package cluster

import (
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"

	"moniker/transport"
)

// Raft's last index is zero here, as it is for a moment when a new node has restored its first snapshot
// or stored its first entries. A member that lags refuses the node meanwhile.
func TestNewNodeDoesNotTakeALaggingMemberForItsRemoval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, log := newTestNode(t), raft.NewInmemStore()
		n.raft, n.config.Store.Log = newFollower(t).raft, log
		n.startedRaft.Store(n.raft)
		if n.wasForgotten(transport.StrangerError{AbsentAt: n.index}) {
			t.Error("the entries of its state do not count")
		}
		if err := log.StoreLog(&raft.Log{Index: 10}); err != nil || n.wasForgotten(transport.StrangerError{AbsentAt: 10}) {
			t.Error("the entries of its store do not count", err)
		}
		if !n.wasForgotten(transport.StrangerError{AbsentAt: 11}) {
			t.Error("a member that is ahead of it is not believed")
		}
	})
}
