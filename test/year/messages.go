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

// postAttempt is one attempt to post a message. A user may retry a message with the same idempotency key.
type postAttempt struct {
	who    id.Identity
	place  string
	id     string
	text   string
	done   bool // the author has received the response
	answer fsm.Answer
	err    error
}

// accepted reports whether the post was acknowledged to its author.
func (a *postAttempt) accepted() bool { return a.done && a.err == nil && a.answer.Code == fsm.OK }

// hadNoEffect reports whether the response guarantees that this attempt had no effect.
func (a *postAttempt) hadNoEffect() bool {
	return a.done && ((a.err == nil && a.answer.Code != fsm.OK) || (a.err != nil && !errors.Is(a.err, cluster.ErrUnknown)))
}

// checkPosts verifies the responses that authors received against the messages in the log.
func checkPosts(attempts []*postAttempt, events []turn.Event) (violations []string) {
	report := func(format string, args ...any) { violations = append(violations, fmt.Sprintf(format, args...)) }
	posts := map[string][]turn.Event{}
	for _, e := range events {
		if e.Kind == turn.Said {
			posts[e.Text] = append(posts[e.Text], e)
		}
	}
	possible := map[string]bool{}
	for _, l := range attempts {
		possible[l.text] = possible[l.text] || !l.hadNoEffect()
		switch all := posts[l.text]; {
		case !l.accepted():
		case len(all) == 0:
			report("%q of %s was accepted and is lost", l.text, l.who)
		case all[0].ID != l.answer.Event || all[0].Identity != l.who || all[0].Place != l.place:
			report("%q of %s was accepted as %v, and is %+v", l.text, l.who, l.answer.Event, all[0])
		}
	}
	for text, all := range posts {
		if len(all) > 1 {
			report("%q was posted %d times", text, len(all))
		}
		if !possible[text] {
			report("%q is in the log, and its author was told that it is not", text)
		}
	}
	slices.Sort(violations)
	return violations
}

func postsInPlace(place string, events []turn.Event) (posts []turn.Event) {
	for _, e := range events {
		if e.Kind == turn.Said && e.Place == place {
			posts = append(posts, e)
		}
	}
	return posts
}

// checkHistory verifies that the messages a node shows in a room are the room's newest messages in the log, up to
// limit.
func checkHistory(place string, shown []history.Message, events []turn.Event, limit int) (violations []string) {
	posts := postsInPlace(place, events)
	posts = posts[max(0, len(posts)-limit):]
	if !slices.EqualFunc(shown, posts, func(m history.Message, e turn.Event) bool {
		return m.ID == e.ID && m.Text == e.Text && m.From == e.Identity && m.Nick == e.Nick
	}) {
		violations = append(violations, fmt.Sprintf("%s shows %d messages, which are not the last %d of the log", place, len(shown), len(posts)))
	}
	return violations
}
