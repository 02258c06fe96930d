package history

import (
	"slices"

	"moniker/fsm/id"
)

// Limits on the reactions to one message.
const (
	MaxReactions = 8  // the maximum number of distinct reactions
	MaxReactors  = 50 // the maximum number of users with the same reaction
	MaxReaction  = 32 // the maximum length of a reaction, in bytes
)

// Reaction is a short text and the users who reacted with it, in the order in which they reacted.
type Reaction struct {
	Text string
	Who  []id.Identity
}

// React returns m's reactions with the user's reaction added (if on is true) or removed. It does not modify m.
// changed is false if the reactions stay the same, and fits is false if a limit prevents the change.
func (m Message) React(who id.Identity, text string, on bool) (all []Reaction, changed, fits bool) {
	at := slices.IndexFunc(m.Reactions, func(r Reaction) bool { return r.Text == text })
	has := at >= 0 && slices.Contains(m.Reactions[at].Who, who)
	switch {
	case has == on:
		return m.Reactions, false, true
	case at < 0 && len(m.Reactions) == MaxReactions, at >= 0 && on && len(m.Reactions[at].Who) == MaxReactors:
		return m.Reactions, false, false
	}
	all = slices.Clone(m.Reactions)
	switch {
	case at < 0:
		return append(all, Reaction{text, []id.Identity{who}}), true, true
	case on:
		all[at].Who = append(slices.Clone(all[at].Who), who)
	default:
		all[at].Who = slices.DeleteFunc(slices.Clone(all[at].Who), func(w id.Identity) bool { return w == who })
		if len(all[at].Who) == 0 {
			all = slices.Delete(all, at, at+1)
		}
	}
	if len(all) == 0 {
		all = nil
	}
	return all, true, true
}

// Without returns a copy of the message without the identity's reactions. It also clears the Answers field if the
// message replies to that identity.
func (m Message) Without(who id.Identity) (_ Message, changed bool) {
	for _, r := range m.Reactions {
		if slices.Contains(r.Who, who) {
			m.Reactions, changed, _ = m.React(who, r.Text, false)
		}
	}
	if m.Answers == who {
		m.Answers, changed = "", true
	}
	return m, changed
}

func (r Reaction) cost() int {
	n := messageOverhead/4 + len(r.Text)
	for _, who := range r.Who {
		n += messageOverhead/4 + len(who)
	}
	return n
}
