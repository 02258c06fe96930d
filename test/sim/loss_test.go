package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"moniker/cluster"
	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/member"
	"moniker/fsm/setting"
)

// restoreWithUnfillableGap compacts the first node's log and replaces its archive with c. It returns when the node
// reports a gap that no member can backfill.
func (a *archiveFixture) restoreWithUnfillableGap(c ArchiveCopy) {
	n := a.Nodes[0]
	a.compactLog(n)
	n.Stop()
	n.ArchiveFile.Restore(c)
	n.Start()
	a.Await("it gives up the search", func() bool { return n.IsServing() && len(n.Archive().Report().Unfillable) > 0 })
	a.seat, _ = mustClaimNick(a.t, n, alice, "alice")
}

func (a *archiveFixture) importBackup(c ArchiveCopy) {
	a.must(a.Nodes[0].Archive().Import(a.t.Context(), c.Coverage, func(put func(archival.Batch) error) error { return put(c.Batch) }))
}

func TestMessagesAfterPermanentArchiveGapStayReadable(t *testing.T) {
	withArchiveFixture(t, 1, func(a *archiveFixture) {
		n := a.Nodes[0]
		a.post(30, "")
		older := n.Backup().archive
		a.deleteLast(a.post(30, ""))
		a.restoreWithUnfillableGap(older)
		a.post(25, "")

		q := archival.Query{Everywhere: true, Limit: 100}
		p, err := n.Archive().Select(a.t.Context(), q)
		if len(p.Rows) != 25 || err != nil {
			a.t.Errorf("%d rows after the gap, %v", len(p.Rows), err)
		}
		if _, err := n.Archive().Select(a.t.Context(), q.Continued(p)); !errors.Is(err, archival.ErrIncomplete) {
			a.t.Errorf("the page before the gap: %v", err)
		}
		a.must(n.Archive().Scrub(a.t.Context()))
		a.compactLog(n)
		joined := a.Join(member.Voter)
		<-joined.Ready()
		b := joined.Backup().archive
		if len(b.Batch.Rows) != 30+20+25 || !slices.Equal(b.Coverage.Gaps, n.Archive().Report().Gaps) {
			a.t.Errorf("the backup of a new node has %d rows, %+v", len(b.Batch.Rows), b.Coverage)
		}
	})
}

func TestBackupImportFillsGapAndPreservesNewerChanges(t *testing.T) {
	withArchiveFixture(t, 1, func(a *archiveFixture) {
		n := a.Nodes[0]
		last := a.post(30, "")
		a.compactLog(n)
		a.compactLog(n)
		backup := n.Backup().archive
		a.deleteLast(last)
		a.post(30, "")
		damaged := n.Backup().archive
		damaged.Batch.Rows = damaged.Batch.Rows[29:]
		damaged.Coverage.Gaps = archival.Ranges{{Through: last.Index}}
		a.restoreWithUnfillableGap(damaged)
		joined := a.Join(member.Voter)
		a.importBackup(backup)
		// Accept only the loss of the entries that restoreWithUnfillableGap wrote.
		a.must(n.Archive().AcceptLoss(a.t.Context(), n.Archive().Report().Lacks().Without(damaged.Coverage.Gaps...)))
		for _, n := range []*Node{n, joined} {
			a.Await("it has all messages", func() bool {
				texts, _, _ := a.archivedTexts(n)
				return slices.Equal(texts, a.want)
			})
		}
	})
}

func TestErasedUserStaysErasedAfterRestoringOlderArchive(t *testing.T) {
	withArchiveFixture(t, 1, func(a *archiveFixture) {
		n := a.Nodes[0]
		a.post(3, "")
		seat, _ := mustClaimNick(a.t, n, mallory, "mallory")
		<-postAsync(seat, "a secret")
		older := n.Backup().archive
		a.must(n.Do(fsm.ForgetUser{Who: mallory}))
		a.restoreWithUnfillableGap(older)
		a.must(n.Archive().AcceptLoss(a.t.Context(), n.Archive().Report().Unfillable))
		if texts, _, err := a.archivedTexts(n); !slices.Equal(texts, a.want) {
			a.t.Errorf("the archive has %q, %v, want %q", texts, err, a.want)
		}
	})
}

func TestStatusReportsArchiveRowsStoredOnOnlyOneNode(t *testing.T) {
	withArchiveFixture(t, 1, func(a *archiveFixture) {
		n := a.Nodes[0]
		a.post(30, "")
		salvaged := n.Backup().archive
		salvaged.Coverage = archival.Coverage{}
		a.restoreWithUnfillableGap(salvaged)
		for _, accepted := range []bool{false, true} {
			if accepted {
				a.must(n.Archive().AcceptLoss(a.t.Context(), n.Archive().Report().Unfillable))
			}
			joined := a.Join(member.NonVoter)
			joined.Stop()
			joined.ArchiveFile.Delete()
			joined.ArchiveFile.SetWriteLatency(time.Second)
			joined.Start()
			a.Await("it serves", joined.IsServing)
			a.Await("the first node may go", func() bool { return len(n.Status(a.t.Context()).OnlyOn(n.ID)) == 0 })
			if rows := joined.Archive().Report().Messages; rows != 30 {
				a.t.Errorf("accepted: %v; the other node has %d of 30 rows", accepted, rows)
			}
			a.must(n.Do(fsm.RemoveMember{Node: joined.ID}))
			joined.Crash()
		}
	})
}

// A new node backfills a group of erasures that all have the same version and do not fit in one RPC. Such a group
// arises when a guest leaves, because a single event erases all of the guest's conversations.
func TestBackfillCopiesErasureBatchLargerThanOneRPC(t *testing.T) {
	skipUnlessLong(t)
	withArchiveFixture(t, 1, func(a *archiveFixture) {
		n, at := a.Nodes[0], a.post(3, "")
		a.compactLog(n)
		var b archival.Batch
		for i := range 5500 {
			b.Erasures = append(b.Erasures, archival.Erasure{Version: at, Place: fmt.Sprintf("%-200d", i), Through: at})
		}
		a.must(n.memArchive().Write(b, n.memArchive().Coverage()))
		joined := a.Join(member.Voter)
		a.awaitCompleteArchives(joined)
		if copied, _, _ := joined.memArchive().Changes(a.t.Context(), id.Event{}, at, 1<<30); len(copied.Erasures) != len(b.Erasures) {
			a.t.Errorf("it has %d of %d erasures", len(copied.Erasures), len(b.Erasures))
		}
	})
}

// copyWithoutMessage returns a copy of the first node's archive in which one message's row is missing and recorded as
// a hole.
func (a *archiveFixture) copyWithoutMessage(at id.Event) ArchiveCopy {
	c := a.Nodes[0].Backup().archive
	i := slices.IndexFunc(c.Batch.Rows, func(r archival.Row) bool { return r.ID == at })
	entry := c.Batch.Rows[i].Version.Index
	c.Batch.Rows = slices.Delete(c.Batch.Rows, i, i+1)
	c.Coverage.Holes = archival.Ranges{{After: entry - 1, Through: entry}}
	return c
}

// When an operator accepts the loss of part of an archive, the intact rows must keep their versions. A backup holds
// those rows under their original versions, so it could not repair them later if the versions changed.
func TestAcceptingArchiveLossLeavesIntactRowsUnchanged(t *testing.T) {
	withArchiveFixture(t, 1, func(a *archiveFixture) {
		n := a.Nodes[0]
		a.post(3, "")
		a.restoreWithUnfillableGap(a.copyWithoutMessage(a.post(1, "")))
		a.must(n.Archive().AcceptLoss(a.t.Context(), n.Archive().Report().Unfillable))
		texts, p, err := a.archivedTexts(n)
		if !slices.Equal(texts, a.want) || (archival.Batch{Rows: p.Rows}).Revises() {
			a.t.Errorf("the archive has %+v, %v, want %q without revisions", p.Rows, err, a.want)
		}
	})
}

func TestBackupAndScrubWorkWhileBackfillWaitsForOfflineNode(t *testing.T) {
	withArchiveFixture(t, 3, func(a *archiveFixture) {
		a.post(30, "")
		a.compactLog(a.Nodes...)
		a.Nodes[2].Stop()
		for _, n := range a.Nodes[:2] {
			n.memArchive().Fail(archival.ErrDamaged)
		}
		time.Sleep(time.Minute)
		if c := a.Nodes[0].Backup().archive.Coverage; len(c.Gaps) == 0 {
			a.t.Errorf("the backup claims %+v", c)
		}
		ctx, cancel := context.WithTimeout(a.t.Context(), time.Minute)
		defer cancel()
		a.must(a.Nodes[0].Archive().Scrub(ctx))
	})
}

func TestLogReplayRestoresMissingPreUpgradeMessage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a := &archiveFixture{Cluster: NewAtFeatureLevel(t, 1, 2), t: t}
		defer a.Close()
		n := a.Nodes[0]
		a.must(n.Do(fsm.SetSetting{Name: setting.LimitRoomMessages, Value: 20}))
		a.seat, _ = mustClaimNick(t, n, alice, "alice")
		early := a.post(3, "")
		n.upgrade()
		a.awaitReady(n)
		a.seat, _ = mustClaimNick(t, n, alice, "alice")
		a.post(30, "")
		damaged := a.copyWithoutMessage(early)
		n.Stop()
		n.ArchiveFile.Restore(damaged)
		n.Start()
		a.awaitCompleteArchives(n)
	})
}

func TestBackupImportRestoresMessageDespiteLostReaction(t *testing.T) {
	withArchiveFixture(t, 1, func(a *archiveFixture) {
		n, h := a.Nodes[0], a.seat.Holds()
		liked := a.post(3, "")
		backup := n.Backup().archive
		a.must(n.Do(fsm.React{Session: h.Session, Token: h.Token, Place: "#lobby", Of: liked, Text: "+", On: true}))
		a.post(30, "")
		a.restoreWithUnfillableGap(a.copyWithoutMessage(liked))
		a.importBackup(backup)
		a.must(n.Archive().AcceptLoss(a.t.Context(), n.Archive().Report().Unfillable))
		if texts, _, err := a.archivedTexts(n); !slices.Equal(texts, a.want) {
			a.t.Errorf("%d of %d messages, %v", len(texts), len(a.want), err)
		}
	})
}

func TestHistorySizeLimitIsNotEnforcedWhileArchiveHasGap(t *testing.T) {
	withArchiveFixture(t, 1, func(a *archiveFixture) {
		n := a.Nodes[0]
		a.post(30, "")
		a.restoreWithUnfillableGap(n.Backup().archive)
		a.post(30, "")
		a.must(n.Do(fsm.SetSetting{Name: setting.RetentionBytes, Value: 5000}))
		time.Sleep(2 * time.Minute)
		if rows := n.Archive().Report().Messages; rows != 60 {
			a.t.Errorf("%d of 60 rows are left", rows)
		}
	})
}

func TestInMemoryMessagesSurviveLongLivedArchiveGap(t *testing.T) {
	withArchiveFixture(t, 1, func(a *archiveFixture) {
		n, h := a.Nodes[0], a.seat.Holds()
		last := a.post(2, "")
		older := n.Backup().archive
		a.deleteLast(last)
		a.must(n.Do(fsm.React{Session: h.Session, Token: h.Token, Place: "#lobby", Of: a.post(10, ""), Text: "+", On: true}))
		a.restoreWithUnfillableGap(older)
		a.post(30, "")
		a.must(n.Archive().AcceptLoss(a.t.Context(), n.Archive().Report().Unfillable))
		if texts, _, err := a.archivedTexts(n); !slices.Equal(texts, a.want) {
			a.t.Errorf("%d of %d messages, %v", len(texts), len(a.want), err)
		}
	})
}

func TestBackupImportDoesNotUndoUnarchivedDeletion(t *testing.T) {
	withArchiveFixture(t, 1, func(a *archiveFixture) {
		n, h := a.Nodes[0], a.seat.Holds()
		older := n.Backup().archive
		secret := a.post(1, "")
		a.must(n.Do(fsm.React{Session: h.Session, Token: h.Token, Place: "#lobby", Of: secret, Text: "+", On: true}))
		backup := n.Backup().archive
		a.deleteLast(secret)
		a.restoreWithUnfillableGap(older)
		a.post(30, "")
		a.importBackup(backup)
		a.must(n.Archive().AcceptLoss(a.t.Context(), n.Archive().Report().Unfillable))
		if texts, _, err := a.archivedTexts(n); !slices.Equal(texts, a.want) {
			a.t.Errorf("the archive has %q, %v, want %q", texts, err, a.want)
		}
	})
}

func TestBackupAndSnapshotSucceedDespiteArchiveGapOnFullDisk(t *testing.T) {
	withArchiveFixture(t, 1, func(a *archiveFixture) {
		n := a.Nodes[0]
		a.post(30, "")
		older := n.Backup().archive
		a.post(5, "")
		a.WrapArchive = func(cluster.ArchiveStore) cluster.ArchiveStore { return sizeLimitedStore{n.memArchive()} }
		a.restoreWithUnfillableGap(older)
		n.Backup()
		a.compactLog(n)
	})
}
