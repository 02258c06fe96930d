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

// rotateCA rotates the CA through n and returns the new fingerprint. It fails the test unless exactly the named nodes
// miss the rotation.
func (n *Node) rotateCA(wantMissing ...string) string {
	n.c.T.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	ca, missing, err := n.RotateCA(ctx)
	if err != nil || !slices.Equal(missing, wantMissing) {
		n.c.T.Errorf("without the new CA are %v, want %v: %v", missing, wantMissing, err)
	}
	return ca
}

// awaitCA waits until all nodes are serving and use the CA with the given fingerprint. It also waits until the
// voters, and no other nodes, hold the CA's private key.
func (c *Cluster) awaitCA(ca string) {
	c.T.Helper()
	for _, n := range c.Nodes {
		c.Await(n.Name+" serves", n.IsServing)
	}
	c.Await("all nodes have the CA", func() bool {
		return !slices.ContainsFunc(c.Nodes[0].Status(context.Background()).Nodes, func(s cluster.NodeStatus) bool {
			return s.CA.Fingerprint != ca || s.Admits != s.Voter
		})
	})
}

func TestCARotationCausesNoElectionAndSurvivesRestart(t *testing.T) {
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

// A node is down during two CA rotations and a join. When it restarts, it knows neither the leader's key nor the
// current CA.
func TestNodeThatMissedCARotationsReconnects(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		offline := c.Nodes[2]
		offline.Crash()
		c.Leader().rotateCA("n3")
		leads := c.Join(member.Voter)
		c.Await("the new node leads", func() bool { return leads.Lead(t.Context(), leads.ID) == nil })
		ca := leads.rotateCA("n3")
		offline.Start()
		c.awaitCA(ca)
	})
}

// One node joins with a token that was created before a CA rotation. Another node is admitted before the rotation and
// starts after it.
func TestPendingJoinsSurviveCARotation(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 1)
		defer c.Close()
		first, admitted, invited := c.Nodes[0], c.addNode("n2"), c.addNode("n3")
		c.addToMembership(admitted, member.Voter)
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

func TestConcurrentRotationsConvergeOnOneCA(t *testing.T) {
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

func TestCARotationSucceedsDespiteHighLatency(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		for i, n := range c.Nodes {
			c.SetRTT(n, c.Nodes[(i+1)%3], 300*time.Millisecond)
		}
		c.Await("the nodes have adapted", func() bool { return c.Leader().Status(t.Context()).Slow != nil })
		c.awaitCA(c.Others(c.Leader())[0].rotateCA())
	})
}
