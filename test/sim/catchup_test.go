package sim

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"moniker/fsm"
)

// The followers crash alternately, so the leader's quorum always depends on the follower that has just restarted. The
// downtimes vary, so that the restarts fall at different points in Raft's longest retry backoff.
func TestRestartedFollowerReceivesEntriesImmediately(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		for downtime := 40 * time.Second; downtime < 52*time.Second; downtime += 3 * time.Second {
			leader := c.Leader()
			followers := c.Others(leader)
			followers[0].Crash()
			time.Sleep(downtime) // virtual time
			followers[0].Start()
			time.Sleep(time.Second)
			followers[1].Crash()
			began := time.Now()
			if err := leader.Do(fsm.SetMotd{Text: downtime.String()}); err != nil {
				t.Fatal(err)
			}
			if took := time.Since(began); took > time.Second {
				t.Errorf("after a follower was away for %v, a command took %v", downtime, took)
			}
			followers[1].Start()
			c.Await("the other follower serves", followers[1].IsServing)
		}
		awaitSameState(t, c)
	})
}

// The leader must stop retrying a dead follower once the follower is removed or the leader steps down.
func TestHeartbeatsToDeadFollowerStopAfterRemovalOrStepDown(t *testing.T) {
	t.Parallel()
	for name, event := range map[string]func(c *Cluster, leader, dead *Node){
		"it is removed":         func(c *Cluster, leader, dead *Node) { c.must(leader.Do(fsm.RemoveMember{Node: dead.ID})) },
		"the leader steps down": func(c *Cluster, leader, dead *Node) { c.Others(leader, dead)[0].Crash() },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				logs := &logCollector{level: hclog.Debug}
				c := NewWithLoggers(t, 3, nil, logs.logger)
				defer c.Close()
				leader := c.Leader()
				dead := c.Others(leader)[0]
				callsInHalfAMinute := func() int {
					before := len(logs.nodeLines(leader.Name))
					time.Sleep(30 * time.Second) // virtual time
					return len(matchingLines(logs.nodeLines(leader.Name)[before:], "failed to heartbeat"))
				}
				dead.Crash()
				if callsInHalfAMinute() == 0 {
					t.Fatal("the leader logs no failed heartbeat")
				}
				event(c, leader, dead)
				time.Sleep(30 * time.Second)
				if callsInHalfAMinute() > 0 {
					t.Error("the leader still sends heartbeats")
				}
			})
		})
	}
}

// A follower dies while receiving a snapshot. When it restarts, it must receive the snapshot without waiting for
// Raft's retry backoff.
func TestRestartedFollowerReceivesSnapshotImmediately(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewWithRaftTuning(t, 3, raiseSnapshotThreshold)
		defer c.Close()
		follower := c.Others(c.Leader())[0]
		for downtime := 40 * time.Second; downtime < 52*time.Second; downtime += 3 * time.Second {
			follower.Crash()
			c.forceSnapshots()
			follower.Start()
			follower.FillDisk()
			c.Await("it has died of the snapshot", func() bool { return !follower.Running() })
			follower.DiskFull = false
			time.Sleep(downtime) // virtual time
			follower.Start()
			time.Sleep(time.Second)
			if follower.Counts().SnapshotsInstalled != 1 {
				t.Errorf("a follower that was away for %v has no snapshot after a second", downtime)
			}
		}
	})
}
