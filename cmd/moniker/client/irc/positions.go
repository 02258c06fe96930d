package irc

import (
	"slices"
	"time"

	"moniker/fsm/id"
	"moniker/sshfront/bot/client"
	"moniker/sshfront/chat/calls/push"
)

// readPosition is the read position in a place, as last reported by a node.
type readPosition struct {
	read         id.Event
	timeUS       int64    // time of the last read message, in Unix microseconds
	lastReported id.Event // ID of the last message for which the bridge warned the user that it stays unread because it has not been shown
}

// readSign is the client's action from which the bridge concludes that the user has read a place.
type readSign byte

const (
	byPost   readSign = iota
	byMarker          // MARKREAD, which some clients send while their user sleeps
)

// mayPass reports whether the read position may pass a message that the client has received. A marker does not pass a
// call that may still wait for its push, because a read call does not ring.
func (sign readSign) mayPass(m client.Event) bool {
	return sign == byPost || !m.Call || time.Since(m.At()) > push.MaxAge
}

// markReadOnPost marks a place as read when the user posts there, up to the last message that the client has
// acknowledged. It ignores lines that programs send automatically and messages with several targets.
func (s *session) markReadOnPost(command, target, body string) {
	r := s.requestForTarget("read", target)
	if command != "PRIVMSG" || s.bot || checkMessage(target, body) != nil {
		return
	}
	p := place{foldName(r.Room), r.ToOwner}
	for _, d := range slices.Backward(s.shown[p]) {
		if (d.forUser || !d.own) && s.receipts.isAcked(d) {
			s.advanceReadPosition(p, d.id, byPost)
			return
		}
	}
}

// loadReadPosition returns the read position in a place, fetching it if it is not cached. It returns nil on error.
func (s *session) loadReadPosition(p place) *readPosition {
	if s.positions[p] == nil {
		s.setReadPosition(p, id.Event{})
	}
	return s.positions[p]
}

// advanceReadPosition advances the read position in a place to the given message. It stops before the first mention or
// direct message that the client has not acknowledged on this connection, or that the sign may not pass. On error, the
// place stays unread.
func (s *session) advanceReadPosition(p place, last id.Event, sign readSign) {
	for at := s.loadReadPosition(p); at != nil && last.After(at.read); {
		reached, missing := s.furthestSafeReadPosition(p, at.read, last, sign)
		if !s.setReadPosition(p, reached) {
			return
		}
		if at.read.After(reached) { // the user has read further in another session
			continue
		}
		if m := parseEventID(missing.ID); missing.ID != "" && m != at.lastReported && !m.After(s.lastEvent) && !s.hasShown(missing) {
			at.lastReported = m
			s.reportUnshownMentions([]client.Event{missing})
		}
		return
	}
}

// setReadPosition sends a read position to the node, caches the result, and reports whether the request succeeded. A
// zero ID only fetches the current position.
func (s *session) setReadPosition(p place, to id.Event) bool {
	r := p.newRequest("read")
	r.Of = formatEventID(to)
	answer, _ := s.cluster.Do(s.ctx, r)
	if len(answer.Positions) == 0 {
		return false
	}
	if s.positions[p] == nil {
		s.positions[p] = &readPosition{}
	}
	s.positions[p].read = parseEventID(answer.Positions[0].Read)
	s.positions[p].timeUS = answer.Positions[0].TimeUS
	return true
}

// resendReadPositions sends all cached read positions again after a failover, because a node that crashes loses the
// last few seconds of updates.
func (s *session) resendReadPositions() {
	for p, at := range s.positions {
		s.setReadPosition(p, at.read)
	}
}

// furthestSafeReadPosition returns how far the read position can advance from start towards end. The position must stop
// before any mention or direct message whose receipt the client has not acknowledged, or that the sign may not pass.
// The second result is the message that stopped the advance, if any.
func (s *session) furthestSafeReadPosition(p place, start, end id.Event, sign readSign) (reached id.Event, missing client.Event) {
	r := p.newRequest("history")
	for range maxPages {
		r.After, r.Before = formatEventID(start), formatEventID(end.Next())
		r.Limit = pageSize
		page, err := s.cluster.Do(s.ctx, oldestFirst(r))
		if err != nil || page.Incomplete {
			break
		}
		for _, m := range page.Messages {
			d, _ := s.shown.find(p, parseEventID(m.ID))
			isRead := s.hasShown(m) && s.receipts.isAcked(d) && sign.mayPass(m)
			if m.Mention && s.placeOfMessage(m) == p && !isRead {
				return parseEventID(m.ID).Previous(), m
			}
		}
		if page.Next == "" {
			return end, client.Event{}
		}
		start = parseEventID(page.Next)
		if p.room != "" { // in a busy room, querying only the mentions is much faster than paging through the history
			r = client.Request{Do: "mentions"}
		}
	}
	return start, client.Event{}
}
