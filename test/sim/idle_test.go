package sim

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"moniker/cluster"
	"moniker/cluster/archive"
	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/member"
	"moniker/fsm/setting"
)

// writeCountingStore is an archive file that counts its writes.
type writeCountingStore struct {
	*archive.DB
	writes *atomic.Int64
}

func (s writeCountingStore) Write(b archival.Batch, coverage archival.Coverage) error {
	s.writes.Add(1)
	return s.DB.Write(b, coverage)
}

// withIdleArchives runs test on a cluster whose archive files have stored a few messages.
func withIdleArchives(t *testing.T, nodes int, test func(a *archiveFixture, writes *atomic.Int64)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var writes atomic.Int64
		a := &archiveFixture{t: t, Cluster: NewWithOptions(t, nodes, Options{OpenArchive: func(dir, owner string) (cluster.ArchiveStore, error) {
			db, err := archive.Open(dir, owner, strings.ToLower, hclog.NewNullLogger())
			return writeCountingStore{db, &writes}, err
		}})}
		defer a.Close()
		a.seat, _ = mustClaimNick(t, a.Nodes[0], alice, "alice")
		a.post(5, "")
		a.awaitCompleteArchives(a.Nodes...)
		time.Sleep(7 * time.Second) // the coverage follows the last event
		writes.Store(0)
		test(a, &writes)
	})
}

func TestIdleNodeStoresCoverageOnlyWhenItStops(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes), func(t *testing.T) {
			withIdleArchives(t, nodes, func(a *archiveFixture, writes *atomic.Int64) {
				time.Sleep(15 * time.Second)
				if got := writes.Load(); got != 0 {
					a.t.Errorf("%d writes", got)
				}
				n := a.Nodes[0]
				applied, _ := n.Digest()
				n.Stop()
				if stored := n.ArchiveStore.Coverage().Through; stored < applied {
					a.t.Errorf("after the stop, the archive covers %d of %d entries", stored, applied)
				}
			})
		})
	}
}

// The stored coverage reveals an older copy of raft.db after a crash.
func TestCoverageIsStoredAfterEventWithoutMessage(t *testing.T) {
	withIdleArchives(t, 1, func(a *archiveFixture, _ *atomic.Int64) {
		n := a.Nodes[0]
		before, _ := n.Digest()
		a.must(n.Do(fsm.SetMotd{Text: "hello"}))
		time.Sleep(7 * time.Second)
		if stored := n.ArchiveStore.Coverage().Through; stored <= before {
			a.t.Errorf("the archive covers %d entries, and the event follows entry %d", stored, before)
		}
	})
}

func TestArchiveWorksAfterLongIdleness(t *testing.T) {
	skipUnlessLong(t)
	withIdleArchives(t, 1, func(a *archiveFixture, writes *atomic.Int64) {
		const hours = 5
		n := a.Nodes[0]
		time.Sleep(hours * time.Hour)
		if got := writes.Load(); got > 2*hours {
			a.t.Errorf("%d writes, but a snapshot is due about once an hour", got)
		}
		applied, _ := n.Digest()
		if first := n.FirstIndex(); first < applied/2 {
			a.t.Errorf("the log has the entries %d to %d", first, applied)
		}
		if r := n.Archive().Report(); !r.Complete() || r.Through < applied || r.Queued != 0 || r.Trouble != "" {
			a.t.Errorf("at entry %d the archive reports %+v", applied, r)
		}
		if b := n.Backup().Archive(); len(b.Batch.Rows) != len(a.want) || b.Coverage.Through < applied || len(b.Coverage.Missing()) > 0 {
			a.t.Errorf("at entry %d the backup has %d rows and covers %+v", applied, len(b.Batch.Rows), b.Coverage)
		}

		n.Crash()
		n.Start()
		a.Await("it serves", n.IsServing)
		a.awaitCompleteArchives(n, a.Join(member.Voter))
		if damage, err := n.Archive().Check(a.t.Context()); damage != "" || err != nil {
			a.t.Errorf("the check found %q, %v", damage, err)
		}

		setDurationSetting(a.t, n, setting.RetentionAge, time.Hour)
		a.want = nil
		a.awaitCompleteArchives(a.Nodes...)
	})
}

func TestIdlePeersStoreCoverageForFailingArchive(t *testing.T) {
	withArchiveFixture(t, 3, func(a *archiveFixture) {
		n := a.Nodes[2]
		time.Sleep(10 * time.Second)
		n.ArchiveFile.FailWrites(errors.New("no space left on device"))
		a.must(n.startedRaft.Snapshot().Error())
		time.Sleep(3 * time.Second)
		if n.Archive().Report().Trouble == "" {
			a.t.Error("the failure is no longer reported")
		}
		n.ArchiveFile.FailWrites(nil)
		a.Await("the failure has ended", func() bool { return n.Archive().Report().Trouble == "" })
	})
}
