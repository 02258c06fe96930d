package irc

import (
	"cmp"
	"time"

	"moniker/sshfront/bot/client"
)

// markers has the times of MARKREAD by the folded target. A client's time need not be that of a message, and can be later
// than the read position.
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

// show sends the marker of a target, as the cluster or this connection has it.
func (m markers) show(s *session, target string) {
	if found, _ := s.cluster.Do(s.ctx, s.requestIn("read", target)); len(found.Positions) > 0 {
		m.advance(target, time.UnixMicro(found.Positions[0].TimeUS))
	}
	m.send(s, target)
}

// moved sends a marker that the user has moved at another terminal.
func (m markers) moved(s *session, p client.Position) {
	if target := cmp.Or(p.Room, toNick(p.To)); target != "" && s.caps[capMarker] && m.advance(target, time.UnixMicro(p.TimeUS)) {
		m.send(s, target)
	}
}

func (s *session) markRead(l line) {
	target := l.param(0)
	switch at, ok := parseStamp(l.param(1)); {
	case target == "":
		s.fail("MARKREAD", "NEED_MORE_PARAMS", "Name a channel or a user.")
	case len(l.Params) == 1:
		s.markers.show(s, target)
	case !ok:
		s.fail("MARKREAD", "INVALID_PARAMS", "The marker is timestamp=TIME.")
	default:
		s.readUntil(target, at)
		known := !s.markers[fold(target)].IsZero() // events keep it up to date
		s.markers.advance(target, at)
		if known {
			s.markers.send(s, target)
		} else {
			s.markers.show(s, target)
		}
	}
}
