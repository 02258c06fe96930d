package timeline

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/turn"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/chathistory"
	"moniker/sshfront/chat/delivery"
	"moniker/sshfront/chat/mention"
)

const maxUnread = 999 // the status row shows higher counts as 999+

// unreadCounts counts the unread messages in the user's rooms and direct conversations, except for the current place.
type unreadCounts struct {
	places    map[string]unreadPlace
	allStale  bool // all places must be recounted after the current batch of events
	someStale bool // at least one place must be recounted

	// updateSummary derives the following fields from the places map.
	text    string // the list of unread places for the status row
	first   string // the first place in that list
	forUser int    // total number of unread mentions and direct messages
}

type unreadPlace struct {
	n         int
	forUser   int      // how many of the unread messages are mentions or direct messages
	truncated bool     // there may be older unread messages that are not counted
	stale     bool     // the place must be recounted after the current batch of events
	read      id.Event // where the count starts, which is the read position except in unanswered.go
	first     id.Event // the oldest message that is counted
	last      id.Event // the newest message that is counted
	with      string   // in a direct conversation, the nickname of the latest sender

	// The classified field is the last message that was checked for mentions. Among the checked messages, all those
	// addressed to the user lie in the range [from, to]. Checked messages outside that range need not be checked
	// again.
	classified, from, to id.Event
}

// newUnreadPlace returns an empty count for a place that mention.LoadOlder has loaded.
func newUnreadPlace(loaded mention.Place) unreadPlace {
	missing := loaded.Missing.RestrictTo(archival.Span{Place: loaded.Name, After: loaded.Read})
	return unreadPlace{read: loaded.Read, truncated: loaded.Cursor.After(loaded.Read.Next()) || missing.Expired()}
}

// String returns the number of messages, or "" if there are none.
func (p unreadPlace) String() string {
	return mention.Count{Unread: min(p.n, maxUnread), IsLowerBound: p.n > maxUnread || p.truncated}.String()
}

// extendMentionRange adds m to the range that may contain messages addressed to the user.
func (p *unreadPlace) extendMentionRange(m id.Event) {
	if p.from.IsZero() || p.from.After(m) {
		p.from = m
	}
	if m.After(p.to) {
		p.to = m
	}
}

// add counts a message, unless it is silent, counted already, or read at another terminal.
func (p *unreadPlace) add(m *history.Message, w mention.Priority) {
	if m.ID.After(p.classified) {
		p.classified = m.ID
	}
	if w == mention.Silent || !m.ID.After(p.read) || !m.ID.After(p.last) {
		return
	}
	if p.n == 0 {
		p.first = m.ID
	}
	p.n, p.last = p.n+1, m.ID
	if w == mention.ForUser {
		p.forUser++
		p.extendMentionRange(m.ID)
	}
	if m.To != "" {
		p.with = m.Nick
	}
}

// isUnreadAndEvicted reports whether m is unread and older than all messages that were loaded for its place.
func isUnreadAndEvicted(m id.Event, loaded mention.Place) bool {
	return m.After(loaded.Read) && loaded.Cursor.After(m)
}

// copyEvictedMessageCounts copies from the previous count what is known about unread messages that are no longer in
// memory, so that a recount does not need the archive.
func (p *unreadPlace) copyEvictedMessageCounts(prev unreadPlace, loaded mention.Place) {
	p.truncated = prev.truncated && prev.read == loaded.Read
	if !isUnreadAndEvicted(prev.first, loaded) {
		return
	}
	p.n = p.n + 1
	p.truncated = true
	p.first = prev.first
	p.last = p.last.Max(prev.last)
	p.with = cmp.Or(p.with, prev.with)
	if prev.forUser > 0 && isUnreadAndEvicted(prev.from, loaded) {
		p.forUser++
		p.extendMentionRange(prev.from)
	}
}

// isTracked reports whether unread messages are being counted for a place. They are counted for each of the user's
// rooms except the current room.
func (u *unreadCounts) isTracked(place string) bool {
	_, in := u.places[place]
	return in
}

// add counts a new message.
func (u *unreadCounts) add(place string, m *history.Message, w mention.Priority) {
	p, tracked := u.places[place]
	if !tracked {
		p.read = m.ID.Previous()
	}
	p.add(m, w)
	u.places[place] = p
	u.updateSummary()
}

// recountPlaces recounts the given places up to an event. Later messages are counted when their events are read.
func (u *unreadCounts) recountPlaces(places []mention.Place, rule *mention.Rule, upTo id.Event) {
	for _, loaded := range places {
		prev, p := u.places[loaded.Name], unreadPlace{read: loaded.Read}
		for i := 0; i < len(loaded.Messages) && !loaded.Messages[i].ID.After(upTo); i++ {
			if m := &loaded.Messages[i]; m.ID.After(prev.classified) || (!prev.from.After(m.ID) && !m.ID.After(prev.to)) {
				p.add(m, rule.Classify(loaded.Name, m))
			} else {
				p.add(m, rule.ClassifyWithMention(loaded.Name, m, false))
			}
		}
		p.copyEvictedMessageCounts(prev, loaded)
		u.places[loaded.Name] = p
		if p.n == 0 && isConversation(loaded.Name) {
			delete(u.places, loaded.Name)
		}
	}
	u.updateSummary()
}

func isConversation(place string) bool {
	_, _, private := room.Partners(place)
	return private
}

// invalidateAfterEdit marks a place as stale if an edit or a deletion may change its count. mentions is true if the
// new text mentions the user.
func (u *unreadCounts) invalidateAfterEdit(e *turn.Event, mentions bool) {
	if p := u.places[e.Place]; e.Of.After(p.read) && (mentions || (p.n > 0 && (e.Text == "" || p.forUser > 0))) {
		p.stale, u.someStale = true, true
		if mentions {
			p.extendMentionRange(e.Of)
		}
		u.places[e.Place] = p
	}
}

// invalidate marks a place as stale if it has counted messages, because they may have been erased or answered. An
// empty place means all places.
func (u *unreadCounts) invalidate(place string) {
	for name, p := range u.places {
		if p.n > 0 && (place == "" || place == name) {
			p.stale, u.someStale = true, true
			u.places[name] = p
		}
	}
}

// dropInaccessible removes the counts of places that the user can no longer read.
func (u *unreadCounts) dropInaccessible(a *delivery.Access) {
	before := len(u.places)
	maps.DeleteFunc(u.places, func(place string, _ unreadPlace) bool { return a.Live && !a.Reads(place) })
	if len(u.places) < before {
		u.updateSummary()
	}
}

// applyMembershipChange starts or stops counting a room that the user has joined or left on any terminal.
func (u *unreadCounts) applyMembershipChange(e *turn.Event, currentPlace string) {
	switch {
	case e.Kind == turn.RoomParted:
		delete(u.places, e.Place)
		u.updateSummary()
	case e.Place != currentPlace:
		u.places[e.Place] = unreadPlace{}
	}
}

// updateSummary rebuilds the status row's list of unread places. Places with messages addressed to the user come
// first. Within each group, the place with the newest message comes first.
func (u *unreadCounts) updateSummary() {
	var places []string
	u.first, u.forUser = "", 0
	for place, p := range u.places {
		u.forUser += p.forUser
		if p.n > 0 {
			places = append(places, place)
		}
	}
	slices.SortFunc(places, func(a, b string) int {
		x, y := u.places[a], u.places[b]
		return cmp.Or(cmp.Compare(min(y.forUser, 1), min(x.forUser, 1)), y.last.Compare(x.last), cmp.Compare(a, b))
	})
	for i, place := range places {
		u.first = cmp.Or(u.first, place)
		p := u.places[place]
		count := p.String()
		if p.with != "" {
			place = "@" + p.with
		} else if p.forUser > 0 {
			count += ">"
		}
		places[i] = place + " " + count
	}
	u.text = strings.Join(places, "  ")
}

// UnreadSummary returns the part of the status row that lists unread places.
func (t *Timeline) UnreadSummary() string { return t.unread.text }

// UnreadMentionCount returns the number of mentions and direct messages that the status row counts.
func (t *Timeline) UnreadMentionCount() int { return t.unread.forUser }

// NextUnread returns the first unread place in the status row, or "". For a direct conversation it also returns the
// partner's nickname.
func (t *Timeline) NextUnread() (place, with string) {
	place = t.unread.first
	t.host.View(func(st *fsm.State) { with = chat.PartnerNick(st, place, t.identity()) })
	return place, cmp.Or(with, t.unread.places[place].with)
}

// RefreshUnread recounts the places whose read position has moved, for example on another terminal, or in which a
// message has changed. It is cheap if there are no such places.
func (t *Timeline) RefreshUnread() {
	t.unread.someStale = false
	if !t.live {
		return
	}
	t.reading.Refresh()
	var moved []mention.Place
	t.host.View(func(st *fsm.State) {
		for place, p := range t.unread.places {
			if !t.user.Client().Reads(st, place) {
				continue
			}
			now := t.withUnanswered(st, mention.PlaceWithUnreadMessages(st, t.identity(), place, t.reading.LocalPosition))
			if p.stale || now.Read != p.read {
				moved = append(moved, now)
			}
		}
	})
	if len(moved) > 0 {
		rule := t.mentionRule()
		t.recheckEvictedUnreadMessages(moved, &rule)
		t.unread.recountPlaces(moved, &rule, t.lastConsumedEvent())
	}
}

// RefreshUnreadAfterLocalReads removes the messages that were read on this terminal from the unread counts.
func (t *Timeline) RefreshUnreadAfterLocalReads() {
	if t.reading.HasReadElsewhere() {
		t.RefreshUnread()
	}
}

// recheckEvictedUnreadMessages checks the unread messages that a stale count refers to and that are no longer in
// memory. If one of them no longer counts as unread, the place's previous count is discarded and its messages are
// loaded from the archive.
func (t *Timeline) recheckEvictedUnreadMessages(places []mention.Place, rule *mention.Rule) {
	reader := t.user.Client().HistoryReader()
	for i, loaded := range places {
		prev := t.unread.places[loaded.Name]
		isBelow := func(m id.Event, counted mention.Priority) bool {
			if !prev.stale || !isUnreadAndEvicted(m, loaded) {
				return false
			}
			found, missing := reader.Get(chathistory.Ref{Place: loaded.Name, ID: m})
			return missing.Unavailable == nil && (len(found) == 0 || rule.Classify(loaded.Name, &found[0].Message) < counted)
		}
		if isBelow(prev.first, mention.Counted) || isBelow(prev.from, mention.ForUser) {
			mention.LoadOlder(reader, places[i:i+1])
			t.unread.places[loaded.Name] = newUnreadPlace(places[i])
		}
	}
}

// invalidateUnread schedules a recount of all places after the current batch of events.
func (t *Timeline) invalidateUnread() { t.unread.allStale = true }

// recountUnread counts the unread messages of all other places again, up to an event.
func (t *Timeline) recountUnread(upTo id.Event) {
	var all []mention.Place
	t.host.View(func(st *fsm.State) {
		for _, p := range mention.UnreadPlaces(st, t.identity(), t.reading.LocalPosition) {
			all = append(all, t.withUnanswered(st, p))
		}
	})
	prev := t.unread.places
	t.unread = unreadCounts{places: map[string]unreadPlace{}}
	all = slices.DeleteFunc(all, func(p mention.Place) bool { return p.Name == t.Place })
	for _, p := range all {
		old := prev[p.Name]
		old.classified, old.stale = id.Event{}, true // The mention rule may have changed.
		t.unread.places[p.Name] = old
	}
	rule := t.mentionRule()
	t.recheckEvictedUnreadMessages(all, &rule)
	t.unread.recountPlaces(all, &rule, upTo)
}

// initUnreadCounts rebuilds all unread counts from places that mention.LoadOlder has loaded. hits are the messages in
// those places that are addressed to the user.
func (t *Timeline) initUnreadCounts(all []mention.Place, hits []mention.Hit, upTo id.Event) {
	all = slices.DeleteFunc(slices.Clone(all), func(p mention.Place) bool { return p.Name == t.Place })
	t.host.View(func(st *fsm.State) {
		for i, p := range all {
			t.unread.awaitAnswer(p.Name, p.Read)
			p.Read = p.Read.Max(t.reading.LocalPosition(p.Name))
			all[i] = t.withUnanswered(st, p)
		}
	})
	t.unread = unreadCounts{places: map[string]unreadPlace{}}
	for _, p := range all {
		count := newUnreadPlace(p)
		count.classified = upTo
		t.unread.places[p.Name] = count
	}
	for _, hit := range hits {
		if count, counted := t.unread.places[hit.Place]; counted {
			count.extendMentionRange(hit.ID)
			t.unread.places[hit.Place] = count
		}
	}
	rule := t.mentionRule()
	t.unread.recountPlaces(all, &rule, upTo)
}

// mentionRule returns a copy of the rule that decides which messages are addressed to the user.
func (t *Timeline) mentionRule() mention.Rule {
	if name := t.user.Nick().Display; name != t.cachedRuleNick {
		t.host.View(func(st *fsm.State) {
			t.cachedRule, t.cachedRuleNick = mention.NewRule(t.host.View, st, t.identity(), name), name
		})
	}
	return t.cachedRule
}
