package irc

import (
	"cmp"
	"maps"
	"slices"

	"moniker/sshfront/bot/client"
	"moniker/sshfront/chat/record"
)

const (
	maxReplayedUnread   = 100 // max number of unread messages replayed per place at login, not counting mentions
	maxReplayedMentions = 2000
	maxComparedPlaces   = 50 // max number of places checked for missed edits; each check counts against the read rate limit
)

// replayMissed sends unread messages, edits and deletions after a login. It skips messages that the bridge has
// already delivered. A client that supports CHATHISTORY gets no unread messages, because it can fetch them.
func (s *session) replayMissed(places []client.Place) {
	earlier := s.server.delivered.snapshot()
	s.showMissedChanges(earlier)
	mentions, truncated := s.fetchUnshownMentions()
	if !s.caps[capHistory] {
		all := slices.DeleteFunc(slices.Clone(mentions), func(m client.Event) bool {
			_, delivered := earlier.find(s.placeOfMessage(m), parseEventID(m.ID))
			return delivered
		})
		all = all[:min(len(all), maxReplayedMentions)]
		for _, p := range places {
			all = append(all, s.fetchLatestUnread(p, earlier)...)
		}
		for _, m := range sortAndDedup(all) {
			s.showNewMessage(m)
		}
	}
	s.reportRemainingMentions(mentions, truncated)
}

// showMentions sends the oldest unread mentions and direct messages that this connection has not shown. It reports
// whether there were any.
func (s *session) showMentions() bool {
	all, truncated := s.fetchUnshownMentions()
	if len(all) == 0 {
		return false
	}
	for _, m := range all[:min(len(all), maxReplayedMentions)] {
		s.showMessage(m)
	}
	s.reportRemainingMentions(all, truncated)
	return true
}

// fetchUnshownMentions returns the unread mentions and direct messages that this connection has not shown, oldest
// first. The second result reports whether there may be more.
func (s *session) fetchUnshownMentions() (all []client.Event, truncated bool) {
	all, last, err := s.fetchMessages(oldestFirst(client.Request{Do: "mentions", Before: formatEventID(s.lastEvent.Next())}), maxPages*pageSize)
	return slices.DeleteFunc(all, s.hasShown), err != nil || last.Next != "" || last.Incomplete
}

// hasShown reports whether this connection has sent the current text of m to the client.
func (s *session) hasShown(m client.Event) bool {
	d, sent := s.shown.find(s.placeOfMessage(m), parseEventID(m.ID))
	return sent && d.text == digestOf(m.Text)
}

// fetchLatestUnread returns the newest unread messages of a place that come after the last delivered message. It
// omits messages addressed to the user.
func (s *session) fetchLatestUnread(p client.Place, earlier deliveries) []client.Event {
	if p.Unread == 0 && !p.More {
		return nil
	}
	in := place{p.Room, p.ToOwner}
	r := in.newRequest("history")
	r.After, r.Before = p.Read, formatEventID(s.lastEvent.Next())
	if delivered := earlier.lastID(in); delivered.After(parseEventID(p.Read)) {
		r.After = formatEventID(delivered)
	}
	all, last, _ := s.fetchMessages(r, maxReplayedUnread)
	if last.Incomplete || last.Missing {
		s.sendNotice(p.Room, "Unread messages of "+cmp.Or(p.Room, toIRCNick(p.To))+" may be missing, because "+s.node+" does not have them.")
	} else if last.Next != "" && p.Room != "" {
		s.sendNotice(p.Room, "Of the unread messages, the last "+formatInt(len(all))+" follow, and those for you. For others: /quote MONIKER "+p.Room+" history 500")
	}
	return slices.DeleteFunc(all, func(m client.Event) bool { return m.Mention })
}

// reportRemainingMentions notifies the user if some of the given mentions have still not been shown, or if the list
// was truncated.
func (s *session) reportRemainingMentions(mentions []client.Event, truncated bool) {
	rest := slices.DeleteFunc(mentions, s.hasShown)
	s.reportUnshownMentions(rest)
	if truncated && len(rest) == 0 {
		s.sendNotice("", "There may be more messages for you than are shown. To get them: /quote MONIKER mentions")
	}
}

// reportUnshownMentions warns the user that the given mentions stay unread until the bridge has shown them. It sends
// one warning per room or conversation.
func (s *session) reportUnshownMentions(all []client.Event) {
	reported := map[place]bool{}
	for _, m := range all {
		p, where := s.placeOfMessage(m), "in "+m.Room
		if m.Private {
			where = "from " + nickFromHostmask(s.authorHostmask(m))
		}
		if !reported[p] {
			reported[p] = true
			s.sendNotice(m.Room, "Messages for you "+where+" stay unread until this connection has shown them: /quote MONIKER mentions")
		}
	}
}

// showMissedChanges shows the edits and deletions whose events the client has missed. It detects them by comparing
// the delivered texts with the last page of history in the most recently active places.
func (s *session) showMissedChanges(sent deliveries) {
	places := slices.SortedFunc(maps.Keys(sent), func(a, b place) int { return sent.lastID(b).Compare(sent.lastID(a)) })
	for _, p := range places[:min(len(places), maxComparedPlaces)] {
		r := p.newRequest("history")
		r.After, r.Before = formatEventID(sent[p][0].id.Previous()), formatEventID(sent.lastID(p).Next())
		r.Limit = pageSize
		page, _ := s.cluster.Do(s.ctx, r) // errors are ignored, because the user may have left the place
		for _, m := range page.Messages {
			if d, found := sent.find(p, parseEventID(m.ID)); !found || d.text == digestOf(m.Text) {
				continue
			}
			m.Of, m.ID = m.ID, ""
			m.Event, m.Quote = record.Edited, client.Quote{}
			if m.Deleted {
				m.Event = record.Deleted
			}
			s.showEvent(m)
		}
	}
}
