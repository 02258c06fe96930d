package host

import (
	"math"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/turn"
)

// maxEvents is how many events are read from the feed at a time. It divides the size of the feed's pages.
const maxEvents = 256

// Position is a moment in the order of events.
type Position struct {
	Cursor uint64   // in this node's feed
	Event  id.Event // not before any earlier event, and before all later ones; the same on each node
}

// PositionOf returns the position of a state that View shows.
func (h *Host) PositionOf(st *fsm.State) Position {
	return Position{h.Cluster.Feed().Head(), id.Event{Index: st.Applied(), Sub: math.MaxUint32}}
}

// position returns the present position. It takes the state's lock.
func (h *Host) position() Position {
	return fsm.Query(h.View, func(st *fsm.State) Position { return h.PositionOf(st) })
}

// Reader gives a session its events. It belongs to the goroutine of its attachment.
type Reader struct {
	user      *Attachment
	feed      Feed
	at        Position // no event between its Event and its Cursor concerns the session
	heard     []*turn.Event
	revisions revisions
}

// Batch is the next events of a session.
type Batch struct {
	Events []*turn.Event // valid until the next call of Next; the caller does not change them

	// Lost is how many events are missing before these, because the reader was too slow for the feed
	// or its node has taken a snapshot. Most of them may have been for other users. A Backlog has the
	// messages among them that are still kept.
	Lost  int
	After id.Event // the last event before the lost ones
	Until id.Event // the first event after them; zero if there is none yet
}

// NewReader returns the reader of the session. The caller calls Seek, Resume, Follow or FollowAfter first.
func (a *Attachment) NewReader() *Reader {
	a.reading = true
	return &Reader{user: a, feed: a.client.host.Cluster.Feed()}
}

// Position returns how far the reader has read.
func (r *Reader) Position() Position { return r.at }

// Seek makes the reader continue at a position that is not before its present one.
func (r *Reader) Seek(to Position) {
	r.at = to
	r.user.Look()
	r.user.client.host.audience.reread(&r.user.listener, to.Cursor)
}

// LookAt sets the place that a terminal looks at, or the only one that a command follows. A terminal gets the logins,
// joins, leaves and renames of other users only if they are announced there.
func (r *Reader) LookAt(place string) {
	if r.user.place != place {
		r.user.place = place
		r.user.Look()
	}
}

// Resume makes the reader continue after an event that the client has seen, on any node. It reports
// false if the feed may lack later events.
func (r *Reader) Resume(after id.Event) (whole bool) {
	cursor, whole := r.feed.Since(after)
	r.Seek(Position{cursor, after})
	return whole
}

// Head returns the cursor after the newest event.
func (r *Reader) Head() uint64 { return r.feed.Head() }

// Next returns the next events before the cursor head that the user may get. The batch may be
// empty. Next reports false if there is nothing more to read, or while the session is not live. The
// events wait then, because the node may attach the session again.
func (r *Reader) Next(head uint64) (b Batch, more bool) {
	user, access := r.user, &r.user.Access
	clear(r.heard)
	r.at.Cursor = max(r.at.Cursor, min(head, user.client.host.audience.skip(&user.listener, r.at.Cursor)))
	if r.at.Cursor >= head {
		return b, false
	}
	toBorder := maxEvents - r.at.Cursor%maxEvents // the feed copies events that lie in two of its pages
	events, next, lost := r.feed.Next(r.at.Cursor, int(min(head-r.at.Cursor, toBorder)))
	if len(events)+lost == 0 {
		return b, false
	}
	if user.way != Terminal {
		n := firstPage(events)
		events, next = events[:n], next-uint64(len(events)-n)
	}
	newest := r.feed.Head()
	if lost > 0 || !access.covers(events, next, newest) {
		user.Look()
	}
	if !access.Live {
		return b, false
	}
	b = Batch{Lost: lost, After: r.at.Event}
	from := next - uint64(len(events))
	if revised := r.filter(events, from); (revised || next < newest) && !r.refresh(from) {
		b.Lost += len(events)
		r.heard, events = r.heard[:0], nil
	}
	r.at.Cursor = next
	if len(events) > 0 {
		b.Until = events[0].ID
		if last := events[len(events)-1].ID; last.After(r.at.Event) {
			r.at.Event = last
		}
	}
	r.revisions.forgetAt(next)
	if b.Lost > 0 {
		user.client.host.counts.skipped.Add(int64(b.Lost))
	}
	b.Events = r.heard
	return b, true
}

// firstPage returns how many events make a page. A program can take hours to read a batch, and the
// texts in it are not refreshed meanwhile.
func firstPage(events []turn.Event) (n int) {
	for size := 0; n < len(events) && size < pageBytes; n++ {
		size += len(events[n].Text)
	}
	return n
}

// filter sets heard to the events that the session gets. from is the cursor before them. It reports whether the text
// of one may be out of date even if no later event exists.
func (r *Reader) filter(events []turn.Event, from uint64) (revised bool) {
	access, routes := &r.user.Access, &r.user.client.host.audience.routes
	r.heard = r.heard[:0]
	for i := range events {
		e := &events[i]
		revised = revised || revises(e.Kind)
		routed := e.Kind == turn.Said || r.user.listener.inAny(routes.of(e, from+uint64(i))) // access alone decides about a message
		if routed && e.ID.After(r.at.Event) && access.Hears(e) {
			r.heard = append(r.heard, e)
			revised = revised || (e.Kind == turn.Said && (e.For == room.KeepsNothing || access.beforeJoining(e)))
		}
	}
	return revised
}
