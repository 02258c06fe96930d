package sim

import (
	"testing"
	"testing/synctest"
	"time"

	"moniker/fsm"
	"moniker/fsm/setting"
)

// A single entry is committed after an idle period. The followers must apply it within 5 ms of the leader, so that
// users on all nodes see a message at the same time.
func TestFollowersApplySingleEntryImmediately(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		for i := range 20 {
			time.Sleep(time.Second)
			leader := c.Leader()
			if err := leader.Do(fsm.SetSetting{Name: setting.LimitRoomMessages, Value: int64(1000 + i)}); err != nil {
				t.Fatal(err)
			}
			index, _ := leader.Digest()
			began := time.Now()
			for _, n := range c.Others(leader) {
				for {
					if at, _ := n.Digest(); at >= index {
						break
					}
					time.Sleep(100 * time.Microsecond)
				}
			}
			if late := time.Since(began); late > 5*time.Millisecond {
				t.Errorf("the followers applied the entry %v after the leader", late)
			}
		}
	})
}

// A leader and one follower are partitioned from the majority, and the follower stores an entry that is never
// committed. Then only the old leader reconnects and learns the new commit index. The follower must not apply its
// stale entry.
func TestDeposedLeaderDoesNotForwardCommitIndex(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 5)
		defer c.Close()
		old := c.Leader()
		follower, majority := c.Others(old)[0], c.Others(old)[1:]
		for _, n := range majority {
			for _, cut := range []*Node{old, follower} {
				c.Net.Cut(n.Name, cut.Name)
				c.Net.Cut(cut.Name, n.Name)
			}
		}
		answer := make(chan error, 1)
		go func() { answer <- old.Do(fsm.SetMotd{Text: "minority"}) }()
		c.Await("the majority commits", func() bool { return majority[0].Do(fsm.SetMotd{Text: "majority"}) == nil })
		before, _ := follower.Digest()
		for _, n := range majority {
			c.Net.Heal(n.Name, old.Name)
			c.Net.Heal(old.Name, n.Name)
		}
		c.must(<-answer)
		time.Sleep(time.Second) // virtual time
		if after, _ := follower.Digest(); after != before {
			t.Fatalf("the follower applied entries %d to %d, but it reaches no leader", before+1, after)
		}
		c.Net.HealAll()
		awaitSameState(t, c)
	})
}
