package irc

import (
	"cmp"
	"time"

	"moniker/sshfront/bot/client"
)

// readMarkers maps each case-folded target to the time of its last read message. All times come from a node.
type readMarkers map[string]time.Time

// advance moves a target's marker forward to the given time, and reports whether the marker moved.
func (m readMarkers) advance(target string, at time.Time) bool {
	later := at.Truncate(time.Millisecond).After(m[foldName(target)]) && at.UnixMicro() > 0
	if later {
		m[foldName(target)] = at
	}
	return later
}

func (m readMarkers) send(s *session, target string) {
	marker := "*"
	if at := m[foldName(target)]; !at.IsZero() {
		marker = "timestamp=" + formatServerTime(at)
	}
	s.send(serverLine("MARKREAD", target, marker))
}

// fetchAndSend fetches a target's read marker from the node and sends it to the client. An unknown target gets an
// empty marker instead of an error, because clients query markers automatically, even for a room that they have just
// left.
func (m readMarkers) fetchAndSend(s *session, target string) {
	found, _ := s.cluster.Do(s.ctx, s.requestForExistingMessages("read", target))
	if len(found.Positions) > 0 {
		m.advance(target, time.UnixMicro(found.Positions[0].TimeUS))
	}
	m.send(s, target)
}

// applyRemoteUpdate records and sends a read marker that the user has advanced in another session.
func (m readMarkers) applyRemoteUpdate(s *session, p client.Position) {
	target := cmp.Or(p.Room, toIRCNick(s.displayName(p.To, p.ToOwner)))
	if target != "" && s.caps[capMarker] && m.advance(target, time.UnixMicro(p.TimeUS)) {
		m.send(s, target)
	}
}

func (s *session) handleMarkRead(l line) {
	target := l.param(0)
	switch at, ok := parseTimestamp(l.param(1)); {
	case nameFromTarget(target) == "":
		s.sendFail("MARKREAD", "NEED_MORE_PARAMS", "Name a channel or a user.")
	case len(l.Params) == 1:
		s.markers.fetchAndSend(s, target)
	case !ok:
		s.sendFail("MARKREAD", "INVALID_PARAMS", "The marker is timestamp=TIME.")
	default:
		s.markReadByTime(target, at)
	}
}

// markReadByTime marks a room or conversation as read through the end of the given millisecond, and replies with the
// new read position. The update waits until the client has acknowledged all messages sent so far by answering a PING.
// If a client sends MARKREAD before it answers that PING, it gets the old position immediately and the new position
// after its PONG.
func (s *session) markReadByTime(target string, at time.Time) {
	last, _, _ := s.fetchMessages(withUpperBound(s.requestForExistingMessages("history", target), historyBound{at: at.Add(time.Millisecond)}), 1)
	if len(last) == 0 {
		s.markers.fetchAndSend(s, target)
		return
	}
	p, newest := s.placeOfMessage(last[0]), parseEventID(last[0].ID)
	answer := func() {
		if reached := s.loadReadPosition(p); reached != nil {
			s.markers.advance(target, time.UnixMicro(reached.timeUS))
		}
		s.markers.send(s, target)
	}
	if !s.receipts.isAllAcked() {
		answer()
	}
	s.receipts.runAfterAck(func() {
		s.advanceReadPosition(p, newest, byMarker)
		answer()
	})
}
