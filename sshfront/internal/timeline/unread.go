package timeline

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/turn"
	"moniker/sshfront/internal/host"
	"moniker/sshfront/internal/mention"
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/internal/past"
)

const maxUnread = 999 // counted; the status row shows more as 999+

// unread counts what others said in places that the user does not look at: the rooms that
// they are in, and their conversations.
type unread struct {
	places map[string]unreadPlace
	stale  bool // all places are counted again after the present events
	edited bool // some are
	behind bool // this terminal has read messages that may be counted

	// These follow each change of places.
	text    string // the part of the status row that lists them
	first   string // the place that it lists first
	forUser int    // in all places
}

type unreadPlace struct {
	n       int
	forUser int      // how many of the n are private or mention the user
	cut     bool     // there may be older ones
	stale   bool     // it is counted again after the present events
	read    id.Event // the read position that was counted from
	first   id.Event // the oldest message that is counted
	last    id.Event // the newest message that is counted
	with    string   // the name of its author, in a conversation

	// Up to the message weighed, those for the user are within a span. The others need no second search.
	weighed, from, to id.Event
}

// uncounted returns the start of a count, for a place that mention.Extend has read.
func uncounted(of mention.Place) unreadPlace {
	missing := of.Missing.In(archival.Span{Place: of.Name, After: of.Read})
	return unreadPlace{read: of.Read, cut: of.Rest.After(of.Read.Next()) || missing.Expired()}
}

// mayBeForUser widens the span of the messages for the user.
func (p *unreadPlace) mayBeForUser(m id.Event) {
	if p.from.IsZero() || p.from.After(m) {
		p.from = m
	}
	if m.After(p.to) {
		p.to = m
	}
}

// add counts a message, unless it is silent, counted already, or read at another terminal.
func (p *unreadPlace) add(m *history.Message, w mention.Weight) {
	if m.ID.After(p.weighed) {
		p.weighed = m.ID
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
		p.mayBeForUser(m.ID)
	}
	if m.To != "" {
		p.with = m.Nick
	}
}

// dropped reports whether a message of a place is unread, and older than those that have been looked at.
func dropped(m id.Event, of mention.Place) bool { return m.After(of.Read) && of.Rest.After(m) }

// keep takes over from the last count that a place has unread messages which the state has dropped, so that
// counting again needs no archive.
func (p *unreadPlace) keep(was unreadPlace, of mention.Place) {
	p.cut = was.cut && was.read == of.Read
	if !dropped(was.first, of) {
		return
	}
	p.n = p.n + 1
	p.cut = true
	p.first = was.first
	p.last = p.last.Max(was.last)
	p.with = cmp.Or(p.with, was.with)
	if was.forUser > 0 && dropped(was.from, of) {
		p.forUser++
		p.mayBeForUser(was.from)
	}
}

// counts reports whether messages of a place are counted, because the user is in that room.
func (u *unread) counts(place string) bool {
	_, in := u.places[place]
	return in
}

// add counts a new message.
func (u *unread) add(place string, m *history.Message, w mention.Weight) {
	p := u.places[place]
	p.add(m, w)
	u.places[place] = p
	u.update()
}

// set counts some places anew, up to an event. Later messages are counted when their events are read.
func (u *unread) set(places []mention.Place, rule *mention.Rule, upTo id.Event) {
	for _, of := range places {
		was, p := u.places[of.Name], unreadPlace{read: of.Read}
		for i := 0; i < len(of.Messages) && !of.Messages[i].ID.After(upTo); i++ {
			if m := &of.Messages[i]; m.ID.After(was.weighed) || (!was.from.After(m.ID) && !m.ID.After(was.to)) {
				p.add(m, rule.Weigh(of.Name, m))
			} else {
				p.add(m, rule.WeighAs(of.Name, m, false))
			}
		}
		p.keep(was, of)
		u.places[of.Name] = p
		if p.n == 0 && isConversation(of.Name) {
			delete(u.places, of.Name)
		}
	}
	u.update()
}

func isConversation(place string) bool {
	_, _, private := room.Partners(place)
	return private
}

// amended marks a place as stale if an edit or a deletion may change its count. mentions reports that
// the new text mentions the user.
func (u *unread) amended(e *turn.Event, mentions bool) {
	if p := u.places[e.Place]; e.Of.After(p.read) && (mentions || (p.n > 0 && (e.Text == "" || p.forUser > 0))) {
		p.stale, u.edited = true, true
		if mentions {
			p.mayBeForUser(e.Of)
		}
		u.places[e.Place] = p
	}
}

// erased marks a place as stale if messages were erased that may be counted. "" stands for all places.
func (u *unread) erased(place string) {
	for name, p := range u.places {
		if p.n > 0 && (place == "" || place == name) {
			p.stale, u.edited = true, true
			u.places[name] = p
		}
	}
}

// forgetClosed forgets the places that the user may not read any more.
func (u *unread) forgetClosed(a *host.Access) {
	before := len(u.places)
	maps.DeleteFunc(u.places, func(place string, _ unreadPlace) bool { return a.Live && !a.Reads(place) })
	if len(u.places) < before {
		u.update()
	}
}

// follow records that the user has joined or left a room from one of their terminals. shown is
// the place that they look at here.
func (u *unread) follow(e *turn.Event, shown string) {
	switch {
	case e.Kind == turn.RoomParted:
		delete(u.places, e.Place)
		u.update()
	case e.Place != shown:
		u.places[e.Place] = unreadPlace{}
	}
}

// update orders the places. Those with messages for the user come first, then those with the newest
// messages.
func (u *unread) update() {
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
		count := strconv.Itoa(min(p.n, maxUnread))
		if p.n > maxUnread || p.cut {
			count += "+"
		}
		if p.with != "" {
			place = "@" + p.with
		} else if p.forUser > 0 {
			count += ">"
		}
		places[i] = place + " " + count
	}
	u.text = strings.Join(places, "  ")
}

// Unread returns the part of the status row that lists unread places.
func (t *Timeline) Unread() string { return t.unread.text }

// ForUser returns how many unread messages of other places are private or mention the user.
func (t *Timeline) ForUser() int { return t.unread.forUser }

// NextUnread returns the place that the status row lists first, or "". with is the partner's name if it is a
// conversation.
func (t *Timeline) NextUnread() (place, with string) {
	place = t.unread.first
	t.host.View(func(st *fsm.State) { with = ops.With(st, place, t.who()) })
	return place, cmp.Or(with, t.unread.places[place].with)
}

// FollowReads counts again the places that the user has read further at another terminal, or in which
// a message was changed. It costs little if there are none.
func (t *Timeline) FollowReads() {
	t.unread.edited, t.unread.behind = false, false
	if !t.live {
		return
	}
	if len(t.reading.unseen)+len(t.reading.unlisted.spans) > 0 {
		t.forgetRead()
		t.readHere(id.Event{})
	}
	t.readSeenAhead(func(place string) bool { return t.readAt(place) != t.unread.places[place].read })
	var moved []mention.Place
	t.host.View(func(st *fsm.State) {
		for place, p := range t.unread.places {
			if !t.user.Client().Reads(st, place) {
				continue
			}
			if now := mention.UnreadIn(st, t.who(), place, t.ownReadAt); p.stale || now.Read != p.read {
				moved = append(moved, now)
			}
		}
	})
	if len(moved) > 0 {
		rule := t.rule()
		t.checkDropped(moved, &rule)
		t.unread.set(moved, &rule, t.passed())
	}
}

// FollowOwnReads takes what was read at this terminal out of the counts.
func (t *Timeline) FollowOwnReads() {
	if t.unread.behind {
		t.FollowReads()
	}
}

// checkDropped looks up the messages that keep would take over for stale places. If one no longer counts, it forgets the
// last count of the place, and adds the archive's messages to it.
func (t *Timeline) checkDropped(places []mention.Place, rule *mention.Rule) {
	reader := t.user.Client().Past()
	for i, of := range places {
		was := t.unread.places[of.Name]
		isBelow := func(m id.Event, counted mention.Weight) bool {
			if !was.stale || !dropped(m, of) {
				return false
			}
			rows, missing := reader.Get(past.Ref{Place: of.Name, ID: m})
			return missing.Unavailable == nil && (len(rows) == 0 || rule.Weigh(of.Name, &rows[0].Message) < counted)
		}
		if isBelow(was.first, mention.Counted) || isBelow(was.from, mention.ForUser) {
			mention.Extend(reader, places[i:i+1])
			t.unread.places[of.Name] = uncounted(places[i])
		}
	}
}

// recount has all places counted again after the events that are being shown.
func (t *Timeline) recount() { t.unread.stale = true }

// count counts the unread messages of all other places again, up to an event.
func (t *Timeline) count(upTo id.Event) {
	all := fsm.Query(t.host.View, func(st *fsm.State) []mention.Place { return mention.Unread(st, t.who(), t.ownReadAt) })
	was := t.unread.places
	t.unread = unread{places: map[string]unreadPlace{}}
	all = slices.DeleteFunc(all, func(p mention.Place) bool { return p.Name == t.Place })
	for _, p := range all {
		old := was[p.Name]
		old.weighed, old.stale = id.Event{}, true // the rule may be another
		t.unread.places[p.Name] = old
	}
	rule := t.rule()
	t.checkDropped(all, &rule)
	t.unread.set(all, &rule, upTo)
}

// countIn is count for places that mention.Extend has read. hits are their messages for the user.
func (t *Timeline) countIn(all []mention.Place, hits []mention.Hit, upTo id.Event) {
	all = slices.DeleteFunc(slices.Clone(all), func(p mention.Place) bool { return p.Name == t.Place })
	t.unread = unread{places: map[string]unreadPlace{}}
	for i := range all {
		p := &all[i]
		p.Read = p.Read.Max(t.ownReadAt(p.Name))
		count := uncounted(*p)
		count.weighed = upTo
		t.unread.places[p.Name] = count
	}
	for _, hit := range hits {
		if count, counted := t.unread.places[hit.Place]; counted {
			count.mayBeForUser(hit.ID)
			t.unread.places[hit.Place] = count
		}
	}
	rule := t.rule()
	t.unread.set(all, &rule, upTo)
}

// rule returns a new rule for what is meant for the user.
func (t *Timeline) rule() mention.Rule {
	if name := t.user.Name().Display; name != t.meantFor {
		t.host.View(func(st *fsm.State) { t.meant, t.meantFor = mention.NewRule(t.host.View, st, t.who(), name), name })
	}
	return t.meant
}
