package raftguard

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

func TestFailedAppendBlocksUntilFollowerReturnsOrReplicationStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var (
			a       *appendBackoff
			stop    context.CancelFunc
			deposed atomic.Bool
		)
		for reason, happen := range map[string]func(){
			"the follower answers":  func() { a.markReachable("n2") },
			"the leader steps down": func() { deposed.Store(true) },
			"the node is shut down": func() { stop() },
		} {
			var ctx context.Context
			ctx, stop = context.WithCancel(t.Context())
			deposed.Store(false)
			a = newAppendBackoff(ctx, func(raft.ServerID, uint64) bool { return !deposed.Load() })
			var returned atomic.Bool
			go func() {
				a.waitForFollower("n2", 7)
				returned.Store(true)
			}()
			synctest.Wait()
			a.markReachable("n3")
			time.Sleep(time.Minute) // virtual time
			if returned.Load() {
				t.Errorf("the append returns before %s", reason)
			}
			happen()
			time.Sleep(2 * followerPollInterval)
			if !returned.Load() {
				t.Errorf("the append still waits after %s", reason)
			}
			stop()
		}
	})
}
