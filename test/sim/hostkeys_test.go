package sim

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"moniker/cluster"
)

// isolateFollowerDuringRotation isolates a follower and calls rotate with the leader. It returns the follower, which
// is still isolated.
func isolateFollowerDuringRotation(c *Cluster, rotate func(ctx context.Context, leader *Node)) *Node {
	leader := c.Leader()
	behind := c.Others(leader)[0]
	c.Isolate(behind)
	ctx, cancel := context.WithTimeout(c.T.Context(), 2*time.Second)
	defer cancel()
	rotate(ctx, leader)
	return behind
}

func TestNodeFetchesHostKeysAfterPartitionHeals(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		behind := isolateFollowerDuringRotation(c, func(ctx context.Context, leader *Node) {
			_, err := leader.SetHostKeys(ctx, cluster.HostKeys{Now: []byte("new")})
			c.must(err)
		})
		fetch := func(limit time.Duration) error {
			ctx, cancel := context.WithTimeout(t.Context(), limit)
			defer cancel()
			return behind.FetchHostKeys(ctx)
		}
		if err := fetch(time.Second); !errors.Is(err, cluster.ErrNoLeader) {
			t.Errorf("while it is cut off: %v", err)
		}
		c.Net.HealAll()
		if err := fetch(time.Minute); err != nil || string(behind.Node.HostKeys().Now) != "new" {
			t.Errorf("it has the key %q: %v", behind.Node.HostKeys().Now, err)
		}
	})
}

// A node misses a CA rotation and then starts a new rotation. The node need not fetch the current CA first, because a
// new CA is not derived from the previous CA.
func TestNodeThatMissedCARotationCanStartAnother(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3)
		defer c.Close()
		behind := isolateFollowerDuringRotation(c, func(ctx context.Context, leader *Node) {
			_, _, err := leader.RotateCA(ctx)
			c.must(err)
		})
		c.Net.HealAll()
		c.Await("it reads again", func() bool { return behind.Read(t.Context()) == nil })
		c.awaitCA(behind.rotateCA())
	})
}
