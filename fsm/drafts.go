package fsm

import (
	"moniker/fsm/draft"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/wire"
)

// KeepDraft stores the text that a user had typed but not sent when their connection was lost. Below level 3 it
// replaces the user's previous draft. It emits no event, because drafts are private.
type KeepDraft struct {
	Session id.Session
	Token   id.Token
	Draft   draft.Text
}

// Kind implements Command.
func (KeepDraft) Kind() Kind { return KindKeepDraft }

func (c KeepDraft) serializeFields(x *wire.Coder) Command {
	serializeSessionAndToken(x, &c.Session, &c.Token)
	c.Draft.Serialize(x)
	return c
}

// By returns a copy of c with the issuing session and its fencing token set.
func (c KeepDraft) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c KeepDraft) run(t *tx) Answer {
	s, a, ok := t.checkFencingToken(c.Session, c.Token)
	switch {
	case !ok:
		return a
	case s.Identity.Guest():
		return refuse(NoKey)
	case !c.Draft.Valid():
		return Answer{Code: TooLong, Refusal: &Refusal{Limit: draft.MaxBytes}}
	case t.meta.level < 3:
		t.drafts.Keep(t.Turn, s.Identity, c.Draft)
	default:
		t.drafts.Add(t.Turn, s.Identity, c.Draft)
	}
	return Answer{Code: OK}
}

// TakeDraft removes a draft that has been restored to the user's prompt. It is refused if the draft no longer exists.
type TakeDraft struct {
	Session id.Session
	Token   id.Token
	Kept    id.Index // the log index at which the draft was stored
}

// Kind implements Command.
func (TakeDraft) Kind() Kind { return KindTakeDraft }

func (c TakeDraft) serializeFields(x *wire.Coder) Command {
	serializeSessionAndToken(x, &c.Session, &c.Token)
	wire.Uint(x, &c.Kept)
	return c
}

// By returns a copy of c with the issuing session and its fencing token set.
func (c TakeDraft) By(s id.Session, token id.Token) Command {
	c.Session, c.Token = s, token
	return c
}

func (c TakeDraft) run(t *tx) Answer {
	s, a, ok := t.checkFencingToken(c.Session, c.Token)
	if !ok {
		return a
	}
	if !t.drafts.Take(t.Turn, s.Identity, c.Kept) {
		return refuse(NotThere)
	}
	return Answer{Code: OK}
}

// DraftFits reports whether a draft may be restored to the prompt of its place. It returns false if the user has left
// the room, or if the room may have been recreated since the draft was stored.
func (s *State) DraftFits(d draft.Draft) bool {
	if _, _, direct := room.Partners(d.Place); direct {
		return true
	}
	m, in := s.rooms.Member(room.Participant{Place: d.Place, Who: d.Who})
	r, _ := s.rooms.Room(d.Place)
	since := r.Made
	if since.IsZero() && r.Name != room.Lobby {
		since = m.Since // the room was created no later than the user joined it
	}
	return in && since.Index < d.Kept
}
