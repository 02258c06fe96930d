package chat

import (
	"strings"

	"moniker/fsm/id"
	"moniker/sshfront/internal/ops"
)

// CallOf returns the call of an actor. The caller adds what it knows about the terminal and the node.
func CallOf(a ops.Actor) Call {
	return Call{
		View: a.View, Archive: a.Archive, Self: a.Node, Who: a.Who, Key: a.Key, Nick: a.Nick, Lang: a.Lang,
		Place: a.Place, Room: a.Room, With: a.With, Person: a.Person, Warned: a.Asked,
	}
}

// actor returns the user of the call, for package ops.
func (c Call) actor() ops.Actor {
	return ops.Actor{
		View: c.View, Archive: c.Archive, Node: c.Self, Stale: c.Trouble != "", Who: c.Who, Key: c.Key, Nick: c.Nick, Lang: c.Lang, Clock: c.Clock,
		Place: c.Place, Room: c.Room, With: c.With, Person: c.Person, Asked: c.Warned,
		Screen: ops.Screen{Target: c.Target, Sent: c.Sent, Deleted: c.Deleted, Wrote: c.Wrote, Seen: c.Seen},
	}
}

// outcome converts the results of an operation.
func (c Call) outcome(change ops.Change, err error) Outcome {
	if err := change.Check(err); err != nil {
		return c.refused(err)
	}
	if change.Needless != nil {
		return answer(change.Needless.In(c.Lang))
	}
	return Outcome{Propose: change.Command, Repeat: change.Repeat, Done: change.Note, audit: change.Audit, then: change.Then, undone: change.Undone}
}

// Change returns what the outcome asks to propose.
func (o Outcome) Change() ops.Change {
	return ops.Change{Command: o.Propose, Repeat: o.Repeat, Note: o.Done, Audit: o.audit, Then: o.then, Undone: o.undone}
}

// refused converts the error of an operation.
func (c Call) refused(err error) Outcome {
	r := ops.RefusalOf(err)
	out := Outcome{Refused: true, Answer: r.In(c.Lang), Warned: r.Question, Returns: r.Doubt}
	if r.Hint != nil {
		out.Answer = joinSentences(out.Answer, r.Hint.In(c.Lang))
	}
	return out
}

// joinSentences puts a blank between two sentences, except after a Chinese full stop, which has its own gap.
func joinSentences(first, second string) string {
	if strings.HasSuffix(first, "。") {
		return first + second
	}
	return first + " " + second
}

// readAt returns the function that knows how far the caller has read a place, or nil.
func (c Call) readAt() func(place string) id.Event {
	if c.Read != nil {
		return c.Read
	}
	return c.Seen
}
