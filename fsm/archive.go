package fsm

import (
	"math"

	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/internal/forgotten"
	"moniker/fsm/room"
	"moniker/fsm/table"
	"moniker/fsm/turn"
)

// From feature level 3 on, each node keeps all messages in an archive. The state does not know what that
// holds. It only says in each Outcome what has changed, through the two functions below.

// archiveLevel is the feature level from which on there is an archive.
const archiveLevel = 3

// HasArchive reports whether the nodes keep an archive.
func (s *State) HasArchive() bool { return s.meta.level >= archiveLevel }

// archive hands a message to the archives, as the event version has left it.
func (t *tx) archive(place string, m history.Message, version id.Event) {
	if t.HasArchive() {
		t.changes.Rows = append(t.changes.Rows, archival.Row{Place: place, Version: version, Message: m})
	}
	if version != m.ID && !t.hasReacted() {
		t.textErased()
	}
}

// erase hands an erasure to the archives. The caller removes the same messages from the state.
func (t *tx) erase(e archival.Erasure) {
	if t.HasArchive() {
		t.changes.Erasures = append(t.changes.Erasures, e)
	}
	t.textErased()
}

// hasReacted reports whether the newest event of this entry is about a reaction, which changes no text.
func (t *tx) hasReacted() bool {
	kind := t.Events[len(t.Events)-1].Kind
	return kind == turn.Reacted || kind == turn.Unreacted
}

// Erased returns the newest entry that has erased or replaced text, or zero. The log up to that entry and
// older snapshots have such text, and each node removes it from its files within the setting erase.within.
func (s *State) Erased() id.Index { return s.meta.erased }

// textErased records that this entry or an earlier one has text that the state does not keep. The functions
// archive and erase call it. A command calls it itself for text that is in no archive.
func (t *tx) textErased() {
	if t.HasArchive() && t.meta.erased != t.meta.applied {
		t.meta.erased = t.meta.applied
		t.meta.codeErased(t.Journal.Put(table.Erased))
	}
}

// repeated is called for the repeat of a command that made an event. If text was erased since, the repeat
// may have brought it into the log again.
func (t *tx) repeated(first id.Event) {
	if first.Index != 0 && first.Index <= t.meta.erased {
		t.textErased()
	}
}

// lastEvent returns the newest event of this entry, or the position before its first one.
func (t *tx) lastEvent() id.Event { return id.Event{Index: t.Index, Sub: uint32(len(t.Events))} }

// beginArchive seeds the archives with the history, and leaves a floor where the limits may have cut it.
func (t *tx) beginArchive(at id.Event) {
	t.changes.Begins, t.changes.Seed = true, t.Logs()
	if oldest, full := t.HistoryBegins(); full {
		t.erase(archival.Erasure{Version: at, Through: oldest.ID.Previous()})
	}
	for _, l := range t.changes.Seed {
		if t.HistoryCut(l.Place, id.Event{}) { // the floor is its own version, so that a copy can take them in pages
			floor := l.Messages[0].ID.Previous()
			t.erase(archival.Erasure{Version: floor, Place: l.Place, Through: floor})
		}
	}
}

// Logs returns the messages that the state has. The work grows with the number of places only.
func (s *State) Logs() (all []archival.Log) {
	for _, place := range s.history.Keys() {
		all = append(all, archival.Log{Place: place, Messages: s.history.Last(place, math.MaxInt)})
	}
	return all
}

// KnownErasures returns the erasures up to an event that the state can still tell, for an archive that has lost them: those of
// the last people who were forgotten, and of the rooms that keep nothing.
func (s *State) KnownErasures(through id.Event) (all []archival.Erasure) {
	for _, key := range s.forgotten.Keys() {
		who := id.Identity(key)
		if e, _ := s.forgotten.Of(who); who != forgotten.AnyUser && !e.ID.After(through) {
			all = append(all, archival.Erasure{Version: e.ID, Who: who, Through: e.ID})
		}
	}
	for _, r := range s.rooms.Rooms() {
		if r.Keeps == room.KeepsNothing && through.After(r.Made) {
			all = append(all, archival.Erasure{Version: through, Place: r.Name, After: r.Made, Through: through})
		}
	}
	return all
}

// Readable returns the messages of a place that a user may read, and false if they may read none. Every
// query of an archive for a user is made of such spans.
func (s *State) Readable(who id.Identity, place string) (archival.Span, bool) {
	r, _ := s.rooms.Room(place)
	return archival.Span{Place: place, After: r.Made}, room.MayRead(who, place, s.rooms.In(place, who))
}

// MayForget returns what ForgetPerson would erase, and its answer. The first identity is the person. The others
// are those that the person's further keys had before they were added, and may have left messages.
func (s *State) MayForget(named id.Identity) ([]id.Identity, Answer) {
	who, admitted := s.keys.Who(named.First())
	switch a, newer := RefuseNewer(ForgetPerson{}, s.meta.level); {
	case newer:
		return nil, a
	case !room.Sound(named):
		return nil, refuse(BadName)
	case !admitted && who != named:
		return nil, refuse(KeyDenied)
	case s.operator(who):
		return nil, refuse(IsOperator)
	}
	all := []id.Identity{who}
	for _, k := range s.keys.Of(who) {
		if !k.First() {
			all = append(all, k.Print.Own())
		}
	}
	return all, Answer{Code: OK}
}

// Forgotten reports whether a user was erased after they got the name with a token. A session with that token
// must not be attached again. Only the latest erasures are recorded.
func (s *State) Forgotten(who id.Identity, token id.Token) bool {
	e, _ := s.forgotten.Of(who)
	return token != 0 && token <= e.Token
}

// ForgottenSince is Forgotten for a user who was erased after an event.
func (s *State) ForgottenSince(who id.Identity, at id.Event) bool {
	if who == forgotten.AnyUser || at.IsZero() {
		return false
	}
	e, _ := s.forgotten.Of(who)
	return e.ID.After(at)
}

// Redact returns an event of the feed as a late reader may get it, or nil if it is of a person who was erased
// since. The events by which that person has left stay. For the text of a message, the history decides.
func (s *State) Redact(e *turn.Event) *turn.Event {
	since := e.ID
	switch e.Kind {
	case turn.SettingSet, turn.MotdSet: // the state keeps what operators have done
		return e
	case turn.Detached, turn.Freed, turn.RoomParted, turn.NotAllowed:
		since = archival.End(e.ID.Index)
	}
	if s.ForgottenSince(e.Identity, since) || s.ForgottenSince(e.To, since) {
		return nil
	}
	by, answers := s.ForgottenSince(e.By, since), s.ForgottenSince(e.Answers, since)
	if !by && !answers {
		return e
	}
	now := *e
	now.Answers = ""
	if by {
		now.By = ""
		now.ByNick = ""
		now.Old = ""
		if e.Kind != turn.Cleared { // its text is a number
			now.Text = ""
		}
	}
	return &now
}
