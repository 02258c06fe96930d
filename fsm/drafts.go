package fsm

import (
	"moniker/fsm/draft"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/wire"
)

// KeepDraft keeps what the user of a session had typed and not sent, because the connection was
// lost. Below level 3 it replaces an older draft. A draft is private, so there is no event.
type KeepDraft struct {
	Session id.Session
	Token   id.Token
	Draft   draft.Text
}

// Kind implements Command.
func (KeepDraft) Kind() Kind { return KindKeepDraft }

func (c KeepDraft) fields(x *wire.Coder) Command {
	speaker(x, &c.Session, &c.Token)
	c.Draft.Code(x)
	return c
}

// By returns c with the session that it comes from, and the token of its name.
func (c KeepDraft) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c KeepDraft) run(t *tx) Answer {
	s, a, ok := t.fenced(c.Session, c.Token)
	switch {
	case !ok:
		return a
	case s.Identity.Guest():
		return refuse(NoKey)
	case !c.Draft.Whole():
		return Answer{Code: TooLong, Refusal: &Refusal{Limit: draft.MaxBytes}}
	case t.meta.level < 3:
		t.drafts.Keep(t.Turn, s.Identity, c.Draft)
	default:
		t.drafts.Add(t.Turn, s.Identity, c.Draft)
	}
	return Answer{Code: OK}
}

// TakeDraft removes a draft of a session's user, because it is in their prompt. It is refused
// if that draft is gone.
type TakeDraft struct {
	Session id.Session
	Token   id.Token
	Kept    id.Index // of the draft
}

// Kind implements Command.
func (TakeDraft) Kind() Kind { return KindTakeDraft }

func (c TakeDraft) fields(x *wire.Coder) Command {
	speaker(x, &c.Session, &c.Token)
	wire.Uint(x, &c.Kept)
	return c
}

// By returns c with the session that it comes from, and the token of its name.
func (c TakeDraft) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c TakeDraft) run(t *tx) Answer {
	s, a, ok := t.fenced(c.Session, c.Token)
	if !ok {
		return a
	}
	if !t.drafts.Take(t.Turn, s.Identity, c.Kept) {
		return refuse(NotThere)
	}
	return Answer{Code: OK}
}

// DraftFits reports whether a draft may go into the prompt of its place. It may not if its user has
// left the room, or if the room may be a newer one of the same name.
func (s *State) DraftFits(d draft.Draft) bool {
	if _, _, private := room.Partners(d.Place); private {
		return true
	}
	m, in := s.rooms.Member(room.Participant{Place: d.Place, Who: d.Who})
	r, _ := s.rooms.Room(d.Place)
	since := r.Made
	if since.IsZero() && r.Name != room.Lobby {
		since = m.Since // the room is at least as old as this membership
	}
	return in && since.Index < d.Kept
}
