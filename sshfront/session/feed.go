package session

import (
	"slices"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
	"moniker/sshfront/chat"
)

const (
	drainEvents = 256
	drainBytes  = 32 << 10 // of lines, in one redraw
	drainLast   = 1 << 20  // before the end
)

// drain shows what has happened since the last call. It does nothing while the writer still
// has something to write, so that a slow client gets more events in one redraw, later.
func (s *Session) drain() {
	if !s.view.live || s.out.over(0) {
		return
	}
	for len(s.screen.above) < drainBytes {
		if !s.follow(s.view.feed.Head()) {
			return
		}
	}
	s.inbox.poke() // because no event may follow that wakes the session for the rest
}

// catchUp shows what happened before head, to a user who leaves or goes to another place.
func (s *Session) catchUp(head uint64) {
	for s.view.live && len(s.screen.above) < drainLast && s.follow(head) {
	}
}

// follow shows the next events before head. It reports false if there were none to show.
func (s *Session) follow(head uint64) bool {
	v := &s.view
	if v.at = max(v.at, min(head, s.host.audience.skip(&v.listener, v.at))); v.at >= head {
		return false
	}
	events, next, skipped := v.feed.Next(v.at, int(min(head-v.at, drainEvents)))
	if len(events)+skipped == 0 {
		return false
	}
	if skipped > 0 || !s.access.covers(events, next, v.feed.Head()) {
		s.lookAtAccess()
	}
	if !s.access.live {
		return false // the events wait until the session is attached again, if it ever is
	}
	if skipped > 0 {
		s.host.counts.skipped.Add(int64(skipped))
		s.fellBehind(events)
	}
	v.at = next
	if len(events) == 0 {
		return true
	}
	v.past = events[len(events)-1].ID
	if s.screen.above == nil {
		s.screen.above = s.host.buffers.take()
	}
	s.show(events)
	return true
}

// fellBehind tells the user how many messages they have missed, because events were lost: the
// session was too slow for the feed, or its node has taken a snapshot. The state knows what
// was said. The number of lost events says little, because most are no messages. rest are the
// next events, which are not lost.
func (s *Session) fellBehind(rest []turn.Event) {
	until := id.Event{}
	if len(rest) > 0 {
		until = rest[0].ID
	}
	place := s.view.place
	if !s.access.reads(place) {
		place = ""
	}
	if n := s.client.missed(place, s.view.seen, until); n > 0 {
		s.screen.marker(plural(n, "message") + " skipped, /history")
	}
	s.prefs.load(s.client, &s.screen)
	s.unread.recount(s.me.Display, s.view.place, s.view.seen)
}

// missed returns how many messages of a room, and in private, the user was not shown: those
// after what was shown of their places and before until, if that is not zero, as far as they
// are kept. place is "" if no room counts.
func (c *Client) missed(place string, shown []mark, until id.Event) (n int) {
	c.host.View(func(st *fsm.State) {
		var places []string
		if place != "" {
			places = append(places, place)
		}
		for _, place := range st.Rooms().Reads(c.who) {
			if _, _, private := room.Partners(place); private {
				places = append(places, place)
			}
		}
		for _, place := range places {
			from := later(st.Rooms().ReadAt(seatIn(place, c.who)), newest(shown, place))
			for _, m := range chat.Heard(st, c.who, st.History().After(place, from)) {
				if until == (id.Event{}) || until.After(m.ID) {
					n++
				}
			}
		}
	})
	return n
}

// show turns events into lines. It does not get all events that are not for its user: see concerned.
func (s *Session) show(events []turn.Event) {
	var session id.Session
	var present map[id.Identity]bool
	if !onlyMessages(events) {
		session = s.seat.Holds().Session
		present = s.client.presentIn(s.view.place, s.access.reads(s.view.place), events)
	}
	for i := range events {
		e := &events[i]
		if s.prefs.ignores(e) || !s.access.hears(e) {
			continue
		}
		s.followOwn(e)
		mine, here := e.Identity == s.client.who, e.Place == s.view.place
		switch e.Kind {
		case turn.Said:
			switch {
			case here, e.To != "" && mine:
				s.message(heard(e))
			case e.To == s.client.who, e.To == "":
				s.unseen(e)
			}
			continue
		case turn.Amended:
			s.amended(e)
		case turn.Cleared:
			s.cleared(e)
		case turn.Reacted:
			s.reacted(e)
		case turn.Granted:
			if (e.Why == turn.WasFree || e.Why == turn.WasReserved) && present[e.Identity] {
				s.notePresence(e, userJoined)
			}
		case turn.RoomJoined:
			s.unread.follow(e, s.view.place)
			if here {
				s.notePresence(e, userJoined)
			}
		case turn.Freed, turn.Reserved, turn.Graced:
			if endsPresence(e) && present[e.Identity] && !s.host.online(e.Identity) && !s.host.toldOf(e) {
				s.notePresence(e, userLeft)
			}
		case turn.RoomParted:
			s.unread.follow(e, s.view.place)
			if here && e.Why == 0 && e.Nick != "" { // else moderation tells it, or it is a user forgotten long after they left
				s.notePresence(e, userLeft)
			}
			if mine {
				s.view.left = departure{e.Place, e.Why != 0}
			}
		case turn.Renamed:
			switch {
			case e.Why == turn.Moved && mine && e.Session == session:
				s.screen.system("An operator has renamed you: you are "+e.Nick+" now.", true)
			case e.Why == turn.Moved && (mine || toldBefore(events[:i], e)): // there is one event for each of their sessions
			case present[e.Identity] && e.Session != session:
				s.screen.systemAt(e.Wall, e.Old+" is now "+e.Nick+s.host.too(e), false)
			}
			if e.Key == s.me.Key && e.Session != session {
				s.setName(s.me) // it may be spelt another way
			}
		case turn.Attached:
			switch {
			case e.Why == turn.ForCommand:
			case mine && e.Session != session:
				s.screen.notice(s.terminals.found(e), false)
			case present[e.Identity] && s.host.beginsPresence(e) && !renames(events[i:], e):
				s.notePresence(e, userJoined)
			}
		case turn.NodeDown:
			s.terminals.nodeDown(e)
		case turn.Detached:
			if e.Session != session && mine && e.Why == turn.NodeExpired && !s.carried.had(e.Session) {
				s.screen.notice(s.terminals.lost(e, session), false)
			}
		case turn.KeyAdded, turn.KeyRemoved:
			s.screen.notice(s.client.keyNotice(e, session), true)
		}
		s.screen.notice(s.moderation.notice(e, s.view.place, s.prefs.row), mine)
	}
	s.screen.finishReactions()
}

func onlyMessages(events []turn.Event) bool {
	for i := range events {
		if events[i].Kind != turn.Said {
			return false
		}
	}
	return true
}

// followOwn follows what the user has done at any of their terminals: their settings, and
// whether they are away.
func (s *Session) followOwn(e *turn.Event) {
	mine := e.Identity == s.client.who
	switch {
	case mine && e.Kind == turn.ProfileChanged:
		s.prefs.load(s.client, &s.screen)
	case mine && e.Kind == turn.IgnoresChanged:
		s.prefs.load(s.client, &s.screen)
		s.unread.recount(s.me.Display, s.view.place, s.view.seen)
	case mine && (e.Kind == turn.PresenceChanged || e.Kind == turn.Attached || e.Kind == turn.Detached),
		e.Kind == turn.NodeDown, e.Kind == turn.SettingSet && e.Key == string(setting.IdleAway):
		s.checkIdle(time.Now())
	}
}

// renames reports whether a session comes to a name by /nick. events begin with e.
func renames(events []turn.Event, e *turn.Event) bool {
	return slices.ContainsFunc(events, func(o turn.Event) bool {
		return o.Kind == turn.Renamed && o.ID.Index == e.ID.Index && o.Session == e.Session
	})
}

// toldBefore reports whether an event before e tells of the same renaming, at another session
// of the same user.
func toldBefore(before []turn.Event, e *turn.Event) bool {
	return slices.ContainsFunc(before, func(b turn.Event) bool {
		return b.Kind == turn.Renamed && b.ID.Index == e.ID.Index && b.Identity == e.Identity && b.Nick == e.Nick
	})
}

// beginsPresence reports whether the others are told of a new session on a name, because they were
// told that its owner had left.
func (h *Host) beginsPresence(e *turn.Event) bool {
	return e.Why != turn.ForCommand && h.leftBefore(e) == turn.Quit
}

// endsPresence reports whether a user has left, given that their name has no session any more.
// Otherwise they left long ago, have taken another name, or never had this one.
func endsPresence(e *turn.Event) bool {
	if e.Identity.Guest() {
		return e.Why != turn.Nick && e.Why != turn.Moved
	}
	switch e.Why {
	case turn.Quit, turn.GraceOver:
		return true
	}
	return e.Why == turn.ByOperator && e.Kind == turn.Freed
}

// leftBefore returns why the owner of a name had left just before an event, or zero if they were
// there. The others are not told of sessions for commands, so an owner who had only such ones was
// never there, and counts as one who has quit.
func (h *Host) leftBefore(e *turn.Event) (why turn.Why) {
	h.View(func(st *fsm.State) {
		for _, was := range st.OwnerLog().Of(e.Key) {
			if !e.ID.After(was.ID) {
				return
			}
			switch {
			case was.Why == turn.ForCommand && was.Kind == turn.Granted:
				why = turn.Quit
			case was.Why == turn.ForCommand:
			case was.Kind == turn.Graced:
				why = was.Why
			default:
				why = 0
			}
		}
	})
	return why
}

// toldOf reports whether the others know already that the owner of a name left: because the owner
// said so, or has only changed to another name. The end of the grace tells the rest.
func (h *Host) toldOf(e *turn.Event) bool {
	if e.Why != turn.GraceOver {
		return false
	}
	why := h.leftBefore(e)
	return why == turn.Quit || why == turn.Nick
}

// online reports whether a user has a session, under any name.
func (h *Host) online(who id.Identity) (is bool) {
	h.View(func(st *fsm.State) { is = len(st.Lease().Of(who)) > 0 })
	return is
}

// too returns " too" if a user who has changed their name at one terminal keeps the old one at
// another, else "".
func (h *Host) too(e *turn.Event) string {
	kept := false
	h.View(func(st *fsm.State) {
		for _, key := range st.Lease().Owned(e.Identity) {
			n := st.Lease().Name(key)
			kept = kept || n.Display == e.Old && key != e.Key && len(n.Live) > 0
		}
	})
	if kept {
		return " too"
	}
	return ""
}

// presentIn returns which users are in a place, of those whose names change hands in events.
// readable tells that the client's user may read the place.
func (c *Client) presentIn(place string, readable bool, events []turn.Event) map[id.Identity]bool {
	var in map[id.Identity]bool
	for i := range events {
		switch events[i].Kind {
		case turn.Granted, turn.Freed, turn.Reserved, turn.Graced, turn.Attached, turn.Renamed:
			if in == nil {
				in = map[id.Identity]bool{}
			}
			in[events[i].Identity] = false
		}
	}
	if in == nil {
		return nil
	}
	partner, two := chat.Partner(place, c.who)
	c.host.View(func(st *fsm.State) {
		for who := range in {
			in[who] = two && who == partner || readable && st.Rooms().In(place, who)
		}
	})
	return in
}
