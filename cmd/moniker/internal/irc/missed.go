package irc

import (
	"cmp"
	"maps"
	"slices"

	"moniker/sshfront/bot/client"
	"moniker/sshfront/record"
)

const (
	unreadShown    = 100 // of each place at the login, beside those that are meant for the user
	unreadForYou   = 2000
	comparedPlaces = 50 // each costs a read of the rate limit
)

// showMissed follows the login. It repeats nothing that the bridge has delivered, and sends no messages to a client that
// can ask for them.
func (s *session) showMissed(places []client.Place) {
	earlier := s.server.delivered.snapshot()
	s.showChanges(earlier)
	forUser, cut := s.unshownForUser()
	if !s.caps[capHistory] {
		all := slices.DeleteFunc(slices.Clone(forUser), func(m client.Event) bool {
			_, delivered := earlier.find(s.placeOfMessage(m), eventID(m.ID))
			return delivered
		})
		all = all[:min(len(all), unreadForYou)]
		for _, p := range places {
			all = append(all, s.lastUnread(p, earlier)...)
		}
		for _, m := range inOrder(all) {
			s.showNew(m)
		}
	}
	s.reportRest(forUser, cut)
}

// showMentions sends the oldest unread messages for the user that this connection has not shown. It reports whether there are any.
func (s *session) showMentions() bool {
	all, cut := s.unshownForUser()
	if len(all) == 0 {
		return false
	}
	for _, m := range all[:min(len(all), unreadForYou)] {
		s.showMessage(m)
	}
	s.reportRest(all, cut)
	return true
}

// unshownForUser returns the unread messages for the user that this connection has not shown, oldest first. cut reports
// that there may be more.
func (s *session) unshownForUser() (all []client.Event, cut bool) {
	all, last, err := s.messages(oldest(client.Request{Do: "mentions", Before: idText(s.lastEvent.Next())}), maxPages*pageSize)
	return slices.DeleteFunc(all, s.hasShown), err != nil || last.Next != "" || last.Incomplete
}

// hasShown reports whether this connection has sent a message with its present text.
func (s *session) hasShown(m client.Event) bool {
	d, sent := s.shown.find(s.placeOfMessage(m), eventID(m.ID))
	return sent && d.text == digestOf(m.Text)
}

// lastUnread returns the newest unread messages of a place that follow the earlier deliveries, without those for the user.
func (s *session) lastUnread(p client.Place, earlier deliveries) []client.Event {
	if p.Unread == 0 && !p.More {
		return nil
	}
	in := place{p.Room, p.ToOwner}
	r := in.request("history")
	r.After, r.Before = p.Read, idText(s.lastEvent.Next())
	if delivered := earlier.last(in); delivered.After(eventID(p.Read)) {
		r.After = idText(delivered)
	}
	all, last, _ := s.messages(r, unreadShown)
	if last.Incomplete || last.Missing {
		s.notice(p.Room, "Unread messages of "+cmp.Or(p.Room, toNick(p.To))+" may be missing, because "+s.node+" does not have them.")
	} else if last.Next != "" && p.Room != "" {
		s.notice(p.Room, "Of the unread messages, the last "+number(len(all))+" follow, and those for you. For others: /quote MONIKER "+p.Room+" history 500")
	}
	return slices.DeleteFunc(all, func(m client.Event) bool { return m.Mention })
}

// reportRest reports the part of a result of unshownForUser that is still not shown.
func (s *session) reportRest(forUser []client.Event, cut bool) {
	rest := slices.DeleteFunc(forUser, s.hasShown)
	s.reportUnshown(rest)
	if cut && len(rest) == 0 {
		s.notice("", "There may be more messages for you than are shown. To get them: /quote MONIKER mentions")
	}
}

// reportUnshown sends a notice for each place of some messages for the user.
func (s *session) reportUnshown(all []client.Event) {
	reported := map[place]bool{}
	for _, m := range all {
		p, where := s.placeOfMessage(m), "in "+m.Room
		if m.Private {
			where = "from " + nickIn(s.authorOf(m))
		}
		if !reported[p] {
			reported[p] = true
			s.notice(m.Room, "Messages for you "+where+" stay unread until this connection has shown them: /quote MONIKER mentions")
		}
	}
}

// showChanges stands in for events that the client has missed. It compares the last page of the most recent places with
// the texts that were sent, and shows edits and deletions.
func (s *session) showChanges(sent deliveries) {
	places := slices.SortedFunc(maps.Keys(sent), func(a, b place) int { return sent.last(b).Compare(sent.last(a)) })
	for _, p := range places[:min(len(places), comparedPlaces)] {
		r := p.request("history")
		r.After, r.Before = idText(sent[p][0].id.Previous()), idText(sent.last(p).Next())
		r.Limit = pageSize
		page, _ := s.cluster.Do(s.ctx, r) // the user may have left the place
		for _, m := range page.Messages {
			if d, found := sent.find(p, eventID(m.ID)); !found || d.text == digestOf(m.Text) {
				continue
			}
			m.Of, m.ID = m.ID, ""
			m.Event, m.Quote = record.Edited, client.Quote{}
			if m.Deleted {
				m.Event = record.Deleted
			}
			s.show(m)
		}
	}
}
