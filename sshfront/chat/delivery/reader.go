package delivery

import (
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/turn"
	"moniker/sshfront/chat/fanout"
)

// Reader delivers events to a session. Only the goroutine that owns the Subscription may use it.
type Reader struct {
	sub       *Subscription
	at        Position // current position; at.Event and at.Cursor may be apart, but only by events that are irrelevant to the session
	visible   []*turn.Event
	revisions revisions
}

// Batch holds the next events for a session.
type Batch struct {
	Events []*turn.Event // read-only, and valid until the next call of Next

	// Lost is the number of events that are missing before this batch, because the reader fell behind the feed or its
	// node installed a snapshot. Most of them may have been for other users. A Backlog can recover the lost messages
	// that are still retained.
	Lost           int
	LastBeforeLoss id.Event // the last event before the lost ones
	FirstAfterLoss id.Event // the first event after the lost ones; zero if there is none yet
}

// NewReader returns the event reader of the session. The caller must position it with Seek, Resume, Follow or
// FollowAfter before reading.
func (s *Subscription) NewReader() *Reader {
	s.hasReader = true
	return &Reader{sub: s}
}

// Position returns how far the reader has read.
func (r *Reader) Position() Position { return r.at }

// PositionOf returns the position that corresponds to st. It must be called inside View.
func (r *Reader) PositionOf(st *fsm.State) Position { return positionOf(st, r.sub.feed) }

// Seek moves the reader to a position, which must not be before its current position.
func (r *Reader) Seek(to Position) {
	r.at = to
	r.sub.RefreshAccess()
	r.sub.fanout.RedeliverFrom(r.sub.subscriber, to.Cursor)
}

// LookAt sets the place that a terminal is viewing, or the single place that a command follows. A terminal receives
// the logins, joins, leaves and renames of other users only if they are announced in that place.
func (r *Reader) LookAt(place string) {
	if r.sub.place != place {
		r.sub.place = place
		r.sub.RefreshAccess()
	}
}

// Resume positions the reader after an event, which the client may have received from any node. It returns false if
// the feed may have lost later events.
func (r *Reader) Resume(after id.Event) (complete bool) {
	cursor, complete := r.sub.feed.Since(after)
	r.Seek(Position{cursor, after})
	return complete
}

// Head returns the cursor after the newest event.
func (r *Reader) Head() uint64 { return r.sub.feed.Head() }

// Next returns the next events that the user may receive, up to the head cursor. The batch may be empty. Next returns
// false if there is nothing more to read or the session is not live. In the latter case the events stay unread,
// because the node may reattach the session.
func (r *Reader) Next(head uint64) (b Batch, more bool) { return r.next(head, false) }

// NextBeforeSeek returns the next events up to the head cursor, even while the node has lost its lease. It is for a
// caller that is about to seek past these events, and so cannot wait for the session.
func (r *Reader) NextBeforeSeek(head uint64) (b Batch, more bool) { return r.next(head, true) }

func (r *Reader) next(head uint64, duringLapse bool) (b Batch, more bool) {
	sub, access := r.sub, &r.sub.Access
	clear(r.visible)
	r.at.Cursor = max(r.at.Cursor, min(head, sub.fanout.NextRelevantCursor(sub.subscriber, r.at.Cursor)))
	if r.at.Cursor >= head {
		return b, false
	}
	toBorder := fanout.BatchSize - r.at.Cursor%fanout.BatchSize // stop at the page boundary, because the feed copies reads that span two pages
	events, next, lost := r.sub.feed.Next(r.at.Cursor, int(min(head-r.at.Cursor, toBorder)))
	if len(events)+lost == 0 {
		return b, false
	}
	if !sub.kind.HasPrompt() {
		n := firstPageLen(events)
		events, next = events[:n], next-uint64(len(events)-n)
	}
	newest := r.sub.feed.Head()
	if lost > 0 || !access.revalidate(events, next, newest) {
		sub.RefreshAccess()
	}
	if !access.Live && !(duringLapse && access.lapsed) {
		return b, false
	}
	b = Batch{Lost: lost, LastBeforeLoss: r.at.Event}
	from := next - uint64(len(events))
	if revised := r.collectVisibleEvents(events, from); (revised || next < newest) && !r.applyRevisions(from) {
		b.Lost += len(events)
		r.visible, events = r.visible[:0], nil
	}
	r.at.Cursor = next
	if len(events) > 0 {
		b.FirstAfterLoss = events[0].ID
		if last := events[len(events)-1].ID; last.After(r.at.Event) {
			r.at.Event = last
		}
	}
	r.revisions.resetIfConsumed(next)
	if b.Lost > 0 {
		sub.lost.Add(int64(b.Lost))
	}
	b.Events = r.visible
	return b, true
}

// firstPageLen returns how many of the leading events fit in one batch. Batches are kept small, because a script or
// bot can take hours to read a batch, and would not see that its messages were edited or deleted meanwhile.
func firstPageLen(events []turn.Event) (n int) {
	for size := 0; n < len(events) && size < pageBytes; n++ {
		size += len(events[n].Text)
	}
	return n
}

// collectVisibleEvents sets r.visible to the events that the session may receive. The from parameter is the cursor
// before the first event. The result reports whether the events themselves make it necessary to check for stale
// texts, for example because they include an edit.
func (r *Reader) collectVisibleEvents(events []turn.Event, from uint64) (revised bool) {
	access := &r.sub.Access
	r.visible = r.visible[:0]
	for i := range events {
		e := &events[i]
		revised = revised || canReviseEarlierEvent(e.Kind)
		routed := e.Kind == turn.Said || r.sub.fanout.IsRoutedTo(r.sub.subscriber, e, from+uint64(i)) // messages are filtered only by access, not by route
		if routed && e.ID.After(r.at.Event) && access.Hears(e) {
			r.visible = append(r.visible, e)
			revised = revised || (e.Kind == turn.Said && (e.For == room.RetainNothing || access.isBeforeJoin(e)))
		}
	}
	return revised
}
