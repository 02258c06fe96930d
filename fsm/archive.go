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

// From feature level 3, each node stores all messages in an archive. The state machine cannot read the archive. It
// only reports changes in each Outcome, through archiveMessage and archiveErasure.

// archiveLevel is the feature level that introduced the archive.
const archiveLevel = 3

// HasArchive reports whether the feature level is high enough for the nodes to maintain an archive.
func (s *State) HasArchive() bool { return s.meta.level >= archiveLevel }

// archiveMessage queues a new or changed message for the archives. version identifies the event that created or
// changed the message.
func (t *tx) archiveMessage(place string, m history.Message, version id.Event) {
	if t.HasArchive() {
		t.changes.Rows = append(t.changes.Rows, archival.Row{Place: place, Version: version, Message: m})
	}
	if version != m.ID && !t.isLastEventReaction() {
		t.markTextErased()
	}
}

// archiveErasure queues an erasure for the archives. The caller must remove the same messages from the state.
func (t *tx) archiveErasure(e archival.Erasure) {
	if t.HasArchive() {
		t.changes.Erasures = append(t.changes.Erasures, e)
	}
	t.markTextErased()
}

// isLastEventReaction reports whether the newest event of this entry adds or removes a reaction. Such an event
// changes no text.
func (t *tx) isLastEventReaction() bool {
	kind := t.Events[len(t.Events)-1].Kind
	return kind == turn.Reacted || kind == turn.Unreacted
}

// Erased returns the index of the newest entry that erased or replaced text, or zero if there is none. Older
// snapshots and the log up to that index still contain the text. Each node removes it from its files within the
// duration set by erase.within.
func (s *State) Erased() id.Index { return s.meta.erased }

// markTextErased records that the log up to this entry contains text that has been removed from the state.
// archiveMessage and archiveErasure call it. Commands call it directly for text that is not archived.
func (t *tx) markTextErased() {
	if t.HasArchive() && t.meta.erased != t.meta.applied {
		t.meta.erased = t.meta.applied
		t.meta.codeErased(t.Journal.Put(table.Erased))
	}
}

// markErasedOnRetry handles a retried command, given the event of its first execution. If any text was erased since
// that event, it marks this entry as containing erased text, because the retry may have written the text to the log
// again.
func (t *tx) markErasedOnRetry(first id.Event) {
	if first.Index != 0 && first.Index <= t.meta.erased {
		t.markTextErased()
	}
}

// lastEvent returns the ID of the newest event of this entry. If the entry has no events yet, it returns the position
// just before the first event.
func (t *tx) lastEvent() id.Event { return id.Event{Index: t.Index, Sub: uint32(len(t.Events))} }

// seedArchive seeds the archives with the in-memory history. It records a low watermark wherever the limits may have
// evicted older messages.
func (t *tx) seedArchive(at id.Event) {
	t.changes.Begins, t.changes.Seed = true, t.Logs()
	if oldest, full := t.HistoryBegins(); full {
		t.archiveErasure(archival.Erasure{Version: at, Through: oldest.ID.Previous()})
	}
	for _, l := range t.changes.Seed {
		if t.HistoryCut(l.Place, id.Event{}) { // each watermark gets a distinct version, so that an archive copy can page through them
			watermark := l.Messages[0].ID.Previous()
			t.archiveErasure(archival.Erasure{Version: watermark, Place: l.Place, Through: watermark})
		}
	}
}

// Logs returns the in-memory messages of every place. Its cost depends only on the number of places.
func (s *State) Logs() (all []archival.Log) {
	for _, place := range s.history.Keys() {
		all = append(all, archival.Log{Place: place, Messages: s.history.Last(place, math.MaxInt)})
	}
	return all
}

// KnownErasures reconstructs erasures up to the given event, for an archive that has lost them. The state can only
// reconstruct the erasures of recently erased users and of rooms that retain no messages.
func (s *State) KnownErasures(through id.Event) (all []archival.Erasure) {
	for _, key := range s.forgotten.Keys() {
		who := id.Identity(key)
		if e, _ := s.forgotten.LastErasure(who); who != forgotten.AnyUser && !e.ID.After(through) {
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

// Readable returns the range of messages in a place that a user may read, and false if they may read none. Every
// archive query on behalf of a user is built from these ranges.
func (s *State) Readable(who id.Identity, place string) (archival.Span, bool) {
	r, _ := s.rooms.Room(place)
	return archival.Span{Place: place, After: r.Made}, room.MayRead(who, place, s.rooms.In(place, who))
}

// MayForget is a dry run of ForgetPerson. It returns the identities that would be erased, and the answer. The first
// identity is the user's own. The rest are the former identities of keys that were added to the user, because those
// identities may have posted messages.
func (s *State) MayForget(named id.Identity) ([]id.Identity, Answer) {
	who, admitted := s.keys.Who(named.First())
	switch a, newer := RefuseNewer(ForgetPerson{}, s.meta.level); {
	case newer:
		return nil, a
	case !room.Sound(named):
		return nil, refuse(BadName)
	case !admitted && who != named:
		return nil, refuse(KeyDenied)
	case s.isClusterOperator(who):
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

// Forgotten reports whether a user was erased after the given fencing token was granted. If so, a session with that
// token must not be reattached. Only the most recent erasures are recorded.
func (s *State) Forgotten(who id.Identity, token id.Token) bool {
	e, _ := s.forgotten.LastErasure(who)
	return token != 0 && token <= e.Token
}

// ForgottenSince reports whether a user was erased after the given event.
func (s *State) ForgottenSince(who id.Identity, at id.Event) bool {
	if who == forgotten.AnyUser || at.IsZero() {
		return false
	}
	e, _ := s.forgotten.LastErasure(who)
	return e.ID.After(at)
}

// Redact returns a feed event without the details of users who have since been erased. It is for readers that lag
// behind. It returns nil if the event is about an erased user, except for the departure events that the erasure
// itself emitted. Callers must check the text of a message against the history separately.
func (s *State) Redact(e *turn.Event) *turn.Event {
	since := e.ID
	switch e.Kind {
	case turn.SettingSet, turn.MotdSet: // the state retains operators' actions after an erasure
		return e
	case turn.Detached, turn.Freed, turn.RoomParted, turn.NotAllowed:
		since = archival.End(e.ID.Index)
	}
	if s.ForgottenSince(e.Identity, since) || s.ForgottenSince(e.To, since) {
		return nil
	}
	actorErased, repliedToErased := s.ForgottenSince(e.By, since), s.ForgottenSince(e.Answers, since)
	if !actorErased && !repliedToErased {
		return e
	}
	redacted := *e
	redacted.Answers = ""
	if actorErased {
		redacted.By = ""
		redacted.ByNick = ""
		redacted.Old = ""
		if e.Kind != turn.Cleared { // the text of a Cleared event is only a count
			redacted.Text = ""
		}
	}
	return &redacted
}
