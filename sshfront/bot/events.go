package bot

import (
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
	client   *host.Client
	reader   *host.Reader
	follower *host.Follower // of reader
}

// newEvents returns the events of a session that come after an event.
func newEvents(user *host.Attachment, after id.Event) events {
	reader := user.NewReader()
	return events{client: user.Client(), reader: reader, follower: reader.FollowAfter(after)}
}

// next returns the objects of the next page, and reports whether more may follow at once. The error
// is host.ErrClosed.
func (e *events) next() (page []any, more bool, err error) {
	u, more, err := e.follower.Next()
	if err != nil {
		return nil, false, err
	}
	if u.Skipped || u.Missing.Any() {
		page = append(page, e.report(u.Page))
	}
	d := describe(e.client, u.Messages)
	for _, m := range u.Messages {
		page = append(page, d.message(m))
	}
	for _, happened := range u.Events {
		if r, is := d.event(happened); is {
			page = append(page, r)
		}
	}
	return page, more, nil
}

// reached reports whether the bot has all events before a cursor of the feed.
func (e *events) reached(cursor uint64) bool {
	return e.follower.Live() && e.reader.Position().Cursor >= cursor
}

// report returns what is missing before a page. A gap of all places is one of each of the bot's.
func (e *events) report(kept host.Page) skipped {
	missing := skipped{Event: record.Skipped, After: record.ID(kept.After), Places: []gap{}, Incomplete: kept.Missing.Flags().Incomplete}
	who, named := e.client.Identity(), map[string]bool{}
	for _, g := range kept.Missing.Gaps {
		oldest := e.client.Past().FirstAfter(g)
		places := []string{g.Place}
		if g.Place == "" {
			e.client.Past().View(func(st *fsm.State) { places = st.Rooms().Reads(who) })
		}
		for _, place := range places {
			one := gap{Room: place, Until: record.ID(oldest.ID), Time: record.Time(oldest.Wall)}
			if oldest.ID.IsZero() { // no message is kept
				one.Until, one.Time = record.ID(e.reader.Position().Event), record.Time(time.Now().UnixMicro())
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
