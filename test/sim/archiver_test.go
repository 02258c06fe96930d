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
	"moniker/test/memarchive"
)

// archiving is a cluster whose state keeps 20 messages of a room, and a user on its first node.
type archiving struct {
	*Cluster
	t    *testing.T
	seat *cluster.Seat
	want []string // the texts that are not deleted
}

func withArchives(t *testing.T, nodes int, test func(a *archiving)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a := &archiving{Cluster: New(t, nodes), t: t}
		defer a.Close()
		a.must(a.Nodes[0].Do(fsm.SetSetting{Name: setting.LimitRoomMessages, Value: 20}))
		a.seat, _ = must(t, a.Nodes[0], alice, "alice")
		test(a)
	})
}

// post says n messages, and returns the id of the last.
func (a *archiving) post(n int, filler string) (last id.Event) {
	a.t.Helper()
	var sent []<-chan outcome
	for range n {
		a.want = append(a.want, fmt.Sprint("line ", len(a.want), " at ", time.Now().UnixMilli(), filler))
		sent = append(sent, say(a.seat, a.want[len(a.want)-1]))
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

// deleteLast deletes the newest message, which has the id of.
func (a *archiving) deleteLast(of id.Event) {
	a.t.Helper()
	h := a.seat.Holds()
	a.must(a.Nodes[0].Do(fsm.Amend{Session: h.Session, Token: h.Token, Place: "#lobby", Of: of}))
	a.want = a.want[:len(a.want)-1]
}

// cutLog makes a node forget the entries that it has applied.
func (a *archiving) cutLog(nodes ...*Node) {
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

func (n *Node) memory() *memarchive.Archive { return n.Archived.(*memarchive.Archive) }

// texts returns the messages in a node's archive that are not deleted.
func (a *archiving) texts(n *Node) (texts []string, p archival.Page, err error) {
	p, err = n.Archive().Select(a.t.Context(), archival.Query{Everywhere: true, Forward: true, Limit: 1 << 30})
	for _, r := range p.Rows {
		if !r.Deleted() {
			texts = append(texts, r.Text)
		}
	}
	return texts, p, err
}

// complete waits until the nodes have exactly the wanted messages, and have lost nothing.
func (a *archiving) complete(nodes ...*Node) {
	a.t.Helper()
	for _, n := range nodes {
		a.Await(n.Name+" has all messages", func() bool {
			texts, _, err := a.texts(n)
			return err == nil && slices.Equal(texts, a.want) && len(n.Archive().Report().Lost) == 0
		})
	}
}

func TestArchiveShowsAChangeAsSoonAsItIsAcknowledged(t *testing.T) {
	withArchives(t, 1, func(a *archiving) {
		last := a.post(30, "")
		if texts, _, err := a.texts(a.Nodes[0]); !slices.Equal(texts, a.want) {
			a.t.Errorf("%d of %d messages, %v", len(texts), len(a.want), err)
		}
		a.deleteLast(last)
		p, err := a.Nodes[0].Archive().Select(a.t.Context(), archival.Query{Everywhere: true, Before: archival.End(last.Index), Limit: 1})
		if err != nil || !p.Rows[0].Deleted() {
			a.t.Errorf("after the deletion: %+v, %v", p, err)
		}
	})
}

func TestNewNodeCopiesTheArchiveInPages(t *testing.T) {
	withArchives(t, 2, func(a *archiving) {
		a.post(300, strings.Repeat("x", 3900))
		a.cutLog(a.Nodes...)
		a.complete(a.Join(member.Voter))
	})
}

func TestNodeWithAGapShowsNoRowUntilItHasTheDeletions(t *testing.T) {
	withArchives(t, 3, func(a *archiving) {
		last, away := a.post(20, ""), a.Nodes[2]
		a.complete(away)
		away.Stop()
		a.deleteLast(last)
		a.post(20, "")
		a.cutLog(a.Nodes[:2]...)
		for _, n := range a.Nodes[:2] {
			n.memory().Fail(errors.New("busy"))
		}
		away.Start()
		a.Await("it serves", away.Serves)
		time.Sleep(time.Minute)
		if texts, _, err := a.texts(away); !errors.Is(err, archival.ErrIncomplete) || !strings.Contains(away.Archive().Report().Waits, "busy") {
			a.t.Fatalf("%d messages, %v, %+v", len(texts), err, away.Archive().Report())
		}
		a.Nodes[1].memory().Fail(nil)
		a.complete(away)
	})
}

func TestCrashLosesNoRowThatWasNotWrittenYet(t *testing.T) {
	withArchives(t, 1, func(a *archiving) {
		n := a.Nodes[0]
		a.post(20, "")
		n.memory().Fail(errors.New("no space left on device"))
		a.post(20, "")
		if err := n.startedRaft.Snapshot().Error(); err == nil || !strings.Contains(n.Archive().Report().Trouble, "no space") {
			a.t.Fatalf("a snapshot of messages that no archive has: %v, %+v", err, n.Archive().Report())
		}
		n.Crash()
		n.memory().Fail(nil)
		n.Start()
		a.complete(n)
	})
}

func TestNodeWhoseArchiveFailsTakesSnapshotsWhileOthersHaveTheRows(t *testing.T) {
	withArchives(t, 3, func(a *archiving) {
		n := a.Nodes[2]
		n.memory().Fail(errors.New("no space left on device"))
		a.post(20, "")
		a.must(n.Do(fsm.SetMotd{Text: "an entry that changes no row"}))
		var cut id.Index
		n.View(func(s *fsm.State) { cut = s.Applied() })
		a.must(n.startedRaft.Snapshot().Error())
		if stored := max(a.Nodes[0].memory().Coverage().Through, a.Nodes[1].memory().Coverage().Through); stored < cut {
			a.t.Errorf("the log is cut at %d, but after a crash the other archives end at %d", cut, stored)
		}
		n.Crash()
		n.memory().Fail(nil)
		n.Start()
		a.complete(n)
	})
}

// cramped is a store with room for 30 rows.
type cramped struct{ *memarchive.Archive }

func (c cramped) Write(b archival.Batch, coverage archival.Coverage) error {
	if len(b.Rows) > 0 && c.Size().Messages+int64(len(b.Rows)) > 30 {
		return errors.New("the disk is full")
	}
	return c.Archive.Write(b, coverage)
}

func TestErasureFreesAFullArchive(t *testing.T) {
	withArchives(t, 1, func(a *archiving) {
		n := a.Nodes[0]
		n.Stop()
		n.Archived = cramped{n.memory()}
		n.Start()
		a.Await("it serves", n.Serves)
		a.seat, _ = must(a.t, n, alice, "alice")
		a.post(30, "")
		a.complete(n)
		a.post(1, "")
		if rows := len(n.Backup().archive.Batch.Rows); rows != 31 {
			a.t.Errorf("the backup before the erasure has %d of 31 rows", rows)
		}
		a.must(n.Do(fsm.DeleteRoom{Room: "#lobby"}))
		a.want = nil
		a.post(5, "")
		a.complete(n)
	})
}

// scrubWatch is a store that knows whether it was written after the last Scrub.
type scrubWatch struct {
	*memarchive.Archive
	dirty atomic.Bool
}

func (w *scrubWatch) Write(b archival.Batch, coverage archival.Coverage) error {
	w.dirty.Store(w.dirty.Load() || b.Revises())
	return w.Archive.Write(b, coverage)
}

func (w *scrubWatch) Scrub(context.Context) error { w.dirty.Store(false); return nil }

func TestArchiveIsScrubbedAfterItHasCopiedAnOldDeletion(t *testing.T) {
	withArchives(t, 3, func(a *archiving) {
		n, w := a.Nodes[2], &scrubWatch{Archive: new(memarchive.Archive)}
		a.deleteLast(a.post(3, ""))
		a.cutLog(a.Nodes...)
		n.Stop()
		n.Archived = w
		n.Start()
		a.complete(n)
		time.Sleep(time.Second)
		if w.dirty.Load() { // long before the node's round
			a.t.Error("the archive was not scrubbed")
		}
	})
}

func TestNodeWhoseArchiveIsAheadOfItsLogDoesNotStart(t *testing.T) {
	withArchives(t, 1, func(a *archiving) {
		n := a.Nodes[0]
		n.Stop()
		a.must(n.memory().Write(archival.Batch{}, archival.Coverage{Through: 1000}))
		if err := n.TryStart(); err == nil || !strings.Contains(err.Error(), "recover --from-copy") {
			a.t.Errorf("the start: %v", err)
		}
	})
}

func TestOnlyNodeRebuildsItsArchiveFromItsLog(t *testing.T) {
	withArchives(t, 1, func(a *archiving) {
		a.deleteLast(a.post(30, ""))
		a.Nodes[0].memory().Fail(archival.ErrDamaged)
		a.post(5, "")
		a.complete(a.Nodes[0])
	})
}

func TestRangeIsLostOnlyWhenEveryMemberLacksItAndAnOperatorAgrees(t *testing.T) {
	for _, returns := range []bool{true, false} {
		t.Run(fmt.Sprint("returns=", returns), func(t *testing.T) {
			withArchives(t, 3, func(a *archiving) {
				a.post(30, "")
				a.cutLog(a.Nodes...)
				n, last := a.Nodes[0], a.Nodes[2]
				last.Stop()
				for _, n := range a.Nodes[:2] {
					n.memory().Fail(archival.ErrDamaged)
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
					a.complete(a.Nodes...)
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
					if texts, p, err := a.texts(n); !slices.Equal(texts, a.want[10:]) || len(p.Floors) != 1 || p.Floors[0].After != archival.End(gaps[0].After) {
						a.t.Errorf("%s has %q, floors %v, %v; want what the state has", n.Name, texts, p.Floors, err)
					}
				}
				a.AwaitVoters(3)
				a.Nodes[3].Stop()
				n.memory().Fail(archival.ErrDamaged)
				time.Sleep(2 * time.Second)
				a.Await("the old loss needs no word of a node that is down", func() bool { return n.Archive().Report().Complete() })
			})
		})
	}
}

func TestTwoNodesFillEachOthersGaps(t *testing.T) {
	withArchives(t, 3, func(a *archiving) {
		source := a.Nodes[0]
		for _, away := range a.Nodes[1:] {
			away.Stop()
			a.post(20, "")
			a.cutLog(a.Others(away)...)
			for _, n := range a.Others(away) {
				n.memory().Fail(errors.New("busy"))
			}
			away.Start()
			a.Await("it has a gap", func() bool { return away.Serves() && len(away.Archive().Report().Gaps) > 0 })
			away.memory().Fail(errors.New("busy"))
			source.memory().Fail(nil)
		}
		a.Await("a leader", source.Serves)
		source.Stop()
		for _, n := range a.Nodes[1:] {
			n.memory().Fail(nil)
		}
		a.complete(a.Nodes[1:]...)
	})
}

func TestComparisonRepairsARowThatIsMissingOrStale(t *testing.T) {
	withArchives(t, 3, func(a *archiving) {
		last, n := a.post(20, ""), a.Nodes[1]
		a.complete(n)
		stale, _, _ := n.memory().Changes(a.t.Context(), id.Event{}, archival.End(last.Index), 1<<30)
		a.deleteLast(last)
		a.complete(n)
		covered := n.memory().Coverage()
		stale.Rows = stale.Rows[5:]
		a.must(errors.Join(n.memory().Rebuild(a.t.Context()), n.memory().Write(stale, covered)))
		a.complete(n)
	})
}

func TestPostsWaitWhileTheArchivesOfAMajorityAreBehind(t *testing.T) {
	takesLong(t)
	withArchives(t, 3, func(a *archiving) {
		big := strings.Repeat("\U0001f600", 3950)
		a.Nodes[0].memory().Fail(errors.New("no space left on device"))
		for range 12 { // a minority holds nothing back
			a.post(100, big)
		}
		a.Nodes[1].Stop()
		a.Await("a leader", func() bool { return a.Nodes[0].Do(fsm.SetMotd{Text: time.Now().String()}) == nil })
		o := <-say(a.seat, big)
		for ; o.err == nil && a.Nodes[0].Archive().Report().Queued < 90; o = <-say(a.seat, big) {
			a.want = append(a.want, big)
			time.Sleep(10 * time.Millisecond)
		}
		if !errors.Is(o.err, cluster.ErrBusy) {
			a.t.Fatalf("with a full queue a post got code %d, %v", o.a.Code, o.err)
		}
		held := say(a.seat, "held")
		must(a.t, a.Nodes[0], mallory, "mallory") // a login passes
		if len(held) > 0 {
			a.t.Fatalf("the post was not held: %+v", <-held)
		}
		a.Nodes[0].memory().Fail(nil)
		if o := <-held; o.err != nil {
			a.t.Fatal(o.err)
		}
		a.want = append(a.want, "held")
		a.complete(a.Nodes[0], a.Nodes[2])
	})
}

func TestQueueThatOverflowsOnTheOnlyNodeIsFilledFromItsLog(t *testing.T) {
	takesLong(t)
	withArchives(t, 1, func(a *archiving) {
		n, h, big := a.Nodes[0], a.seat.Holds(), strings.Repeat("\U0001f600", 4000)
		n.memory().Fail(errors.New("no space left on device"))
		for len(n.Archive().Report().Gaps) == 0 { // Do is not held back
			a.must(n.Do(fsm.Post{Session: h.Session, Token: h.Token, Room: "#lobby", Text: big}))
			a.want = append(a.want, big)
		}
		n.memory().Fail(nil)
		a.complete(n)
	})
}

func TestCopyHasTheArchiveAsOfItsImage(t *testing.T) {
	withArchives(t, 1, func(a *archiving) {
		last, n := a.post(300, strings.Repeat("x", 3900)), a.Nodes[0]
		var copied memarchive.Archive
		batches := 0
		image, c, err := n.Archive().Copy(a.t.Context(), func(b archival.Batch) error {
			batches++
			if batches < 6 { // users write meanwhile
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

func TestArchiveBeginsWithTheHistoryOfLevel2(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a := &archiving{Cluster: NewAtLevel(t, 3, 2), t: t}
		defer a.Close()
		for _, n := range a.Nodes {
			n.Stop()
			n.Level = fsm.Newest
			n.Start()
			a.Await("it serves", n.Serves)
		}
		a.seat, _ = must(t, a.Nodes[0], alice, "alice")
		a.deleteLast(a.post(20, ""))
		if _, _, err := a.texts(a.Nodes[0]); !errors.Is(err, archival.ErrNone) {
			t.Fatalf("at level 2: %v", err)
		}
		away := a.Nodes[2]
		away.Stop()
		a.Leader()
		a.must(a.Nodes[0].RaiseLevel(t.Context(), 3, alice))
		a.cutLog(a.Nodes[:2]...)
		away.Start()
		a.complete(a.Nodes...)
	})
}
