package sim

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"moniker/fsm"
)

// TestReturningFollowerGetsEntriesAtOnce takes the followers down in turn, so that the leader needs
// the one that has just come back. The times away cover raft's longest pause between two attempts.
func TestReturningFollowerGetsEntriesAtOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		for away := 40 * time.Second; away < 52*time.Second; away += 3 * time.Second {
			leader := c.Leader()
			followers := c.Others(leader)
			followers[0].Crash()
			time.Sleep(away) // virtual time
			followers[0].Start()
			time.Sleep(time.Second)
			followers[1].Crash()
			began := time.Now()
			if err := leader.Do(fsm.SetMotd{Text: away.String()}); err != nil {
				t.Fatal(err)
			}
			if took := time.Since(began); took > time.Second {
				t.Errorf("after a follower was away for %v, a command took %v", away, took)
			}
			followers[1].Start()
			c.Await("the other follower serves", followers[1].Serves)
		}
		sameState(t, c)
	})
}

// TestLeaderStopsCallingADeadFollower checks that the wait for a follower ends with its reason.
func TestLeaderStopsCallingADeadFollower(t *testing.T) {
	t.Parallel()
	for name, happen := range map[string]func(c *Cluster, leader, dead *Node){
		"it is removed":         func(c *Cluster, leader, dead *Node) { c.must(leader.Do(fsm.RemoveMember{Node: dead.ID})) },
		"the leader steps down": func(c *Cluster, leader, dead *Node) { c.Others(leader, dead)[0].Crash() },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				book := &logbook{level: hclog.Debug}
				c := NewLogged(t, 3, nil, book.of)
				defer c.Close()
				leader := c.Leader()
				dead := c.Others(leader)[0]
				callsInHalfAMinute := func() int {
					before := len(book.get(leader.Name))
					time.Sleep(30 * time.Second) // virtual time
					return len(matching(book.get(leader.Name)[before:], "failed to heartbeat"))
				}
				dead.Crash()
				if callsInHalfAMinute() == 0 {
					t.Fatal("the leader logs no failed heartbeat")
				}
				happen(c, leader, dead)
				time.Sleep(30 * time.Second)
				if callsInHalfAMinute() > 0 {
					t.Error("the leader still sends heartbeats")
				}
			})
		})
	}
}

// TestReturningFollowerGetsASnapshotAtOnce is the same for a follower that has died while it was
// sent a snapshot.
func TestReturningFollowerGetsASnapshotAtOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := NewTuned(t, 3, snapshotByHand)
		defer c.Close()
		follower := c.Others(c.Leader())[0]
		for away := 40 * time.Second; away < 52*time.Second; away += 3 * time.Second {
			follower.Crash()
			c.giveAPast()
			follower.Start()
			follower.FillDisk()
			c.Await("it has died of the snapshot", func() bool { return !follower.Running() })
			follower.Full = false
			time.Sleep(away) // virtual time
			follower.Start()
			time.Sleep(time.Second)
			if follower.Counts().SnapshotsInstalled != 1 {
				t.Errorf("a follower that was away for %v has no snapshot after a second", away)
			}
		}
	})
}
