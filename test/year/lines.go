package year

import (
	"errors"
	"fmt"
	"slices"

	"moniker/cluster"
	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/turn"
)

// line is one attempt to post a message. A user may post a message again under the same id.
type line struct {
	who    id.Identity
	place  string
	id     string
	text   string
	done   bool // the author has the answer
	answer fsm.Answer
	err    error
}

// accepted reports whether the author was told that the message is posted.
func (l *line) accepted() bool { return l.done && l.err == nil && l.answer.Code == fsm.OK }

// without reports whether the author was told that this attempt has had no effect.
func (l *line) without() bool {
	return l.done && ((l.err == nil && l.answer.Code != fsm.OK) || (l.err != nil && !errors.Is(l.err, cluster.ErrUnknown)))
}

// checkLines compares what authors were told with the messages in the log.
func checkLines(lines []*line, events []turn.Event) (broken []string) {
	report := func(format string, args ...any) { broken = append(broken, fmt.Sprintf(format, args...)) }
	said := map[string][]turn.Event{}
	for _, e := range events {
		if e.Kind == turn.Said {
			said[e.Text] = append(said[e.Text], e)
		}
	}
	possible := map[string]bool{}
	for _, l := range lines {
		possible[l.text] = possible[l.text] || !l.without()
		switch all := said[l.text]; {
		case !l.accepted():
		case len(all) == 0:
			report("%q of %s was accepted and is lost", l.text, l.who)
		case all[0].ID != l.answer.Event || all[0].Identity != l.who || all[0].Place != l.place:
			report("%q of %s was accepted as %v, and is %+v", l.text, l.who, l.answer.Event, all[0])
		}
	}
	for text, all := range said {
		if len(all) > 1 {
			report("%q was posted %d times", text, len(all))
		}
		if !possible[text] {
			report("%q is in the log, and its author was told that it is not", text)
		}
	}
	slices.Sort(broken)
	return broken
}

func saidIn(place string, events []turn.Event) (said []turn.Event) {
	for _, e := range events {
		if e.Kind == turn.Said && e.Place == place {
			said = append(said, e)
		}
	}
	return said
}

// checkHistory compares the messages that a node shows in a room with those in the log. The
// room keeps the newest ones, limit at most.
func checkHistory(place string, shown []history.Message, events []turn.Event, limit int) (broken []string) {
	said := saidIn(place, events)
	said = said[max(0, len(said)-limit):]
	if !slices.EqualFunc(shown, said, func(m history.Message, e turn.Event) bool {
		return m.ID == e.ID && m.Text == e.Text && m.From == e.Identity && m.Nick == e.Nick
	}) {
		broken = append(broken, fmt.Sprintf("%s shows %d messages, which are not the last %d of the log", place, len(shown), len(said)))
	}
	return broken
}
