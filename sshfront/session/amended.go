package session

import (
	"cmp"
	"strconv"
	"strings"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/turn"
	"moniker/sshfront/chat"
)

// amended shows that a message was edited or deleted. The old line stays on the screen, so the
// new one tells the time of the message.
func (s *Session) amended(e *turn.Event) {
	_, two := chat.Partner(e.Place, s.client.who)
	mine := two && (e.Identity == s.client.who || e.To == s.client.who)
	if e.Place != s.view.place && (!mine || s.view.focus || s.unread.of(e.Place) > 0) {
		return // the user reads the new text when they go there
	}
	at := s.screen.clock(s.host.saidAt(e.Place, e.Of))
	switch {
	case e.Text != "":
		p := heard(e)
		p.again = at
		s.message(p)
	case e.By != "":
		s.screen.systemAt(e.Wall, e.Old+" deleted what "+e.Nick+" said at "+at, false)
	case e.Identity == s.client.who:
		s.screen.answer("What you said at " + at + " is deleted.")
	default:
		s.screen.systemAt(e.Wall, e.Nick+" deleted what they said at "+at, false)
	}
}

// cleared shows that an operator deleted many messages of a user at once.
func (s *Session) cleared(e *turn.Event) {
	s.unread.recount(s.me.Display, s.view.place, s.view.seen)
	if e.Place == s.view.place {
		n, _ := strconv.Atoi(e.Text)
		s.screen.systemAt(e.Wall, cmp.Or(e.ByNick, "An operator")+" deleted "+plural(n, "message")+" of "+e.Nick, false)
	}
}

// saidAt returns the time of a message, or zero if it is not kept.
func (h *Host) saidAt(place string, of id.Event) (at id.Wall) {
	h.View(func(st *fsm.State) {
		if since := st.History().From(place, of); len(since) > 0 && since[0].ID == of {
			at = since[0].Wall
		}
	})
	return at
}

// textAndNote returns the text of a message, and in brackets that it was edited and what others
// think of it.
func (p post) textAndNote() (text, note string) {
	if p.Deleted() {
		return "(deleted)", ""
	}
	var notes []string
	switch {
	case p.again != "":
		notes = append(notes, "edited, "+p.again)
	case p.Edited:
		notes = append(notes, "edited")
	}
	for _, r := range p.Reactions {
		if n := len(r.Who); n > 1 {
			notes = append(notes, r.Text+" ×"+count(n))
		} else {
			notes = append(notes, r.Text)
		}
	}
	if notes == nil {
		return p.Text, ""
	}
	return p.Text, "(" + strings.Join(notes, "; ") + ")"
}
