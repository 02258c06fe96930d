package sim

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"moniker/cluster"
	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/fsm/setting"
	"moniker/test/support/memarchive"
)

// archiveFixture is a cluster that holds only 20 messages per room in memory, with a user logged in on its first
// node.
type archiveFixture struct {
	*Cluster
	t    *testing.T
	seat *cluster.Seat
	want []string // texts of all messages that were posted and not deleted
}

func withArchiveFixture(t *testing.T, nodes int, test func(a *archiveFixture)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a := &archiveFixture{Cluster: New(t, nodes), t: t}
		defer a.Close()
		a.must(a.Nodes[0].Do(fsm.SetSetting{Name: setting.LimitRoomMessages, Value: 20}))
		a.seat, _ = mustClaimNick(t, a.Nodes[0], alice, "alice")
		test(a)
	})
}

// post posts n messages and returns the ID of the last one.
func (a *archiveFixture) post(n int, filler string) (last id.Event) {
	a.t.Helper()
	var sent []<-chan commandResult
	for range n {
		a.want = append(a.want, fmt.Sprint("line ", len(a.want), " at ", time.Now().UnixMilli(), filler))
		sent = append(sent, postAsync(a.seat, a.want[len(a.want)-1]))
	}
	for _, answer := range sent {
		o := <-answer
		if o.err != nil || o.a.Code != fsm.OK {
			a.t.Fatalf("a post got code %d, %v", o.a.Code, o.err)
		}
		last = o.a.Event
	}
	return last
}

// deleteLast deletes the newest message, whose ID the caller passes as msgID.
func (a *archiveFixture) deleteLast(msgID id.Event) {
	a.t.Helper()
	h := a.seat.Holds()
	a.must(a.Nodes[0].Do(fsm.Amend{Session: h.Session, Token: h.Token, Place: "#lobby", Of: msgID}))
	a.want = a.want[:len(a.want)-1]
}

// compactLog makes the nodes take snapshots and discard the log entries that they have applied.
func (a *archiveFixture) compactLog(nodes ...*Node) {
	a.t.Helper()
	for _, n := range nodes {
		r := n.startedRaft.ReloadableConfig()
		r.TrailingLogs = 1
		a.must(n.startedRaft.ReloadConfig(r))
		for range 2 {
			a.must(a.Leader().Do(fsm.SetMotd{Text: time.Now().String()}))
			time.Sleep(time.Second)
			a.must(n.startedRaft.Snapshot().Error())
		}
	}
}

func (n *Node) memArchive() *memarchive.Archive { return n.ArchiveStore.(*memarchive.Archive) }

// archivedTexts returns the texts of the non-deleted messages in a node's archive.
func (a *archiveFixture) archivedTexts(n *Node) (texts []string, p archival.Page, err error) {
	p, err = n.Archive().Select(a.t.Context(), archival.Query{Everywhere: true, Forward: true, Limit: 1 << 30})
	for _, r := range p.Rows {
		if !r.Deleted() {
			texts = append(texts, r.Text)
		}
	}
	return texts, p, err
}

// awaitCompleteArchives waits until each node's archive contains exactly a.want and reports no loss.
func (a *archiveFixture) awaitCompleteArchives(nodes ...*Node) {
	a.t.Helper()
	for _, n := range nodes {
		a.Await(n.Name+" has all messages", func() bool {
			texts, _, err := a.archivedTexts(n)
			return err == nil && slices.Equal(texts, a.want) && len(n.Archive().Report().Lost) == 0
		})
	}
}

func TestArchiveReflectsAcknowledgedChangeImmediately(t *testing.T) {
	withArchiveFixture(t, 1, func(a *archiveFixture) {
		last := a.post(30, "")
		if texts, _, err := a.archivedTexts(a.Nodes[0]); !slices.Equal(texts, a.want) {
			a.t.Errorf("%d of %d messages, %v", len(texts), len(a.want), err)
		}
		a.deleteLast(last)
		p, err := a.Nodes[0].Archive().Select(a.t.Context(), archival.Query{Everywhere: true, Before: archival.End(last.Index), Limit: 1})
		if err != nil || !p.Rows[0].Deleted() {
			a.t.Errorf("after the deletion: %+v, %v", p, err)
		}
	})
}

func TestNewNodeBackfillsArchiveInPages(t *testing.T) {
	withArchiveFixture(t, 2, func(a *archiveFixture) {
		a.post(300, strings.Repeat("x", 3900))
		a.compactLog(a.Nodes...)
		a.awaitCompleteArchives(a.Join(member.Voter))
	})
}

func TestArchiveServesNoRowsUntilItHasFetchedMissedDeletions(t *testing.T) {
	withArchiveFixture(t, 3, func(a *archiveFixture) {
		last, away := a.post(20, ""), a.Nodes[2]
		a.awaitCompleteArchives(away)
		away.Stop()
		a.deleteLast(last)
		a.post(20, "")
		a.compactLog(a.Nodes[:2]...)
		for _, n := range a.Nodes[:2] {
			n.memArchive().Fail(errors.New("busy"))
		}
		away.Start()
		a.Await("it serves", away.IsServing)
		time.Sleep(time.Minute)
		if texts, _, err := a.archivedTexts(away); !errors.Is(err, archival.ErrIncomplete) || !strings.Contains(away.Archive().Report().Waits, "busy") {
			a.t.Fatalf("%d messages, %v, %+v", len(texts), err, away.Archive().Report())
		}
		a.Nodes[1].memArchive().Fail(nil)
		a.awaitCompleteArchives(away)
	})
}

func TestMessagesNotYetArchivedSurviveCrash(t *testing.T) {
	withArchiveFixture(t, 1, func(a *archiveFixture) {
		n := a.Nodes[0]
		a.post(20, "")
		n.memArchive().Fail(errors.New("no space left on device"))
		a.post(20, "")
		if err := n.startedRaft.Snapshot().Error(); err == nil || !strings.Contains(n.Archive().Report().Trouble, "no space") {
			a.t.Fatalf("a snapshot of messages that no archive has: %v, %+v", err, n.Archive().Report())
		}
		n.Crash()
		n.memArchive().Fail(nil)
		n.Start()
		a.awaitCompleteArchives(n)
	})
}

func TestFailingArchiveDoesNotBlockSnapshotIfPeersHaveTheMessages(t *testing.T) {
	withArchiveFixture(t, 3, func(a *archiveFixture) {
		n := a.Nodes[2]
		n.memArchive().Fail(errors.New("no space left on device"))
		a.post(20, "")
		a.must(n.Do(fsm.SetMotd{Text: "an entry that changes no row"}))
		var cut id.Index
		n.View(func(s *fsm.State) { cut = s.Applied() })
		a.must(n.startedRaft.Snapshot().Error())
		if stored := max(a.Nodes[0].memArchive().Coverage().Through, a.Nodes[1].memArchive().Coverage().Through); stored < cut {
			a.t.Errorf("the log is cut at %d, but after a crash the other archives end at %d", cut, stored)
		}
		n.Crash()
		n.memArchive().Fail(nil)
		n.Start()
		a.awaitCompleteArchives(n)
	})
}

// sizeLimitedStore is an archive store that reports a full disk beyond 30 rows.
type sizeLimitedStore struct{ *memarchive.Archive }

func (s sizeLimitedStore) Write(b archival.Batch, coverage archival.Coverage) error {
	if len(b.Rows) > 0 && s.Size().Messages+int64(len(b.Rows)) > 30 {
		return errors.New("the disk is full")
	}
	return s.Archive.Write(b, coverage)
}

func TestErasureFreesSpaceInFullArchive(t *testing.T) {
	withArchiveFixture(t, 1, func(a *archiveFixture) {
		n := a.Nodes[0]
		n.Stop()
		n.ArchiveStore = sizeLimitedStore{n.memArchive()}
		n.Start()
		a.Await("it serves", n.IsServing)
		a.seat, _ = mustClaimNick(a.t, n, alice, "alice")
		a.post(30, "")
		a.awaitCompleteArchives(n)
		a.post(1, "")
		if rows := len(n.Backup().archive.Batch.Rows); rows != 31 {
			a.t.Errorf("the backup before the erasure has %d of 31 rows", rows)
		}
		a.must(n.Do(fsm.DeleteRoom{Room: "#lobby"}))
		a.want = nil
		a.post(5, "")
		a.awaitCompleteArchives(n)
	})
}

// scrubTrackingStore is an archive store that tracks whether rows were revised or erased since the last Scrub.
type scrubTrackingStore struct {
	*memarchive.Archive
	dirty atomic.Bool
}

func (s *scrubTrackingStore) Write(b archival.Batch, coverage archival.Coverage) error {
	s.dirty.Store(s.dirty.Load() || b.Revises())
	return s.Archive.Write(b, coverage)
}

func (s *scrubTrackingStore) Scrub(context.Context) error { s.dirty.Store(false); return nil }

func TestArchiveIsScrubbedAfterBackfillingDeletion(t *testing.T) {
	withArchiveFixture(t, 3, func(a *archiveFixture) {
		n, w := a.Nodes[2], &scrubTrackingStore{Archive: new(memarchive.Archive)}
		a.deleteLast(a.post(3, ""))
		a.compactLog(a.Nodes...)
		n.Stop()
		n.ArchiveStore = w
		n.Start()
		a.awaitCompleteArchives(n)
		time.Sleep(time.Second)
		if w.dirty.Load() { // The backfill must have triggered a scrub, because the periodic scrub is not due yet.
			a.t.Error("the archive was not scrubbed")
		}
	})
}

func TestStartFailsIfArchiveIsAheadOfLog(t *testing.T) {
	withArchiveFixture(t, 1, func(a *archiveFixture) {
		n := a.Nodes[0]
		n.Stop()
		a.must(n.memArchive().Write(archival.Batch{}, archival.Coverage{Through: 1000}))
		if err := n.TryStart(); err == nil || !strings.Contains(err.Error(), "recover --from-copy") {
			a.t.Errorf("the start: %v", err)
		}
	})
}

func TestSingleNodeRebuildsArchiveFromLog(t *testing.T) {
	withArchiveFixture(t, 1, func(a *archiveFixture) {
		a.deleteLast(a.post(30, ""))
		a.Nodes[0].memArchive().Fail(archival.ErrDamaged)
		a.post(5, "")
		a.awaitCompleteArchives(a.Nodes[0])
	})
}

func TestOnlyUnrecoverableArchiveGapCanBeMarkedAsLost(t *testing.T) {
	skipUnlessLong(t)
	for _, returns := range []bool{true, false} {
		t.Run(fmt.Sprint("returns=", returns), func(t *testing.T) {
			withArchiveFixture(t, 3, func(a *archiveFixture) {
				a.post(30, "")
				a.compactLog(a.Nodes...)
				n, last := a.Nodes[0], a.Nodes[2]
				last.Stop()
				for _, n := range a.Nodes[:2] {
					n.memArchive().Fail(archival.ErrDamaged)
				}
				time.Sleep(time.Minute)
				if r := n.Archive().Report(); r.Complete() || len(r.Lost) > 0 || !strings.Contains(r.Waits, "only n3 ") {
					a.t.Fatalf("while n3 is down: %+v", r)
				}
				gaps := n.Archive().Report().Gaps
				if err := n.Archive().AcceptLoss(a.t.Context(), gaps); !errors.Is(err, archival.ErrIncomplete) {
					a.t.Fatalf("the loss was accepted while n3 is down: %v", err)
				}
				if returns {
					last.Start()
					a.awaitCompleteArchives(a.Nodes...)
					return
				}
				a.must(n.Do(fsm.RemoveMember{Node: last.ID}))
				time.Sleep(5 * time.Minute)
				if r := n.Archive().Report(); len(r.Lost) > 0 || !slices.Equal(r.Unfillable, gaps) {
					a.t.Fatalf("without an operator: %+v", r)
				}
				a.must(n.Archive().AcceptLoss(a.t.Context(), gaps))
				for _, n := range []*Node{n, a.Nodes[1], a.Join(member.Voter)} {
					a.Await("the loss is accepted", func() bool { return n.Archive().Report().Complete() })
					if texts, p, err := a.archivedTexts(n); !slices.Equal(texts, a.want[10:]) || len(p.Watermarks) != 1 || p.Watermarks[0].After != archival.End(gaps[0].After) {
						a.t.Errorf("%s has %q, floors %v, %v; want what the state has", n.Name, texts, p.Watermarks, err)
					}
				}
				a.AwaitVoters(3)
				a.Nodes[3].Stop()
				n.memArchive().Fail(archival.ErrDamaged)
				time.Sleep(2 * time.Second)
				a.Await("the old loss needs no word of a node that is down", func() bool { return n.Archive().Report().Complete() })
			})
		})
	}
}

func TestTwoNodesBackfillGapsFromEachOther(t *testing.T) {
	withArchiveFixture(t, 3, func(a *archiveFixture) {
		source := a.Nodes[0]
		for _, away := range a.Nodes[1:] {
			away.Stop()
			a.post(20, "")
			a.compactLog(a.Others(away)...)
			for _, n := range a.Others(away) {
				n.memArchive().Fail(errors.New("busy"))
			}
			away.Start()
			a.Await("it has a gap", func() bool { return away.IsServing() && len(away.Archive().Report().Gaps) > 0 })
			away.memArchive().Fail(errors.New("busy"))
			source.memArchive().Fail(nil)
		}
		a.Await("a leader", source.IsServing)
		source.Stop()
		for _, n := range a.Nodes[1:] {
			n.memArchive().Fail(nil)
		}
		a.awaitCompleteArchives(a.Nodes[1:]...)
	})
}

func TestArchiveComparisonRepairsMissingAndStaleRows(t *testing.T) {
	withArchiveFixture(t, 3, func(a *archiveFixture) {
		last, n := a.post(20, ""), a.Nodes[1]
		a.awaitCompleteArchives(n)
		stale, _, _ := n.memArchive().Changes(a.t.Context(), id.Event{}, archival.End(last.Index), 1<<30)
		a.deleteLast(last)
		a.awaitCompleteArchives(n)
		covered := n.memArchive().Coverage()
		stale.Rows = stale.Rows[5:]
		a.must(errors.Join(n.memArchive().Rebuild(a.t.Context()), n.memArchive().Write(stale, covered)))
		a.awaitCompleteArchives(n)
	})
}

func TestRowsOfOneNodeReachAllNodesInOneComparison(t *testing.T) {
	skipUnlessLong(t)
	withArchiveFixture(t, 5, func(a *archiveFixture) {
		last := a.post(20, "")
		a.awaitCompleteArchives(a.Nodes...)
		for _, n := range a.Nodes[1:] {
			fewer, _, _ := n.memArchive().Changes(a.t.Context(), id.Event{}, archival.End(last.Index), 1<<30)
			fewer.Rows = fewer.Rows[5:]
			covered := n.memArchive().Coverage()
			a.must(errors.Join(n.memArchive().Rebuild(a.t.Context()), n.memArchive().Write(fewer, covered)))
		}
		began := time.Now()
		a.awaitCompleteArchives(a.Nodes...)
		if took := time.Since(began); took > 70*time.Second {
			a.t.Errorf("the rows took %v to spread, although nodes compare every minute", took)
		}
	})
}

// readOnlyStore is an archive store that refuses new rows, and counts the pages that are read from it.
type readOnlyStore struct {
	*memarchive.Archive
	pages *atomic.Int64
}

func (s readOnlyStore) Write(b archival.Batch, coverage archival.Coverage) error {
	if len(b.Rows) > 0 {
		return errors.New("the disk is full")
	}
	return s.Archive.Write(b, coverage)
}

func (s readOnlyStore) Changes(ctx context.Context, after, through id.Event, bytes int) (archival.Batch, id.Event, error) {
	s.pages.Add(1)
	return s.Archive.Changes(ctx, after, through, bytes)
}

func TestStuckArchiveIsNotCopiedAtEachComparison(t *testing.T) {
	withArchiveFixture(t, 3, func(a *archiveFixture) {
		last, n := a.post(20, ""), a.Nodes[2]
		a.awaitCompleteArchives(n)
		n.Stop()
		writable := n.ArchiveStore
		stuck := readOnlyStore{n.memArchive(), new(atomic.Int64)}
		n.ArchiveStore = stuck
		n.Start()
		a.deleteLast(last)
		time.Sleep(90 * time.Second)

		stuck.pages.Store(0)
		time.Sleep(time.Minute)
		if pages := stuck.pages.Load(); pages != 1 {
			a.t.Errorf("%d pages of the stuck archive were read in a minute, want one for its checksums", pages)
		}
		n.Stop()
		n.ArchiveStore = writable
		n.Start()
		a.awaitCompleteArchives(n)
	})
}

func TestPostsBlockWhileMajorityOfArchivesLag(t *testing.T) {
	skipUnlessLong(t)
	withArchiveFixture(t, 3, func(a *archiveFixture) {
		big := strings.Repeat("\U0001f600", 3950)
		a.Nodes[0].memArchive().Fail(errors.New("no space left on device"))
		for range 12 { // a lagging minority causes no backpressure
			a.post(100, big)
		}
		a.Nodes[1].Stop()
		a.Await("a leader", func() bool { return a.Nodes[0].Do(fsm.SetMotd{Text: time.Now().String()}) == nil })
		o := <-postAsync(a.seat, big)
		for ; o.err == nil && a.Nodes[0].Archive().Report().Queued < 90; o = <-postAsync(a.seat, big) {
			a.want = append(a.want, big)
			time.Sleep(10 * time.Millisecond)
		}
		if !errors.Is(o.err, cluster.ErrBusy) {
			a.t.Fatalf("with a full queue a post got code %d, %v", o.a.Code, o.err)
		}
		held := postAsync(a.seat, "held")
		mustClaimNick(a.t, a.Nodes[0], mallory, "mallory") // logins bypass the backpressure
		if len(held) > 0 {
			a.t.Fatalf("the post was not held: %+v", <-held)
		}
		a.Nodes[0].memArchive().Fail(nil)
		if o := <-held; o.err != nil {
			a.t.Fatal(o.err)
		}
		a.want = append(a.want, "held")
		a.awaitCompleteArchives(a.Nodes[0], a.Nodes[2])
	})
}

func TestSingleNodeBackfillsFromLogAfterArchiveQueueOverflow(t *testing.T) {
	skipUnlessLong(t)
	withArchiveFixture(t, 1, func(a *archiveFixture) {
		n, h, big := a.Nodes[0], a.seat.Holds(), strings.Repeat("\U0001f600", 4000)
		n.memArchive().Fail(errors.New("no space left on device"))
		for len(n.Archive().Report().Gaps) == 0 { // Node.Do bypasses the backpressure
			a.must(n.Do(fsm.Post{Session: h.Session, Token: h.Token, Room: "#lobby", Text: big}))
			a.want = append(a.want, big)
		}
		n.memArchive().Fail(nil)
		a.awaitCompleteArchives(n)
	})
}

func TestCopyOfArchiveMatchesSnapshotDespiteConcurrentWrites(t *testing.T) {
	withArchiveFixture(t, 1, func(a *archiveFixture) {
		last, n := a.post(300, strings.Repeat("x", 3900)), a.Nodes[0]
		var copied memarchive.Archive
		batches := 0
		image, c, err := n.Archive().Copy(a.t.Context(), func(b archival.Batch) error {
			batches++
			if batches < 6 { // write concurrently with the copy
				a.deleteLast(last)
				last = a.post(2, "")
			}
			return copied.Write(b, archival.Coverage{})
		})
		a.must(err)
		var snapshot strings.Builder
		a.must(cluster.WriteSnapshot(&snapshot, image))
		state, err := cluster.ReadSnapshot(strings.NewReader(snapshot.String()))
		a.must(err)
		p, _ := copied.Select(a.t.Context(), archival.Query{Everywhere: true, Forward: true, Limit: 1 << 30})
		if c.Through != state.Applied() || len(p.Rows) <= 300 {
			a.t.Fatalf("%d rows through %d, for a state at %d", len(p.Rows), c.Through, state.Applied())
		}
		for i, m := range state.History().Last("#lobby", 10) {
			if r := p.Rows[len(p.Rows)-10+i]; !reflect.DeepEqual(r.Message, m) {
				a.t.Errorf("the copy has %v %.20q, and the state %v %.20q", r.ID, r.Text, m.ID, m.Text)
			}
		}
	})
}

func TestExistingHistoryIsArchivedOnUpgradeFromFeatureLevel2(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a := &archiveFixture{Cluster: NewAtFeatureLevel(t, 3, 2), t: t}
		defer a.Close()
		a.seat, _ = mustClaimNick(t, a.Nodes[0], alice, "alice")
		a.deleteLast(a.post(20, ""))
		if _, _, err := a.archivedTexts(a.Nodes[0]); !errors.Is(err, archival.ErrNone) {
			t.Fatalf("at level 2: %v", err)
		}
		away := a.Nodes[2]
		away.upgrade()
		a.Await("it has registered", away.IsServing)
		away.Stop()
		a.Nodes[0].upgrade()
		a.Nodes[1].upgrade()
		a.awaitReady(a.Nodes[:2]...)
		a.compactLog(a.Nodes[:2]...)
		away.Start()
		a.awaitCompleteArchives(a.Nodes...)
	})
}
