package year

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"syscall"
	"time"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
	"moniker/test/ledger"
	"moniker/test/ledger/scribe"
	"moniker/test/sim"
)

const (
	archiveWeek = 25 // in which the cluster reaches feature level 3
	fewMessages = 20 // that the state keeps of a place from then on
	keptWeeks   = 8  // a message expires before this many weeks are over
	lateWeeks   = 2  // and is gone so much later, because the nodes run only for minutes in a week

	fillTime = 2 * time.Minute // within which an archive must be complete
)

// archives has the writers of a year, and what is known of the nodes' archives.
type archives struct {
	y       *year
	book    *scribe.Book
	writers []*scribe.Writer
	seen    id.Index     // the newest entry that a process has applied
	expiry  []ledger.Act // what the limits and the retention allow and demand
	copies  map[*sim.Node]sim.ArchiveCopy
	verdict ledger.Verdict // of the last week
}

// beginArchive upgrades the nodes and the cluster to the level that has an archive, and sets its retention.
func beginArchive(y *year) {
	y.upgradeAll(3)
	y.c.Await("all messages are answered", y.allAnswered)
	y.c.Await("all nodes have the same state", y.sameState)
	y.listen()
	a := &archives{y: y}
	a.book = scribe.NewBook(a.newest)
	for i := range uint64(2) {
		a.writers = append(a.writers, a.book.NewWriter(rand.New(rand.NewPCG(y.rand.Uint64(), i))))
	}
	for _, place := range []string{"#lobby", garden} { // the archive begins with what the state has
		if said := saidIn(place, y.record.sorted()); len(said) > y.keeps {
			a.expiry = append(a.expiry, ledger.Act{Span: ledger.Span{To: ledger.Never}, Kind: ledger.Expire, Place: place, Through: int64(said[len(said)-y.keeps-1].ID.Index)})
		}
	}
	y.archives, y.keeps = a, fewMessages
	a.allowExpiry(y.week)
	y.must(y.node().Do(fsm.SetSetting{Name: setting.RetentionAge, Value: int64((keptWeeks*weekTime - weekTime/2) / time.Microsecond)}))
	y.must(y.node().Do(fsm.SetSetting{Name: setting.EraseWithin, Value: int64(10 * id.Second)}))
	y.must(y.node().Do(fsm.SetSetting{Name: setting.LimitRoomMessages, Value: fewMessages}))
	for long := true; long; y.live(1) { // a room is cut by its next message
		y.node().View(func(s *fsm.State) {
			long = max(len(s.History().Last("#lobby", 1<<20)), len(s.History().Last(garden, 1<<20))) > fewMessages
		})
	}
}

// ofWriter reports whether an event is about the writers, whom the other laws do not follow.
func ofWriter(e turn.Event) bool { return scribe.Owns(string(e.Identity) + e.Key + e.Place) }

// namesOfPeople returns the names in a state, without those of the writers.
func namesOfPeople(s *fsm.State) []lease.Status {
	return slices.DeleteFunc(s.Lease().Names(), func(n lease.Status) bool { return scribe.Owns(n.Nick.Key) })
}

func (a *archives) newest() id.Index {
	for _, n := range a.y.c.Nodes {
		a.seen = max(a.seen, applied(n))
	}
	return a.seen
}

// act lets a writer act, or reads an archive.
func (a *archives) act() {
	switch n, k := a.y.node(), a.y.rand.IntN(8); {
	case n == nil:
	case k == 0:
		_ = a.look(n) // it may have a gap
	default:
		a.writers[k%len(a.writers)].Act(n.Node)
	}
}

func (a *archives) look(n *sim.Node) error {
	return a.book.Look(n.Node, func() archival.Ranges { return nil })
}

// allowExpiry records that the messages which are old enough in a week may expire.
func (a *archives) allowExpiry(week int) {
	a.expiry = append(a.expiry, ledger.Act{
		Span: ledger.Span{From: int64(a.newest()), To: ledger.Never}, Kind: ledger.Expire, Through: int64(a.y.ends[week-keptWeeks]),
	})
}

// awaitComplete waits until every archive is complete, and reads it. It returns those that are not.
func (a *archives) awaitComplete() (broken []string) {
	end := time.Now().Add(fillTime)
	for _, n := range a.y.c.Nodes {
		err := a.look(n)
		for ; err != nil && time.Now().Before(end); err = a.look(n) {
			time.Sleep(100 * time.Millisecond) // virtual time
		}
		if r := n.Archive().Report(); err != nil || len(r.Lost) > 0 {
			broken = append(broken, fmt.Sprintf("%s: the archive of %s is not complete after %v: %v; %+v", ledger.Kept, n.Name, fillTime, err, r))
		}
	}
	return broken
}

// check returns how the archives have broken their laws in this week, or have grown beyond their retention.
func (a *archives) check() (broken []string) {
	var expired id.Index
	if a.y.week >= archiveWeek+lateWeeks {
		expired = a.y.ends[a.y.week-keptWeeks-lateWeeks]
		a.expiry = append(a.expiry, ledger.Act{Span: scribe.At(applied(a.y.c.Nodes[0])), Kind: ledger.Expire, Outcome: ledger.Done, Through: int64(expired)})
	}
	broken = a.awaitComplete()
	l := a.book.Ledger(slices.Concat(a.expiry, postsOf(a.y.lines))...)
	a.verdict = l.Judge()
	for _, law := range []string{ledger.Kept, ledger.Erased} {
		for _, b := range a.verdict.Breaches[law] {
			broken = append(broken, law+": "+b)
		}
	}
	a.book.Change(func(l *ledger.Ledger) { l.Looks = nil }) // so that a week costs the same, however late it is
	most := 2 * keptWeeks                                   // the floors of retention
	for _, act := range l.Acts {
		if act.To > int64(expired) {
			most++
		}
	}
	a.copies = map[*sim.Node]sim.ArchiveCopy{}
	for _, n := range a.y.c.Nodes {
		c, err := n.ArchiveFile.Copy()
		a.copies[n] = c
		if err != nil || c.Batch.Len() > most {
			broken = append(broken, fmt.Sprintf("the archive of %s has %d rows and erasures, and its retention allows %d: %v", n.Name, c.Batch.Len(), most, err))
		}
	}
	return broken
}

// postsOf returns the acts of the people. The attempts to post one text are one act.
func postsOf(lines []*line) (acts []ledger.Act) {
	at := map[string]int{}
	for _, l := range lines {
		if _, known := at[l.text]; !known {
			at[l.text] = len(acts)
			acts = append(acts, ledger.Act{Kind: ledger.Post, Who: string(l.who), Place: l.place, Text: l.text, Outcome: ledger.Refused})
		}
		switch act := &acts[at[l.text]]; {
		case l.accepted():
			act.Span, act.Outcome = scribe.At(l.answer.Event.Index), ledger.Done
		case !l.without() && act.Outcome == ledger.Refused:
			act.To, act.Outcome = ledger.Never, ledger.Unknown
		}
	}
	return acts
}

// beginEpoch forgets what happened after the last entry of the state with which a new cluster begins.
func (a *archives) beginEpoch(last id.Index) {
	a.book.Change(func(l *ledger.Ledger) { l.DropAfter(int64(last)) })
	a.expiry = slices.DeleteFunc(a.expiry, func(act ledger.Act) bool { return act.Outcome == ledger.Done && act.To > int64(last) })
	a.copies = nil
}

// waitForExpiry lets the nodes run until they have looked for messages that expire, which they do once a minute.
func waitForExpiry(y *year) {
	y.awaitArchives()
	time.Sleep(70 * time.Second) // virtual time
}

// harmArchive returns an event that harms the archive of one node. The others are complete then, so that
// nothing may be lost.
func harmArchive(harm func(*year, *sim.Node)) func(*year) {
	return func(y *year) {
		y.awaitArchives()
		harm(y, y.node())
	}
}

func deleteArchive(y *year, n *sim.Node) {
	y.stop(n, false)
	n.ArchiveFile.Delete()
	y.start(n)
}

func damageArchive(_ *year, n *sim.Node) { n.ArchiveFile.Damage() }

// putArchiveBack gives a node the archive that it had a week ago. A node that is newer gets an empty one.
func putArchiveBack(y *year, n *sim.Node) {
	y.stop(n, false)
	n.ArchiveFile.Put(y.archives.copies[n])
	y.start(n)
}

func failArchive(y *year, n *sim.Node) {
	n.ArchiveFile.Fail(syscall.ENOSPC)
	y.live(y.acts / 2)
	n.ArchiveFile.Fail(nil)
	n.ArchiveFile.Slow(time.Second)
	y.live(y.acts / 4)
	n.ArchiveFile.Slow(0)
}
