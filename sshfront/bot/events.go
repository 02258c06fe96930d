package bot

import (
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/delivery"
	"moniker/sshfront/chat/host"
	"moniker/sshfront/chat/record"
	"moniker/sshfront/text/fsmtime"
)

// eventPager returns a bot's events one page at a time. If the node no longer has all events, the bot receives a
// report of what may be missing, followed by the retained messages.
type eventPager struct {
	client   *host.Client
	reader   *delivery.Reader
	follower *delivery.Follower // follows the events of the reader field
}

// newEventPager returns a pager for the session's events that starts after the given event.
func newEventPager(user *host.Attachment, after id.Event) eventPager {
	reader := user.Events.NewReader()
	return eventPager{client: user.Client(), reader: reader, follower: reader.FollowAfter(after)}
}

// next returns the objects of the next page and reports whether more may be available immediately. The only possible
// error is delivery.ErrAccessDenied.
func (e *eventPager) next() (page []any, more bool, err error) {
	u, more, err := e.follower.Next()
	if err != nil {
		return nil, false, err
	}
	if u.Skipped || u.Missing.MayBeIncomplete() {
		page = append(page, e.buildSkippedEvent(u.Page))
	}
	d := newAnnotator(e.client, u.Messages)
	for _, m := range u.Messages {
		page = append(page, d.annotateMessage(m))
	}
	for _, ev := range u.Events {
		if r, ok := d.annotateEvent(ev); ok {
			page = append(page, r)
		}
	}
	return page, more, nil
}

// hasReached reports whether the bot has received all events before the given feed cursor.
func (e *eventPager) hasReached(cursor uint64) bool {
	return e.follower.Live() && e.reader.Position().Cursor >= cursor
}

// buildSkippedEvent returns the event that lists the gaps before a page. A gap that covers all places is expanded
// into one gap for each of the bot's places.
func (e *eventPager) buildSkippedEvent(page delivery.Page) skippedEvent {
	missing := skippedEvent{Event: record.Skipped, After: record.ID(page.After), Places: []gap{}, Incomplete: page.Missing.Flags().Incomplete}
	who, listed := e.client.Identity(), map[string]bool{}
	for _, g := range page.Missing.Gaps {
		oldest := e.client.HistoryReader().FirstMessageAfterGap(g)
		places := []string{g.Place}
		if g.Place == "" {
			e.client.HistoryReader().View(func(st *fsm.State) { places = st.Rooms().Reads(who) })
		}
		for _, place := range places {
			one := gap{Room: place, Until: record.ID(oldest.ID), Time: record.Time(oldest.Wall)}
			if oldest.ID.IsZero() { // no message is retained
				one.Until, one.Time = record.ID(e.reader.Position().Event), record.Time(fsmtime.FromTime(time.Now()))
			}
			if other, private := chat.Partner(place, who); private {
				one.Room, one.ToOwner = "", other
			}
			if !listed[place] {
				missing.Places, listed[place] = append(missing.Places, one), true
			}
		}
	}
	return missing
}
