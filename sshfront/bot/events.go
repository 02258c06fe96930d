package bot

import (
	"math"
	"time"

	"moniker/fsm/id"
	"moniker/sshfront/chat"
	"moniker/sshfront/internal/host"
	"moniker/sshfront/record"
)

// events gives a bot what has happened, a page at a time. If the node does not have all events any
// more, the bot learns what may be missing, and gets the messages that are kept.
type events struct {
	client  *host.Client
	reader  *host.Reader
	backlog *host.Backlog // comes before the events of the reader; nil if there is none
	last    id.Event      // the last one before the events that are lost, or before the rest of the backlog
	lost    bool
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
	switch {
	case e.lost:
		return []any{e.skip()}, true, nil
	case e.backlog != nil:
		page, err = e.nextKept()
		return page, true, err
	}
	batch, more := e.reader.Next(e.reader.Head())
	if batch.Lost > 0 {
		e.last, e.lost = batch.After, true
		return nil, true, nil
	}
	for _, event := range batch.Events {
		if r, is := record.OfEvent(event, e.client.Identity()); is {
			page = append(page, r)
		}
	}
	return page, more, nil
}

// skip puts the kept messages in the place of the lost events, and returns the report of that.
func (e *events) skip() skipped {
	e.backlog, e.lost = e.client.After("", e.last, math.MaxInt), false
	e.reader.Seek(e.backlog.End)
	missing := skipped{Event: record.Skipped, After: record.ID(e.last), Places: []gap{}}
	for _, g := range e.backlog.Gaps {
		one := gap{Room: g.Place, Until: record.ID(g.Oldest.ID), Time: record.Time(g.Oldest.Wall)}
		if g.Oldest.ID == (id.Event{}) { // no message is kept
			one.Until, one.Time = record.ID(e.backlog.End.Event), record.Time(time.Now().UnixMicro())
		}
		if other, private := chat.Partner(g.Place, e.client.Identity()); private {
			one.Room, one.ToOwner = "", other
		}
		missing.Places = append(missing.Places, one)
	}
	return missing
}

// nextKept returns the next page of the backlog. If the history has dropped some of it meanwhile, the
// bot gets a new report and a new backlog.
func (e *events) nextKept() (page []any, err error) {
	kept, more, err := e.backlog.Next()
	if !more || kept.Dropped > 0 {
		e.backlog, e.lost = nil, kept.Dropped > 0
		return nil, err
	}
	for _, m := range kept.Messages {
		page, e.last = append(page, record.OfMessage(m.Place, m.Message)), m.ID
	}
	return page, nil
}
