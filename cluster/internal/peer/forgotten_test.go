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

// Raft's last index is zero here, as it is for a moment when a new node has restored its first snapshot
// or stored its first entries. A member that lags refuses the node meanwhile.
func TestNewNodeDoesNotTakeALaggingMemberForItsRemoval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, log := replica.New(fake.Env("me", fake.NewClock())), raft.NewInmemStore()
		n, v := fake.NewLog(t, m, "me"), view.New("me", m, log)
		v.SetRaft(fake.Raft(t, "me"))
		if wasForgotten(v, transport.StrangerError{AbsentAt: n.Index}) {
			t.Error("the entries of its state do not count")
		}
		if err := log.StoreLog(&raft.Log{Index: 10}); err != nil || wasForgotten(v, transport.StrangerError{AbsentAt: 10}) {
			t.Error("the entries of its store do not count", err)
		}
		if !wasForgotten(v, transport.StrangerError{AbsentAt: 11}) {
			t.Error("a member that is ahead of it is not believed")
		}
	})
}
