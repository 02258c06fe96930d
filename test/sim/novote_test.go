package sim

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"moniker/fsm"
)

// The leader has stored the configuration without the removed node, but the other voter has not. AwaitNoVote must not
// succeed yet, because that voter would still need the removed node's vote if the leader failed.
func TestRemovalIsNotReportedBeforeItIsCommitted(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		leader := c.Leader()
		gone, stays := c.Others(leader)[0], c.Others(leader)[1]
		var hangs atomic.Bool
		release := sync.OnceFunc(stays.disk.hang(func(l *raft.Log) bool {
			if l.Type == raft.LogConfiguration {
				hangs.Store(true)
			}
			return hangs.Load()
		}))
		defer release()
		c.must(leader.Do(fsm.RemoveMember{Node: gone.ID}))
		c.Await("the leader has sent the new configuration", hangs.Load)
		if err := awaitPeerNotVoter(leader, gone, 2*time.Second); err == nil {
			t.Fatal("the vote has ended, and only the leader has stored that")
		}
		release()
		c.must(awaitPeerNotVoter(leader, gone, time.Minute))
	})
}
