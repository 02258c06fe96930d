package fsm

import (
	"math"

	"moniker/fsm/archival"
	"moniker/fsm/forgotten"
	"moniker/fsm/history"
	"moniker/fsm/id"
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

// Erased returns the index of the newest log entry that erased or replaced text, or zero if there is no such entry.
// Older snapshots and the log up to that index still contain the erased text. Each node removes the text from its
// files within the duration of the erase.within setting.
func (s *State) Erased() id.Index { return s.meta.erased }

// markTextErased records that the log up to this entry contains text that has been removed from the state.
// archiveMessage and archiveErasure call it. Commands call it directly for text that is not archived.
func (t *tx) markTextErased() {
	if t.HasArchive() && t.meta.erased != t.meta.applied {
		t.meta.erased = t.meta.applied
		t.meta.serializeLastErasureIndex(t.Journal.Put(table.Erased))
	}
}

// markErasedOnRetry marks the current log entry as containing erased text if any text was erased after a retried
// command first ran. The retry may have written the erased text to the log again. first is the event of the command's
// first execution.
func (t *tx) markErasedOnRetry(first id.Event) {
	if first.Index != 0 && first.Index <= t.meta.erased {
		t.markTextErased()
	}
}

// lastEvent returns the ID of the newest event of this entry. If the entry has no events yet, it returns the position
// just before the first event.
func (t *tx) lastEvent() id.Event { return id.Event{Index: t.Index, Sub: uint32(len(t.Events))} }

// seedArchive copies the in-memory history to the archives. For each place whose older messages may have been
// evicted, it also records a low watermark.
func (t *tx) seedArchive(at id.Event) {
	t.changes.Begins, t.changes.Seed = true, t.Logs()
	if oldest, full := t.OldestMessage(); full {
		t.archiveErasure(archival.Erasure{Version: at, Through: oldest.ID.Previous()})
	}
	for _, l := range t.changes.Seed {
		if t.MayHaveEvictedMessages(l.Place, id.Event{}) { // each watermark gets a distinct version, because a node that copies the archive pages through it by version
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

// KnownErasures rebuilds erasure records up to the given event, for an archive that has lost its own records. Only
// two kinds of erasure can be rebuilt: those of recently erased users, and those of rooms that retain no messages.
func (s *State) KnownErasures(through id.Event) (all []archival.Erasure) {
	for _, key := range s.forgotten.Keys() {
		who := id.Identity(key)
		if e, _ := s.forgotten.LastErasure(who); who != forgotten.AnyUser && !e.ID.After(through) {
			all = append(all, archival.Erasure{Version: e.ID, Who: who, Through: e.ID})
		}
	}
	for _, r := range s.rooms.Rooms() {
		if r.Retention == room.RetainNothing && through.After(r.Made) {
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

// MayForget is a dry run of ForgetUser. It returns the identities that the command would erase, and the command's
// answer. The user's own identity comes first. The others are the identities that the user's additional keys had
// before they were added, because messages may have been posted under those identities.
func (s *State) MayForget(named id.Identity) ([]id.Identity, Answer) {
	who, admitted := s.keys.Who(named.First())
	switch a, newer := RefuseNewer(ForgetUser{}, s.meta.level); {
	case newer:
		return nil, a
	case !room.ValidPartner(named):
		return nil, refuse(BadName)
	case !admitted && who != named:
		return nil, refuse(KeyDenied)
	case s.isClusterOperator(who):
		return nil, refuse(IsOperator)
	}
	all := []id.Identity{who}
	for _, k := range s.keys.OfUser(who) {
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

// Redact returns a feed event without the details of users who were erased after the event. Readers that lag behind
// the feed need it. It returns nil if the event is about an erased user, unless it is a departure event that the
// erasure itself emitted. Redact does not check message text, which callers must compare with the history.
func (s *State) Redact(e *turn.Event) *turn.Event {
	since := e.ID
	switch e.Kind {
	case turn.SettingSet, turn.MotdSet: // the state retains an operator's actions even after the operator is erased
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
