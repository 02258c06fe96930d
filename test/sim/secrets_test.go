package sim

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"moniker/cluster"
	"moniker/fsm"
	"moniker/fsm/member"
)

// Two nodes join as non-voters and therefore do not receive the CA's key. After their promotion they must be able to
// admit new nodes.
func TestPromotedNodesAcceptJoinsAfterBootstrapNodeIsRemoved(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 1)
		defer c.Close()
		first := c.Nodes[0]
		late := []*Node{c.Join(member.NonVoter), c.Join(member.NonVoter)}
		for _, n := range late {
			c.must(first.Do(fsm.SetRole{Node: n.ID, Role: member.Voter}))
		}
		c.AwaitVoters(3)
		c.Await("another node leads", func() bool { return late[0].Lead(t.Context(), late[0].ID) == nil })
		c.must(late[0].Do(fsm.RemoveMember{Node: first.ID}))
		c.Await("the first node has stopped", func() bool { return !first.Running() })
		c.Nodes = late
		c.Join(member.Voter)
		c.AwaitVoters(3)
	})
}

// TestHostKeysReachAllNodes changes the host keys while a node is down.
func TestHostKeysReachAllNodes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		down := c.Nodes[2]
		down.Crash()
		c.Leader()
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		missing, err := c.Nodes[1].SetHostKeys(ctx, cluster.HostKeys{Now: []byte("old"), Next: []byte("new")})
		if err != nil || len(missing) != 1 || missing[0] != "n3" {
			t.Errorf("without the new keys are %v, %v", missing, err)
		}
		down.Start()
		c.Await("all nodes have the new keys", func() bool {
			for _, n := range c.Nodes {
				if string(n.Node.HostKeys().Next) != "new" {
					return false
				}
			}
			return true
		})
	})
}
