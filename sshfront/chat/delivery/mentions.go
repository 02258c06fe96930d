package delivery

import (
	"slices"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/turn"
	"moniker/sshfront/chat/chathistory"
	"moniker/sshfront/chat/mention"
)

// mentionRule builds the user's mention rule from the current state. The rule is not cached, because a command can
// run for days while its user changes their nickname at a terminal.
func (to Recipient) mentionRule() mention.Rule {
	name := to.Client.DefaultNick().Display
	r := fsm.Query(to.View, func(st *fsm.State) mention.Rule { return mention.NewRule(to.View, st, to.Who, name) })
	if !to.Kind.CanConfirm() {
		r.IgnoreOwnMessages()
	}
	return r
}

// mentionsQuery returns a history query for the messages that are addressed to the user. It is used if s.Mentions is
// set.
func (to Recipient) mentionsQuery(s Selection) (q chathistory.Query) {
	rule := to.mentionRule()
	to.View(func(st *fsm.State) {
		if s.After.IsZero() {
			q = rule.UnreadQuery(mention.UnreadPlaces(st, to.Who, s.Read))
		} else {
			q = rule.Query(mention.PlacesWithMessagesAfter(st, to.Who, s.After, nil))
			q.Conversations = true // include conversations that are no longer in the state
		}
	})
	return q
}

// FilterMentions filters events down to the new messages that are addressed to the user.
func (to Recipient) FilterMentions(events []*turn.Event) []*turn.Event {
	w := MentionClassifier{To: to}
	return slices.DeleteFunc(slices.Clone(events), func(e *turn.Event) bool { return e.Kind != turn.Said || !w.IsEventForUser(e) })
}

// MentionClassifier decides which messages of one page are addressed to a user.
type MentionClassifier struct {
	To   Recipient
	rule *mention.Rule // built on first use
}

// IsForUser reports whether a message in the given place is addressed to the user.
func (c *MentionClassifier) IsForUser(place string, m *history.Message) bool {
	if c.rule == nil {
		c.rule = new(c.To.mentionRule())
	}
	return c.rule.Classify(place, m) == mention.ForUser
}

// IsEventForUser reports whether the new or edited message in e is addressed to the user.
func (c *MentionClassifier) IsEventForUser(e *turn.Event) bool {
	m := mention.MessageOf(c.To.View, e)
	return c.IsForUser(e.Place, &m)
}
