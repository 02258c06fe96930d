package chat

import (
	"fmt"
	"slices"
	"strings"

	"golang.org/x/text/width"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/text/amount"
	"moniker/sshfront/text/fsmtime"
	"moniker/sshfront/text/lang"
)

// SetRetention sets the retention period of the actor's room. The typed parameter is the period as the actor entered
// it. A human must confirm the change if it may erase messages.
func (a Actor) SetRetention(retention id.Duration, typed string) (Change, error) {
	change := Change{Command: fsm.RoomRetain{Room: a.Place, Retention: retention}.By, PredictedErr: a.CheckOperator()}
	if retention == 0 || change.PredictedErr != nil {
		return change, nil
	}
	now := fsm.Query(a.View, (*fsm.State).Clock)
	n, exact := a.countRoomMessages(RetentionCutoff(now, retention), a.Place)
	messages := formatMessageCount(n, exact)
	question := fmt.Sprint("/keep ", a.Place, " ", retention)
	var refusal error
	if retention == room.RetainNothing {
		change.Note = a.fixedNoteFunc("Keeping nothing erases %s now.", messages)
		refusal = confirmationError(question, "This permanently erases all messages of %s: %s. To do that, type again: /keep %s", a.Place, messages, typed)
	} else {
		change.Note = a.fixedNoteFunc("An age of %s erases %s now.", texts.DurationAsTyped(retention), messages)
		refusal = confirmationError(question, "This permanently erases the messages of %s that are older than %s: %s now. To do "+
			"that, type again: /keep %s",
			a.Place, texts.DurationAsTyped(retention), messages, typed)
	}
	if a.needsConfirmation(question) && (n > 0 || !exact) {
		return change, refusal
	}
	return change, nil
}

// RetentionCutoff returns the Query.Until value that selects the messages that a retention period would erase now.
// The period must be positive or room.RetainNothing.
func RetentionCutoff(now id.Wall, retention id.Duration) id.Wall {
	if retention == room.RetainNothing {
		return 0
	}
	return now - id.Wall(retention)
}

// countRoomMessages counts the messages of an existing room that were posted before the given time. A zero time
// counts all messages.
func (a Actor) countRoomMessages(until id.Wall, name string) (n int, exact bool) {
	var r room.Room
	a.View(func(st *fsm.State) { r, _ = st.Rooms().Room(name) })
	return a.HistoryReader().Count(archival.Query{Spans: []archival.Span{{Place: name, After: r.Made}}, Until: until})
}

// countOtherUsersMessagesToErase counts the messages of other users that would be erased together with the given
// identities.
func (a Actor) countOtherUsersMessagesToErase(identities []id.Identity) (n int, exact bool) {
	queries := fsm.Query(a.View, func(st *fsm.State) []archival.Query { return CollateralErasureQueries(st, identities) })
	for _, q := range queries {
		more, exact := a.HistoryReader().Count(q)
		n += more
		if !exact {
			return n, false
		}
	}
	return n, true
}

// CollateralErasureQueries returns queries for the messages of other users that are erased together with a user. The
// identities must come from fsm.State.MayForget.
func CollateralErasureQueries(st *fsm.State, identities []id.Identity) (queries []archival.Query) {
	ofOthers := func(r *archival.Row) bool { return !slices.Contains(identities, r.From) }
	for _, who := range identities {
		queries = append(queries, archival.Query{Partner: who, Match: ofOthers})
	}
	for _, name := range RoomsErasedOnLeave(st, identities[0]) {
		span, _ := st.Readable(identities[0], name)
		queries = append(queries, archival.Query{Spans: []archival.Span{span}, Match: ofOthers})
	}
	return queries
}

// RemovedKeyWarnings returns a warning for each key that was added to a user and then removed. Erasing the user does
// not erase the identity that such a key had before it was added.
func RemovedKeyWarnings(l lang.Lang, st *fsm.State, who id.Identity) (warnings []string) {
	for _, key := range st.Keys().Prints(who) {
		if k, _ := st.Keys().Key(key); k.Removed && !k.First() {
			warnings = append(warnings, l.Text("Any messages and DMs that a removed key had before it was added remain. "+
				"An operator can erase them afterwards: moniker admin person forget %s", string(key)))
		}
	}
	return warnings
}

// ParseRetention parses a room's retention period, which is a duration, "nothing" or "default". The result is encoded
// as in room.Room. The error is a user-facing sentence.
func ParseRetention(typed string, cluster fsm.Retention) (id.Duration, error) {
	word := strings.ToLower(width.Fold.String(typed))
	duration, err := amount.Age(typed)
	_, notSwitch := amount.Switch(typed)
	switch period := fsmtime.FromDuration(duration); {
	case word == "nothing":
		return room.RetainNothing, nil
	case word == "default", duration == amount.Forever && cluster.Age == 0:
		return 0, nil
	case notSwitch == nil: // "off" and "0" could mean either no retention or no limit
		return 0, lang.New("%.40s is not clear. Write a duration such as 30d, nothing, or default.", typed)
	case err != nil:
		return 0, lang.New("%v, or nothing, or default.", err)
	case period == 0 || !cluster.Allows(period):
		return 0, lang.New("A room can keep messages for %s to %s.", texts.DurationAsTyped(fsm.MinRetention), texts.DurationAsTyped(cluster.Longest()))
	default:
		return period, nil
	}
}
