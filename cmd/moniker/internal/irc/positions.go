package irc

import (
	"slices"

	"moniker/fsm/id"
	"moniker/sshfront/bot/client"
)

// position is the read position of a place, as a node has last reported it.
type position struct {
	read     id.Event
	timeUS   int64    // of the last message that is read
	reported id.Event // the message of the last notice that the place stays unread
}

// readByWriting marks a place as read as far as the client had received it when the user wrote there. Lines that
// programs send by themselves do not count, and a list of several targets names no place.
func (s *session) readByWriting(command, target, body string) {
	r := s.requestIn("read", target)
	if command != "PRIVMSG" || s.bot || checkMessage(target, body) != nil {
		return
	}
	p := place{fold(r.Room), r.ToOwner}
	for _, d := range slices.Backward(s.shown[p]) {
		if (d.forUser || !d.own) && s.receipts.confirmed(d) {
			s.readUpTo(p, d.id)
			return
		}
	}
}

// positionIn returns the read position of a place, or nil after an error.
func (s *session) positionIn(p place) *position {
	if s.positions[p] == nil {
		s.setPosition(p, id.Event{})
	}
	return s.positions[p]
}

// readUpTo moves the read position of a place to a message. It stops before the first message for the user that this
// connection has not confirmed. After an error the place stays unread.
func (s *session) readUpTo(p place, last id.Event) {
	for at := s.positionIn(p); at != nil && last.After(at.read); {
		reached, lacking := s.receivedUpTo(p, at.read, last)
		if !s.setPosition(p, reached) {
			return
		}
		if at.read.After(reached) { // the user has read further in another session
			continue
		}
		if m := eventID(lacking.ID); lacking.ID != "" && m != at.reported && !m.After(s.lastEvent) && !s.hasShown(lacking) {
			at.reported = m
			s.reportUnshown([]client.Event{lacking})
		}
		return
	}
}

// setPosition reports whether the node has taken a position. With zero it only asks for the present one.
func (s *session) setPosition(p place, to id.Event) bool {
	r := p.request("read")
	r.Of = idText(to)
	answer, _ := s.cluster.Do(s.ctx, r)
	if len(answer.Positions) == 0 {
		return false
	}
	if s.positions[p] == nil {
		s.positions[p] = &position{}
	}
	s.positions[p].read = eventID(answer.Positions[0].Read)
	s.positions[p].timeUS = answer.Positions[0].TimeUS
	return true
}

// resendPositions follows a change of nodes, because a node that dies loses the positions of its last seconds.
func (s *session) resendPositions() {
	for p, at := range s.positions {
		s.setPosition(p, at.read)
	}
}

// receivedUpTo returns the event from read to last up to which the client is known to have all messages for the user in a place.
// It also returns the first one that the client lacks, if it finds one.
func (s *session) receivedUpTo(p place, read, last id.Event) (reached id.Event, lacking client.Event) {
	r := p.request("history")
	for range maxPages {
		r.After, r.Before = idText(read), idText(last.Next())
		r.Limit = pageSize
		page, err := s.cluster.Do(s.ctx, oldest(r))
		if err != nil || page.Incomplete {
			break
		}
		for _, m := range page.Messages {
			d, _ := s.shown.find(p, eventID(m.ID))
			received := s.hasShown(m) && s.receipts.confirmed(d)
			if m.Mention && s.placeOfMessage(m) == p && !received {
				return eventID(m.ID).Previous(), m
			}
		}
		if page.Next == "" {
			return last, client.Event{}
		}
		read = eventID(page.Next)
		if p.room != "" { // the node skips the ordinary lines of a busy room much faster
			r = client.Request{Do: "mentions"}
		}
	}
	return read, client.Event{}
}
