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

// load asks the node for the marker of a target.
func (m markers) load(s *session, target string) error {
	found, err := s.cluster.Do(s.ctx, s.requestAbout("read", target))
	if len(found.Positions) > 0 {
		m.advance(target, time.UnixMicro(found.Positions[0].TimeUS))
	}
	return err
}

// show sends the marker that follows a JOIN.
func (m markers) show(s *session, channel string) {
	_ = m.load(s, channel) // the user may have left again
	m.send(s, channel)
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
		s.answerMarker(target)
	case !ok:
		s.fail("MARKREAD", "INVALID_PARAMS", "The marker is timestamp=TIME.")
	default:
		s.readUntil(target, at)
	}
}

// answerMarker answers a MARKREAD that moves nothing. An unknown nick is no error, because clients ask for each open window.
func (s *session) answerMarker(target string) {
	if code, _ := codeOf(s.markers.load(s, target)); code != "" && isChannel(target) {
		s.fail("MARKREAD", "INVALID_PARAMS", target, "You are not in "+target+".")
		return
	}
	s.markers.send(s, target)
}

// readUntil marks a place as read up to the end of a millisecond, and answers with the position that it has reached.
// It waits for the PONG after the messages that were sent so far, because a client may send MARKREAD for a message
// before it gets to the PING. Such a client gets the old position at once, and the new one after its PONG.
func (s *session) readUntil(target string, at time.Time) {
	last, _, _ := s.messages(before(s.requestAbout("history", target), bound{at: at.Add(time.Millisecond)}), 1)
	if len(last) == 0 {
		s.answerMarker(target)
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
