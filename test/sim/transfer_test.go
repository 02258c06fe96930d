package sim

import (
	"bytes"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"moniker/fsm/member"
)

// tamperedSnapshots lets a test change the next snapshot that a node opens.
type tamperedSnapshots struct {
	raft.SnapshotStore
	used   atomic.Bool
	change func(*raft.SnapshotMeta, io.Reader) io.Reader
}

func (s *tamperedSnapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	meta, source, err := s.SnapshotStore.Open(id)
	if err != nil || s.used.Swap(true) {
		return meta, source, err
	}
	return meta, struct {
		io.Reader
		io.Closer
	}{s.change(meta, source), source}, nil
}

// behindBySnapshot returns a cluster whose third node is down and needs a snapshot. The first node
// leads, and change gets the first snapshot that it sends after the third has been started.
func behindBySnapshot(t *testing.T, change func(*raft.SnapshotMeta, io.Reader) io.Reader) (c *Cluster, start func()) {
	c = NewTuned(t, 3, snapshotByHand)
	leader, behind := c.Nodes[0], c.Nodes[2]
	tampered := &tamperedSnapshots{SnapshotStore: leader.disk.snaps, change: change}
	tampered.used.Store(true)
	synctest.Wait() // no goroutine of the node uses its disk
	leader.disk.snaps = tampered
	behind.Crash()
	c.giveAPast()
	return c, func() {
		tampered.used.Store(false)
		behind.Start()
	}
}

// TestLateSnapshotChangesNothing delays the one connection that has a snapshot from before two
// joins. The leader sends it again, and the first copy arrives when the follower has caught up.
func TestLateSnapshotChangesNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var c *Cluster
		c, start := behindBySnapshot(t, func(_ *raft.SnapshotMeta, r io.Reader) io.Reader {
			c.Net.SetLatency("n1", "n3", 20*time.Second)
			time.AfterFunc(time.Microsecond, func() { c.Net.SetLatency("n1", "n3", 0) })
			return r
		})
		defer c.Close()
		late := c.Nodes[2]
		c.Join(member.Voter)
		c.Join(member.Voter)
		c.AwaitVoters(4)
		start()
		c.Await("n3 serves", late.Serves)
		time.Sleep(30 * time.Second) // virtual time
		if got := late.Counts(); got.Voters != 5 || got.SnapshotsInstalled != 1 {
			t.Errorf("n3 counts %d voters of 5, and has installed %d snapshots", got.Voters, got.SnapshotsInstalled)
		}
		sameState(t, c)
	})
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(b []byte) (int, error) { return f(b) }

// TestLeaderThatFreezesDuringASnapshotIsReplaced stops the leader in the middle of a snapshot. Its
// connection stays open, and the receiver is needed for a majority.
func TestLeaderThatFreezesDuringASnapshotIsReplaced(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		frozen, thaw := make(chan struct{}), make(chan struct{})
		var c *Cluster
		c, start := behindBySnapshot(t, func(meta *raft.SnapshotMeta, r io.Reader) io.Reader {
			return io.MultiReader(io.LimitReader(r, meta.Size/2), readerFunc(func([]byte) (int, error) {
				c.Isolate(c.Nodes[0])
				close(frozen)
				<-thaw
				return 0, io.ErrUnexpectedEOF
			}))
		})
		defer c.Close()
		defer close(thaw)
		start()
		<-frozen
		acceptsWithin(t, c.Nodes[1], 4*time.Second) // less than the time after which the stream is closed
	})
}

// TestSnapshotThatDoesNotOpenReplacesNoLog sends a follower a snapshot with other bytes than the
// leader has stored. The follower dies as soon as it has refused or stored it.
func TestSnapshotThatDoesNotOpenReplacesNoLog(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		sent := make(chan struct{})
		c, start := behindBySnapshot(t, func(meta *raft.SnapshotMeta, _ io.Reader) io.Reader {
			close(sent)
			return bytes.NewReader(make([]byte, meta.Size))
		})
		defer c.Close()
		behind := c.Nodes[2]
		start()
		<-sent
		time.Sleep(time.Millisecond) // virtual time; the leader waits longer before it tries again
		behind.Crash()
		behind.Start()
		c.Await("n3 serves", behind.Serves)
		sameState(t, c)
	})
}
