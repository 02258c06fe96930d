package bot

import (
	"math"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/internal/host"
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/record"
)

// events gives a bot what has happened, a page at a time. If the node does not have all events any
// more, the bot learns what may be missing, and gets the messages that are kept.
type events struct {
	client  *host.Client
	reader  *host.Reader
	backlog *host.Backlog // comes before the events of the reader; nil if there is none
	last    id.Event      // the last one before the events that are lost, or before the rest of the backlog
	lost    bool          // and not reported yet
}

// newEvents returns the events of a session that come after an event.
func newEvents(user *host.Attachment, after id.Event) events {
	e := events{client: user.Client(), reader: user.NewReader(), last: after}
	e.lost = !e.reader.Resume(after)
	return e
}

// next returns the objects of the next page, and reports whether more may follow at once. The error
// is host.ErrClosed.
func (e *events) next() (page []any, more bool, err error) {
	if e.lost || e.backlog != nil {
		page, err = e.nextKept()
		return page, true, err
	}
	batch, more := e.reader.Next(e.reader.Head())
	if batch.Lost > 0 {
		e.last, e.lost = batch.After, true
		return nil, true, nil
	}
	d := describe(e.client, nil)
	for _, happened := range batch.Events {
		if r, is := d.event(happened); is {
			page = append(page, r)
		}
	}
	return page, more, nil
}

// reached reports whether the bot has all events before a cursor of the feed.
func (e *events) reached(cursor uint64) bool {
	return !e.lost && e.backlog == nil && e.reader.Position().Cursor >= cursor
}

// nextKept returns the next page of the messages that stand in for lost events. A report comes before the first
// page, and before a later one if messages have expired meanwhile.
func (e *events) nextKept() (page []any, err error) {
	if e.backlog == nil {
		e.backlog = e.client.Backlog("", host.Range{After: e.last, Last: math.MaxInt})
		e.reader.Seek(e.backlog.End)
	}
	kept, _, err := e.backlog.Next()
	if err != nil {
		return nil, err
	}
	if e.lost || len(kept.Gaps) > 0 || kept.Partial != nil {
		page, e.lost = append(page, e.report(kept)), false
	}
	d := describe(e.client, kept.Messages)
	for _, m := range kept.Messages {
		page, e.last = append(page, d.message(m)), m.ID
	}
	if e.backlog.Done() {
		e.backlog = nil
	}
	return page, nil
}

// report returns what is missing before a page. A gap of all places is one of each of the bot's.
func (e *events) report(kept host.Page) skipped {
	missing := skipped{Event: record.Skipped, After: record.ID(e.last), Places: []gap{}, Incomplete: kept.Partial != nil}
	who, named := e.client.Identity(), map[string]bool{}
	for _, g := range kept.Gaps {
		places := []string{g.Place}
		if g.Place == "" {
			e.client.Past().View(func(st *fsm.State) { places = st.Rooms().Reads(who) })
		}
		for _, place := range places {
			one := gap{Room: place, Until: record.ID(g.Oldest.ID), Time: record.Time(g.Oldest.Wall)}
			if g.Oldest.ID == (id.Event{}) { // no message is kept
				one.Until, one.Time = record.ID(e.backlog.End.Event), record.Time(time.Now().UnixMicro())
			}
			if other, private := ops.Partner(place, who); private {
				one.Room, one.ToOwner = "", other
			}
			if !named[place] {
				missing.Places, named[place] = append(missing.Places, one), true
			}
		}
	}
	return missing
}
