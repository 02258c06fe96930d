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

// putBack gives the first node another archive, and returns when no member can fill what that lacks.
func (a *archiving) putBack(c ArchiveCopy) {
	n := a.Nodes[0]
	a.cutLog(n)
	n.Stop()
	n.ArchiveFile.Put(c)
	n.Start()
	a.Await("it gives up the search", func() bool { return n.Serves() && len(n.Archive().Report().Unfillable) > 0 })
	a.seat, _ = must(a.t, n, alice, "alice")
}

func (a *archiving) fillFrom(c ArchiveCopy) {
	a.must(a.Nodes[0].Archive().Import(a.t.Context(), c.Coverage, func(put func(archival.Batch) error) error { return put(c.Batch) }))
}

func TestUnfillableGapHidesOlderRowsAndStopsNothingElse(t *testing.T) {
	withArchives(t, 1, func(a *archiving) {
		n := a.Nodes[0]
		a.post(30, "")
		older := n.Backup().archive
		a.deleteLast(a.post(30, ""))
		a.putBack(older)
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
		a.cutLog(n)
		joined := a.Join(member.Voter)
		<-joined.Ready()
		b := joined.Backup().archive
		if len(b.Batch.Rows) != 30+20+25 || !slices.Equal(b.Coverage.Gaps, n.Archive().Report().Gaps) {
			a.t.Errorf("the backup of a new node has %d rows, %+v", len(b.Batch.Rows), b.Coverage)
		}
	})
}

func TestBackupFillsAGapAndKeepsWhatCameSince(t *testing.T) {
	withArchives(t, 1, func(a *archiving) {
		n := a.Nodes[0]
		last := a.post(30, "")
		a.cutLog(n)
		a.cutLog(n)
		backup := n.Backup().archive
		a.deleteLast(last)
		a.post(30, "")
		damaged := n.Backup().archive
		damaged.Batch.Rows = damaged.Batch.Rows[29:]
		damaged.Coverage.Gaps = archival.Ranges{{Through: last.Index}}
		a.putBack(damaged)
		joined := a.Join(member.Voter)
		a.fillFrom(backup)
		a.must(n.Archive().AcceptLoss(a.t.Context(), n.Archive().Report().Lacks().Without(damaged.Coverage.Gaps...))) // entries of putBack
		for _, n := range []*Node{n, joined} {
			a.Await("it has all messages", func() bool {
				texts, _, _ := a.texts(n)
				return slices.Equal(texts, a.want)
			})
		}
	})
}

func TestForgottenPersonDoesNotComeBackWithAnOlderArchive(t *testing.T) {
	withArchives(t, 1, func(a *archiving) {
		n := a.Nodes[0]
		a.post(3, "")
		seat, _ := must(a.t, n, mallory, "mallory")
		<-say(seat, "a secret")
		older := n.Backup().archive
		a.must(n.Do(fsm.ForgetPerson{Who: mallory}))
		a.putBack(older)
		a.must(n.Archive().AcceptLoss(a.t.Context(), n.Archive().Report().Unfillable))
		if texts, _, err := a.texts(n); !slices.Equal(texts, a.want) {
			a.t.Errorf("%q, %v", texts, err)
		}
	})
}

func TestNodeWithTheRemainsOfALossIsNeededUntilTheyAreCopied(t *testing.T) {
	withArchives(t, 1, func(a *archiving) {
		n := a.Nodes[0]
		a.post(30, "")
		salvaged := n.Backup().archive
		salvaged.Coverage = archival.Coverage{}
		a.putBack(salvaged)
		for _, accepted := range []bool{false, true} {
			if accepted {
				a.must(n.Archive().AcceptLoss(a.t.Context(), n.Archive().Report().Unfillable))
			}
			joined := a.Join(member.NonVoter)
			joined.Stop()
			joined.ArchiveFile.Delete()
			joined.ArchiveFile.Slow(time.Second)
			joined.Start()
			a.Await("it serves", joined.Serves)
			a.Await("the first node may go", func() bool { return len(n.Status(a.t.Context()).OnlyOn(n.ID)) == 0 })
			if rows := joined.Archive().Report().Messages; rows != 30 {
				a.t.Errorf("accepted: %v; the other node has %d of 30 rows", accepted, rows)
			}
			a.must(n.Do(fsm.RemoveMember{Node: joined.ID}))
			joined.Crash()
		}
	})
}

// The end of a guest erases all of its conversations with one event.
func TestNewNodeCopiesMoreErasuresOfOneVersionThanFitAMessage(t *testing.T) {
	takesLong(t)
	withArchives(t, 1, func(a *archiving) {
		n, at := a.Nodes[0], a.post(3, "")
		a.cutLog(n)
		var b archival.Batch
		for i := range 5500 {
			b.Erasures = append(b.Erasures, archival.Erasure{Version: at, Place: fmt.Sprintf("%-200d", i), Through: at})
		}
		a.must(n.memory().Write(b, n.memory().Coverage()))
		joined := a.Join(member.Voter)
		a.complete(joined)
		if copied, _, _ := joined.memory().Changes(a.t.Context(), id.Event{}, at, 1<<30); len(copied.Erasures) != len(b.Erasures) {
			a.t.Errorf("it has %d of %d erasures", len(copied.Erasures), len(b.Erasures))
		}
	})
}

// withHole returns the first node's archive without the row of a message.
func (a *archiving) withHole(at id.Event) ArchiveCopy {
	c := a.Nodes[0].Backup().archive
	i := slices.IndexFunc(c.Batch.Rows, func(r archival.Row) bool { return r.ID == at })
	entry := c.Batch.Rows[i].Version.Index
	c.Batch.Rows = slices.Delete(c.Batch.Rows, i, i+1)
	c.Coverage.Holes = archival.Ranges{{After: entry - 1, Through: entry}}
	return c
}

// A backup has these rows under their true versions, and could not repair them under others.
func TestAcceptedLossLeavesSoundRowsAsTheyAre(t *testing.T) {
	withArchives(t, 1, func(a *archiving) {
		n := a.Nodes[0]
		a.post(3, "")
		a.putBack(a.withHole(a.post(1, "")))
		a.must(n.Archive().AcceptLoss(a.t.Context(), n.Archive().Report().Unfillable))
		texts, p, err := a.texts(n)
		if !slices.Equal(texts, a.want) || (archival.Batch{Rows: p.Rows}).Revises() {
			a.t.Errorf("%+v, %v", p.Rows, err)
		}
	})
}

func TestBackupsAndScrubsGoOnWhileAGapWaitsForANodeThatIsDown(t *testing.T) {
	withArchives(t, 3, func(a *archiving) {
		a.post(30, "")
		a.cutLog(a.Nodes...)
		a.Nodes[2].Stop()
		for _, n := range a.Nodes[:2] {
			n.memory().Fail(archival.ErrDamaged)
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

func TestLogFillsAHoleFromBeforeTheArchiveBegan(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a := &archiving{Cluster: NewAtLevel(t, 1, 2), t: t}
		defer a.Close()
		n := a.Nodes[0]
		n.Stop()
		n.Level = fsm.Newest
		n.Start()
		a.Await("it serves", n.Serves)
		a.must(n.Do(fsm.SetSetting{Name: setting.LimitRoomMessages, Value: 20}))
		a.seat, _ = must(t, n, alice, "alice")
		early := a.post(3, "")
		a.must(n.RaiseLevel(t.Context(), 3, alice))
		a.post(30, "")
		damaged := a.withHole(early)
		n.Stop()
		n.ArchiveFile.Put(damaged)
		n.Start()
		a.complete(n)
	})
}

func TestBackupRestoresAMessageWhoseLaterReactionIsLost(t *testing.T) {
	withArchives(t, 1, func(a *archiving) {
		n, h := a.Nodes[0], a.seat.Holds()
		liked := a.post(3, "")
		backup := n.Backup().archive
		a.must(n.Do(fsm.React{Session: h.Session, Token: h.Token, Place: "#lobby", Of: liked, Text: "+", On: true}))
		a.post(30, "")
		a.putBack(a.withHole(liked))
		a.fillFrom(backup)
		a.must(n.Archive().AcceptLoss(a.t.Context(), n.Archive().Report().Unfillable))
		if texts, _, err := a.texts(n); !slices.Equal(texts, a.want) {
			a.t.Errorf("%d of %d messages, %v", len(texts), len(a.want), err)
		}
	})
}

func TestSizeErasesNothingWhileErasedRowsMayCount(t *testing.T) {
	withArchives(t, 1, func(a *archiving) {
		n := a.Nodes[0]
		a.post(30, "")
		a.putBack(n.Backup().archive)
		a.post(30, "")
		a.must(n.Do(fsm.SetSetting{Name: setting.RetentionBytes, Value: 5000}))
		time.Sleep(2 * time.Minute)
		if rows := n.Archive().Report().Messages; rows != 60 {
			a.t.Errorf("%d of 60 rows are left", rows)
		}
	})
}

func TestMessagesOfTheStateOutlastALongGap(t *testing.T) {
	withArchives(t, 1, func(a *archiving) {
		n, h := a.Nodes[0], a.seat.Holds()
		last := a.post(2, "")
		older := n.Backup().archive
		a.deleteLast(last)
		a.must(n.Do(fsm.React{Session: h.Session, Token: h.Token, Place: "#lobby", Of: a.post(10, ""), Text: "+", On: true}))
		a.putBack(older)
		a.post(30, "")
		a.must(n.Archive().AcceptLoss(a.t.Context(), n.Archive().Report().Unfillable))
		if texts, _, err := a.texts(n); !slices.Equal(texts, a.want) {
			a.t.Errorf("%d of %d messages, %v", len(texts), len(a.want), err)
		}
	})
}

func TestDeletionThatOnlyTheStateKnewWinsAgainstALaterImport(t *testing.T) {
	withArchives(t, 1, func(a *archiving) {
		n, h := a.Nodes[0], a.seat.Holds()
		older := n.Backup().archive
		secret := a.post(1, "")
		a.must(n.Do(fsm.React{Session: h.Session, Token: h.Token, Place: "#lobby", Of: secret, Text: "+", On: true}))
		backup := n.Backup().archive
		a.deleteLast(secret)
		a.putBack(older)
		a.post(30, "")
		a.fillFrom(backup)
		a.must(n.Archive().AcceptLoss(a.t.Context(), n.Archive().Report().Unfillable))
		if texts, _, err := a.texts(n); !slices.Equal(texts, a.want) {
			a.t.Errorf("%q, %v", texts, err)
		}
	})
}

func TestGapOnAFullDiskStopsNoBackupOrSnapshot(t *testing.T) {
	withArchives(t, 1, func(a *archiving) {
		n := a.Nodes[0]
		a.post(30, "")
		older := n.Backup().archive
		a.post(5, "")
		a.PlantInArchive = func(cluster.ArchiveStore) cluster.ArchiveStore { return cramped{n.memory()} }
		a.putBack(older)
		n.Backup()
		a.cutLog(n)
	})
}
