package ops

import (
	"fmt"
	"slices"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/internal/texts"
)

// SetRetention sets how long the actor's room keeps its messages. typed is that period as the actor wrote it.
// A person is asked first if it erases messages, or may do so.
func (a Actor) SetRetention(keeps id.Duration, typed string) (Change, error) {
	change := Change{Command: fsm.RoomRetain{Room: a.Place, Keeps: keeps}.By, Obstacle: a.CheckOperator()}
	var now id.Wall
	archived := false
	a.View(func(st *fsm.State) { now, archived = st.Clock(), st.HasArchive() })
	if keeps == 0 || !archived || change.Obstacle != nil {
		return change, nil
	}
	n, exact := a.countIn(Cutoff(now, keeps), a.Place)
	messages := countOfMessages(n, exact)
	question := fmt.Sprint("/keep ", a.Place, " ", keeps)
	var refusal error
	if keeps == room.KeepsNothing {
		change.Note = a.note("Keeping nothing erases %s now.", messages)
		refusal = ask(question, "This erases all messages of %s for good: %s. To do that, type again: /keep %s", a.Place, messages, typed)
	} else {
		change.Note = a.note("An age of %s erases %s now.", texts.Span(keeps), messages)
		refusal = ask(question, "This erases the messages of %s that are older than %s for good: %s now. To do that, type again: /keep %s",
			a.Place, texts.Span(keeps), messages, typed)
	}
	if a.mustAsk(question) && (n > 0 || !exact) {
		return change, refusal
	}
	return change, nil
}

// Cutoff returns the Until of a query for the messages that an age erases now. The age is positive, or room.KeepsNothing.
func Cutoff(now id.Wall, keeps id.Duration) id.Wall {
	if keeps == room.KeepsNothing {
		return 0
	}
	return now - id.Wall(keeps)
}

// countIn counts the messages of an open room from before a time, or all if that is zero.
func (a Actor) countIn(until id.Wall, name string) (n int, exact bool) {
	var r room.Room
	a.View(func(st *fsm.State) { r, _ = st.Rooms().Room(name) })
	return a.past().Count(archival.Query{Spans: []archival.Span{{Place: name, After: r.Made}}, Until: until})
}

// countOfOthers counts the messages of ErasedWith.
func (a Actor) countOfOthers(all []id.Identity) (n int, exact bool) {
	queries := fsm.Query(a.View, func(st *fsm.State) []archival.Query { return ErasedWith(st, all) })
	for _, q := range queries {
		more, exact := a.past().Count(q)
		n += more
		if !exact {
			return n, false
		}
	}
	return n, true
}

// ErasedWith returns the queries for the messages of other users that are erased with a person. all comes from
// fsm.State.MayForget.
func ErasedWith(st *fsm.State, all []id.Identity) (queries []archival.Query) {
	ofOthers := func(r *archival.Row) bool { return !slices.Contains(all, r.From) }
	for _, who := range all {
		queries = append(queries, archival.Query{Partner: who, Match: ofOthers})
	}
	for _, name := range EmptiedBy(st, all[0]) {
		span, _ := st.Readable(all[0], name)
		queries = append(queries, archival.Query{Spans: []archival.Span{span}, Match: ofOthers})
	}
	return queries
}
