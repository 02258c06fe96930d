package sim

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"moniker/cluster"
	"moniker/fsm"
	"moniker/fsm/member"
)

// rotateCA returns the fingerprint of the new CA, and checks which nodes do not get it.
func (n *Node) rotateCA(down ...string) string {
	n.c.T.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	ca, missing, err := n.RotateCA(ctx)
	if err != nil || !slices.Equal(missing, down) {
		n.c.T.Errorf("without the new CA are %v, want %v: %v", missing, down, err)
	}
	return ca
}

// awaitCA waits until all nodes serve and use a CA, and only the voters have its key.
func (c *Cluster) awaitCA(ca string) {
	c.T.Helper()
	for _, n := range c.Nodes {
		c.Await(n.Name+" serves", n.Serves)
	}
	c.Await("all nodes have the CA", func() bool {
		return !slices.ContainsFunc(c.Nodes[0].Status(context.Background()).Nodes, func(s cluster.NodeStatus) bool {
			return s.CA.Fingerprint != ca || s.Admits != s.Voter
		})
	})
}

func TestCAIsRotatedWithoutAnElectionAndSurvivesRestarts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 4)
		defer c.Close()
		first, demoted := c.Nodes[0], c.Nodes[3]
		c.must(first.Do(fsm.SetRole{Node: demoted.ID, Role: member.NonVoter}))
		c.AwaitVoters(3)
		if _, _, err := demoted.RotateCA(t.Context()); !errors.Is(err, cluster.ErrNotVoter) {
			t.Errorf("a non-voter answers %v", err)
		}
		before := first.Status(t.Context())
		ca := c.Nodes[1].rotateCA()
		c.awaitCA(ca)
		if after := first.Status(t.Context()); after.Term != before.Term || ca == before.Nodes[0].CA.Fingerprint {
			t.Errorf("before: %+v\nafter: %+v", before, after)
		}
		c.crashAll()
		for _, n := range c.Nodes {
			n.Start()
		}
		c.awaitCA(ca)
	})
}

// TestNodeThatMissedRotationsComesBack has a leader whose key and CA the node does not know.
func TestNodeThatMissedRotationsComesBack(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		down := c.Nodes[2]
		down.Crash()
		c.Leader().rotateCA("n3")
		leads := c.Join(member.Voter)
		c.Await("the new node leads", func() bool { return leads.Lead(t.Context(), leads.ID) == nil })
		ca := leads.rotateCA("n3")
		down.Start()
		c.awaitCA(ca)
	})
}

// TestJoinsOutlastARotation has a token that is made before the rotation, and a node that is admitted
// before it and starts after it.
func TestJoinsOutlastARotation(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 1)
		defer c.Close()
		first, admitted, invited := c.Nodes[0], c.add("n2"), c.add("n3")
		c.enrol(admitted, member.Voter)
		token, cmd, err := cluster.NewToken(member.Voter, time.Hour, "")
		c.must(err)
		c.must(first.Do(cmd))
		ca := first.rotateCA("n2")
		c.must(invited.join(t.Context(), first, token))
		admitted.Start()
		invited.Start()
		c.AwaitVoters(3)
		c.awaitCA(ca)
	})
}

func TestOverlappingRotationsEndWithOneCA(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		var rotating sync.WaitGroup
		for _, n := range c.Nodes {
			rotating.Go(func() { n.rotateCA() })
		}
		rotating.Wait()
		c.awaitCA(c.Nodes[0].Status(t.Context()).Nodes[0].CA.Fingerprint)
	})
}

func TestCAIsRotatedOverLongDistances(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		for i, n := range c.Nodes {
			c.Distance(n, c.Nodes[(i+1)%3], 300*time.Millisecond)
		}
		c.Await("the nodes have adapted", func() bool { return c.Leader().Status(t.Context()).Slow != nil })
		c.awaitCA(c.Others(c.Leader())[0].rotateCA())
	})
}
