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

// tamperingSnapshotStore lets a test change the next snapshot that a node opens.
type tamperingSnapshotStore struct {
	raft.SnapshotStore
	used   atomic.Bool
	tamper func(*raft.SnapshotMeta, io.Reader) io.Reader
}

func (s *tamperingSnapshotStore) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	meta, source, err := s.SnapshotStore.Open(id)
	if err != nil || s.used.Swap(true) {
		return meta, source, err
	}
	return meta, struct {
		io.Reader
		io.Closer
	}{s.tamper(meta, source), source}, nil
}

// newClusterWithLaggingNode returns a cluster in which n1 is the leader and n3 is down and needs a snapshot. The
// returned function starts n3. The first snapshot that n1 then sends is passed through tamper.
func newClusterWithLaggingNode(t *testing.T, tamper func(*raft.SnapshotMeta, io.Reader) io.Reader) (c *Cluster, start func()) {
	c = NewWithRaftTuning(t, 3, raiseSnapshotThreshold)
	leader, behind := c.Nodes[0], c.Nodes[2]
	tampered := &tamperingSnapshotStore{SnapshotStore: leader.disk.snaps, tamper: tamper}
	tampered.used.Store(true)
	synctest.Wait() // ensures that no goroutine is using the leader's disk
	leader.disk.snaps = tampered
	behind.Crash()
	c.forceSnapshots()
	return c, func() {
		tampered.used.Store(false)
		behind.Start()
	}
}

// A snapshot that predates two joins is delayed in transit. The leader sends it again, and the first copy arrives
// after the follower has caught up.
func TestDelayedStaleSnapshotIsIgnored(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var c *Cluster
		c, start := newClusterWithLaggingNode(t, func(_ *raft.SnapshotMeta, r io.Reader) io.Reader {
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
		c.Await("n3 serves", late.IsServing)
		time.Sleep(30 * time.Second) // virtual time
		if got := late.Counts(); got.Voters != 5 || got.SnapshotsInstalled != 1 {
			t.Errorf("n3 counts %d voters of 5, and has installed %d snapshots", got.Voters, got.SnapshotsInstalled)
		}
		awaitSameState(t, c)
	})
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(b []byte) (int, error) { return f(b) }

// TestLeaderFrozenDuringSnapshotTransferIsReplaced stops the leader in the middle of a snapshot. Its
// connection stays open, and the receiver is needed for a majority.
func TestLeaderFrozenDuringSnapshotTransferIsReplaced(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		frozen, thaw := make(chan struct{}), make(chan struct{})
		var c *Cluster
		c, start := newClusterWithLaggingNode(t, func(meta *raft.SnapshotMeta, r io.Reader) io.Reader {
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
		mustAcceptCommandWithin(t, c.Nodes[1], 4*time.Second) // shorter than the timeout that closes a stalled stream
	})
}

// A follower receives a snapshot that was corrupted in transit, and crashes right after handling it. It must be able
// to restart.
func TestCorruptSnapshotDoesNotReplaceLog(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		sent := make(chan struct{})
		c, start := newClusterWithLaggingNode(t, func(meta *raft.SnapshotMeta, _ io.Reader) io.Reader {
			close(sent)
			return bytes.NewReader(make([]byte, meta.Size))
		})
		defer c.Close()
		behind := c.Nodes[2]
		start()
		<-sent
		time.Sleep(time.Millisecond) // This is shorter than the leader's delay before it resends the snapshot.
		behind.Crash()
		behind.Start()
		c.Await("n3 serves", behind.IsServing)
		awaitSameState(t, c)
	})
}
