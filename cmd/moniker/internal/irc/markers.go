package irc

import (
	"cmp"
	"context"
	"slices"
	"time"

	"moniker/sshfront/bot/client"
)

const (
	markPause = time.Second
	maxMarks  = 3 // places that are reported after each pause, because they count in the rate limit
)

// markers is how far the user has read. A client with read-marker says so. For any other client, a message is read
// once the client has answered a PING after it, because a write succeeds also if the client is gone.
type markers struct {
	known map[string]time.Time // by the folded target; a client's time need not be that of a message

	sent, pinged, confirmed positions
	pings                   int
}

func newMarkers() markers { return markers{known: map[string]time.Time{}} }

// positions has a read request for each of some places, the longest waiting first.
type positions []client.Request

func (p *positions) set(r client.Request) {
	if i := slices.IndexFunc(*p, func(old client.Request) bool { return old.Room == r.Room && old.ToOwner == r.ToOwner }); i >= 0 {
		(*p)[i] = r
	} else {
		*p = append(*p, r)
	}
}

// shown records that a new message was sent to the client.
func (m *markers) shown(s *session, e client.Event) {
	r := client.Request{Do: "read", Room: e.Room, Of: e.ID}
	if e.Private {
		_, r.ToOwner = s.partnerIn(e)
	}
	if !s.caps[capMarker] {
		m.sent.set(r)
	}
}

func (m *markers) token() string { return "read-" + number(m.pings) }

// tick asks whether the client has got what was sent, and reports some of what it has.
func (m *markers) tick(s *session) {
	if len(m.sent) > 0 && len(m.pinged) == 0 {
		m.pinged = m.sent
		m.sent = nil
		m.pings = m.pings + 1
		s.send(from("", "PING", m.token()))
	}
	n := min(len(m.confirmed), maxMarks)
	for _, r := range m.confirmed[:n] {
		s.cluster.Send(r, nil)
	}
	m.confirmed = m.confirmed[n:]
}

// confirm takes the parameters of a PONG.
func (m *markers) confirm(params []string) {
	if slices.Contains(params, m.token()) {
		for _, r := range m.pinged {
			m.confirmed.set(r)
		}
		m.pinged = nil
	}
}

// flush reports all confirmed positions at the end of the session.
func (m *markers) flush(s *session) {
	ctx, cancel := context.WithTimeout(s.lasting, goodbyeTime)
	defer cancel()
	for _, r := range m.confirmed {
		_, _ = s.cluster.Do(ctx, r) // without it, the messages are shown again at the next login
	}
	m.confirmed = nil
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
	if found, _ := s.cluster.Do(s.ctx, s.requestIn("read", target)); len(found.Positions) > 0 {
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

func (s *session) markRead(l line) {
	target := l.param(0)
	switch at, ok := parseStamp(l.param(1)); {
	case target == "":
		s.fail("MARKREAD", "NEED_MORE_PARAMS", "Name a channel or a user.")
		return
	case len(l.Params) > 1 && !ok:
		s.fail("MARKREAD", "INVALID_PARAMS", "The marker is timestamp=TIME.")
		return
	case ok && s.markers.advance(target, at):
		last, _, _ := s.messages(before(s.requestIn("history", target), bound{at: at.Add(time.Millisecond)}), 1)
		if r := s.requestIn("read", target); len(last) > 0 {
			r.Of = last[0].ID
			s.cluster.Send(r, nil)
		}
	}
	s.markers.show(s, target)
}
