package irc

import (
	"cmp"
	"context"
	"slices"
	"time"

	"moniker/sshfront/bot/client"
)

// markPause is the time between two reports of what the client has been shown. They count in the rate limit.
const markPause = time.Second

// markers is how far the user has read. A client with read-marker says so. For any other client, a message is read
// once it is delivered.
type markers struct {
	known      map[string]time.Time // by the folded target; a client's time need not be that of a message
	unreported []client.Request     // one for each place, the longest waiting first
}

func newMarkers() markers { return markers{known: map[string]time.Time{}} }

// shown records that a new message was delivered.
func (m *markers) shown(s *session, e client.Event) {
	if s.caps[capMarker] || s.wire.broken.Load() {
		return
	}
	r := client.Request{Do: "read", Room: e.Room, Of: e.ID}
	if e.Private {
		_, r.ToOwner = partnerIn(s, e)
	}
	if i := slices.IndexFunc(m.unreported, func(u client.Request) bool { return u.Room == r.Room && u.ToOwner == r.ToOwner }); i >= 0 {
		m.unreported[i] = r
	} else {
		m.unreported = append(m.unreported, r)
	}
}

// reportOne reports the position of one place.
func (m *markers) reportOne(s *session) {
	if len(m.unreported) > 0 {
		s.cluster.Send(m.unreported[0], nil)
		m.unreported = m.unreported[1:]
	}
}

// flush reports all positions before the session ends.
func (m *markers) flush(s *session) {
	ctx, cancel := context.WithTimeout(s.ctx, goodbyeTime)
	defer cancel()
	for _, r := range m.unreported {
		_, _ = s.cluster.Do(ctx, r) // without it, the messages are shown again at the next login
	}
	m.unreported = nil
}

// advance records a time, and reports whether it is later than the known one.
func (m *markers) advance(target string, at time.Time) bool {
	later := at.Truncate(time.Millisecond).After(m.known[fold(target)]) && at.UnixMicro() > 0
	if later {
		m.known[fold(target)] = at
	}
	return later
}

func (m *markers) send(s *session, target string) {
	marker := "*"
	if at := m.known[fold(target)]; !at.IsZero() {
		marker = "timestamp=" + stamp(at)
	}
	s.send(fromServer("MARKREAD", target, marker))
}

// show sends the marker of a target, as the cluster or this connection has it.
func (m *markers) show(s *session, target string) {
	if found, _ := s.cluster.Do(s.ctx, in(s, "read", target)); len(found.Positions) > 0 {
		m.advance(target, time.UnixMicro(found.Positions[0].TimeUS))
	}
	m.send(s, target)
}

// moved sends a marker that the user has moved at another terminal.
func (m *markers) moved(s *session, p client.Position) {
	if target := cmp.Or(p.Room, toNick(p.To)); target != "" && s.caps[capMarker] && m.advance(target, time.UnixMicro(p.TimeUS)) {
		m.send(s, target)
	}
}

func markRead(s *session, l line) {
	target := l.param(0)
	switch at, ok := parseStamp(l.param(1)); {
	case target == "":
		s.fail("MARKREAD", "NEED_MORE_PARAMS", "Name a channel or a user.")
		return
	case len(l.Params) > 1 && !ok:
		s.fail("MARKREAD", "INVALID_PARAMS", "The marker is timestamp=TIME.")
		return
	case ok && s.markers.advance(target, at):
		last, _, _ := messages(s, before(in(s, "history", target), bound{at: at.Add(time.Millisecond)}), 1)
		if r := in(s, "read", target); len(last) > 0 {
			r.Of = last[0].ID
			s.cluster.Send(r, nil)
		}
	}
	s.markers.show(s, target)
}
