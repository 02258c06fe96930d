package host

import (
	"slices"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/turn"
	"moniker/sshfront/internal/mention"
	"moniker/sshfront/internal/past"
)

// mentionRule returns the rule of a command. It runs for days, and its user may change their name at a terminal
// meanwhile.
func (c *Client) mentionRule() mention.Rule {
	name := c.DefaultName().Display
	r := fsm.Query(c.host.View, func(st *fsm.State) mention.Rule { return mention.NewRule(c.host.View, st, c.who, name) })
	if !c.Person {
		r.IgnoreOwn()
	}
	return r
}

// mentions returns the places and the filter for a selection of Mentions.
func (c *Client) mentions(s Selection) (q past.Query) {
	rule := c.mentionRule()
	c.host.View(func(st *fsm.State) {
		if s.After.IsZero() {
			q = rule.UnreadQuery(mention.Unread(st, c.who, s.Read))
		} else {
			q = rule.Query(mention.Since(st, c.who, s.After, nil))
			q.Conversations = true // also those that the state has forgotten
		}
	})
	return q
}

// Meant returns those of a Reader's events that are new messages meant for the user.
func (c *Client) Meant(events []*turn.Event) []*turn.Event {
	w := Weigher{Client: c}
	return slices.DeleteFunc(slices.Clone(events), func(e *turn.Event) bool { return e.Kind != turn.Said || !w.IsMeant(e) })
}

// Weigher decides which messages of one page are meant for a user.
type Weigher struct {
	Client *Client
	rule   *mention.Rule // made for the first message
}

// ForUser reports whether a message of a place is meant for the user.
func (w *Weigher) ForUser(place string, m *history.Message) bool {
	if w.rule == nil {
		w.rule = new(w.Client.mentionRule())
	}
	return w.rule.Weigh(place, m) == mention.ForUser
}

// IsMeant is ForUser for the event of a new or an edited message.
func (w *Weigher) IsMeant(e *turn.Event) bool {
	at := e.ID
	if e.Kind == turn.Amended {
		at = e.Of
	}
	var m history.Message
	kept := false
	w.Client.host.View(func(st *fsm.State) { m, kept = st.History().Find(e.Place, at) })
	if !kept {
		m = history.Message{ID: at, Wall: e.Wall, From: e.Identity, To: e.To, Text: e.Text, Verbatim: e.Verbatim, Here: e.Here, Answers: e.Answers}
	}
	return w.ForUser(e.Place, &m)
}
