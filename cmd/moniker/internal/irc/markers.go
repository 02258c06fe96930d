package irc

import (
	"cmp"
	"time"

	"moniker/sshfront/bot/client"
)

// markers has the time of the last message that is read, by the folded target. All times come from a node.
type markers map[string]time.Time

// advance records a time, and reports whether it is later than the known one.
func (m markers) advance(target string, at time.Time) bool {
	later := at.Truncate(time.Millisecond).After(m[fold(target)]) && at.UnixMicro() > 0
	if later {
		m[fold(target)] = at
	}
	return later
}

func (m markers) send(s *session, target string) {
	marker := "*"
	if at := m[fold(target)]; !at.IsZero() {
		marker = "timestamp=" + stamp(at)
	}
	s.send(fromServer("MARKREAD", target, marker))
}

// show sends the marker that the node has. An unknown target has none and is no error, because clients ask by themselves,
// also for a room that they have just left.
func (m markers) show(s *session, target string) {
	found, _ := s.cluster.Do(s.ctx, s.requestAbout("read", target))
	if len(found.Positions) > 0 {
		m.advance(target, time.UnixMicro(found.Positions[0].TimeUS))
	}
	m.send(s, target)
}

// moved sends a marker that the user has moved at another terminal.
func (m markers) moved(s *session, p client.Position) {
	target := cmp.Or(p.Room, toNick(s.shownName(p.To, p.ToOwner)))
	if target != "" && s.caps[capMarker] && m.advance(target, time.UnixMicro(p.TimeUS)) {
		m.send(s, target)
	}
}

func (s *session) markRead(l line) {
	target := l.param(0)
	switch at, ok := parseStamp(l.param(1)); {
	case nameIn(target) == "":
		s.fail("MARKREAD", "NEED_MORE_PARAMS", "Name a channel or a user.")
	case len(l.Params) == 1:
		s.markers.show(s, target)
	case !ok:
		s.fail("MARKREAD", "INVALID_PARAMS", "The marker is timestamp=TIME.")
	default:
		s.readUntil(target, at)
	}
}

// readUntil marks a place as read up to the end of a millisecond, and answers with the position that it has reached.
// It waits for the PONG after the messages that were sent so far, because a client may send MARKREAD for a message
// before it gets to the PING. Such a client gets the old position at once, and the new one after its PONG.
func (s *session) readUntil(target string, at time.Time) {
	last, _, _ := s.messages(before(s.requestAbout("history", target), bound{at: at.Add(time.Millisecond)}), 1)
	if len(last) == 0 {
		s.markers.show(s, target)
		return
	}
	p, newest := s.placeOfMessage(last[0]), eventID(last[0].ID)
	answer := func() {
		if reached := s.positionIn(p); reached != nil {
			s.markers.advance(target, time.UnixMicro(reached.timeUS))
		}
		s.markers.send(s, target)
	}
	if !s.receipts.settled() {
		answer()
	}
	s.receipts.then(func() {
		s.readUpTo(p, newest)
		answer()
	})
}
