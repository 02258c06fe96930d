package chat

import (
	"slices"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/sshfront/chat/chathistory"
	"moniker/sshfront/chat/record"
)

const (
	// ownCallAge is how long the asker's own call takes precedence over newer calls.
	ownCallAge = id.Hour

	// personCallAge is how long a person's call takes precedence over newer calls of bots, if a person asks. A storm of
	// alerts would otherwise hide it at once.
	personCallAge = 15 * id.Minute
)

// RollInAnyRoom returns the roll for an actor who has named no room. It takes the first call that exists of these: the
// actor's newest call of the last hour, the call that Roll takes in the actor's room, and the actor's last call.
func (a Actor) RollInAnyRoom() (Roll, error) {
	rooms := fsm.Query(a.View, func(st *fsm.State) []string { return slices.Clone(st.Rooms().OfUser(a.Who)) })
	rooms = slices.DeleteFunc(rooms, func(name string) bool {
		there := a.WithPlace(name)
		return !there.wasEverCalled() || there.checkMayAskForRoll() != nil
	})
	own := a.ownCallsIn(rooms...)
	if call, _ := a.findNewest(a.noOlderThan(ownCallAge, own)); call != nil {
		return a.WithPlace(call.Place).rollOf(call.Message), nil
	}
	roll, err := a.Roll(id.Event{})
	if err == nil {
		return roll, nil
	}
	if call, _ := a.findNewest(own); call != nil {
		return a.WithPlace(call.Place).rollOf(call.Message), nil
	}
	return Roll{}, err
}

// findCall returns the call that Roll describes for an ID.
func (a Actor) findCall(callID id.Event) (history.Message, error) {
	if callID.IsZero() {
		return a.chooseCall()
	}
	switch rows, missing := a.readerWithIgnored().Get(chathistory.Ref{Place: a.Place, ID: callID}); {
	case missing.Unavailable != nil:
		return history.Message{}, &Refusal{Code: fsm.NotThere, Phrase: missing.ExplainUnavailable()}
	case len(rows) == 0, rows[0].Deleted():
		return history.Message{}, newRefusal(fsm.NotThere, "%s has no message with that ID.", a.Place)
	case !rows[0].Call:
		return history.Message{}, newRefusal(fsm.NotThere, "That message called nobody, so it has no roll call.")
	default:
		return rows[0].Message, nil
	}
}

// chooseCall returns the newest call in the actor's room, unless a recent call takes precedence.
func (a Actor) chooseCall() (history.Message, error) {
	noCall := newRefusal(fsm.NotThere, "No call was found in %s.", a.Place).withHint("For a call in another room: /rollcall #ROOM")
	if !a.wasEverCalled() {
		return history.Message{}, noCall
	}
	all := chathistory.Query{Places: chathistory.FullHistorySpans(a.Place), Match: isCall}
	queries := []chathistory.Query{a.noOlderThan(ownCallAge, a.ownCallsIn(a.Place))}
	if a.Kind.IsPerson() {
		ofPeople := a.noOlderThan(personCallAge, all)
		ofPeople.Filter = func(row *archival.Row) bool {
			return fsm.Query(a.View, func(st *fsm.State) bool { return !record.CountsAsBot(st, row.From) })
		}
		queries = append(queries, ofPeople)
	}
	for _, q := range append(queries, all) {
		switch call, missing := a.findNewest(q); {
		case call != nil:
			return call.Message, nil
		case missing.Unavailable != nil:
			noCall = &Refusal{Code: fsm.NotThere, Phrase: missing.ExplainUnavailable()}
		}
	}
	return history.Message{}, noCall
}

// wasEverCalled reports whether the actor's room has had a call. It saves reading the whole history of other rooms.
func (a Actor) wasEverCalled() bool {
	called := a.RoomProperties().Called
	return called.ByPerson != 0 || called.ByBot != 0
}

func isCall(row *archival.Row) bool { return row.Call && !row.Deleted() }

func (a Actor) ownCallsIn(rooms ...string) chathistory.Query {
	return chathistory.Query{
		Places: chathistory.FullHistorySpans(rooms...),
		Match:  func(row *archival.Row) bool { return row.From == a.Who && isCall(row) },
	}
}

func (a Actor) noOlderThan(age id.Duration, q chathistory.Query) chathistory.Query {
	q.Since = fsm.Query(a.View, (*fsm.State).Clock) - id.Wall(age) + 1
	return q
}

// findNewest returns the newest message of a query, or nil.
func (a Actor) findNewest(q chathistory.Query) (*archival.Row, chathistory.Missing) {
	rows, missing := a.readerWithIgnored().Open(q).Next(chathistory.Budget{Rows: 1, Work: maxRollWork})
	if len(rows) == 0 {
		return nil, missing
	}
	return &rows[0], missing
}
