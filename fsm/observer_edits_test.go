package fsm

import (
	"slices"

	"moniker/fsm/stream"
	"moniker/fsm/turn"
)

// checkAmendEvent checks that a message was either changed by its author or deleted by a room operator.
func (o *observer) checkAmendEvent(e turn.Event) {
	who := e.Identity
	if e.By != "" {
		who = e.By
		if !o.runsRoom(e.Place, who) || e.Text != "" {
			o.recordViolation(fenced, "%s amends what %s said in %s to %q", who, e.Identity, e.Place, e.Text)
		}
	}
	if e.Text != "" {
		o.checkNotMuted(who, e)
	}
	o.checkFencing(who, e)
	messages := o.messages[e.Place]
	at := slices.IndexFunc(messages, func(m messageRecord) bool { return m.at == e.Of })
	switch {
	case at < 0:
		o.recordViolation(acked, "%v of %s is amended, which nobody has said", e.Of, e.Place)
	case messages[at].by != e.Identity:
		o.recordViolation(fenced, "%s amends what %s has said at %v", e.Identity, messages[at].by, e.Of)
	default:
		messages[at].text = e.Text
		messages[at].amended = true
	}
}

// checkAmendAnswers checks that the answer to each Amend matches the emitted event.
func (o *observer) checkAmendAnswers(t *observedEntry) {
	for i, prop := range t.entry.Proposals {
		a := t.out.Answers[i]
		if a.Code != OK || a.Verdict != stream.Next {
			continue
		}
		c, ok := prop.Command.(Amend)
		if !ok {
			continue
		}
		if a.Event.Index != t.index || int(a.Event.Sub) > len(t.out.Events) {
			o.recordViolation(oneOrder, "who amends %v was told %v", c.Of, a.Event)
			continue
		}
		e := t.out.Events[a.Event.Sub-1]
		if e.Kind != turn.Amended || e.Of != c.Of || e.Text != c.Text {
			o.recordViolation(oneOrder, "who amends %v was told %v, everybody %+v", c.Of, a.Event, e)
		}
		if e.Token != c.Token || e.Session != c.Session {
			o.recordViolation(fenced, "%v amends under token %d, and it is told as %v's under %d", c.Session, c.Token, e.Session, e.Token)
		}
	}
}
