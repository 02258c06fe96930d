// Package mention decides which messages are meant for a user, and finds them. The first screen, the
// status row, notifications, /mentions and `ssh host mentions` all ask the same Rule.
//
// A mention is a message of the history and no copy, so deleted text and closed rooms disappear from
// all lists. The state's lock is held only to find where the messages of each place begin. They are
// searched afterwards, because the history never changes a slice that it has returned.
//
//	rule.go   what one message means for a user
//	find.go   the unread messages of all places, also from the archive, and the mentions among them
//	oldest.go which of them a list shows
//	count.go  how many they are, for lists of rooms
package mention

import (
	"strings"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/profile"
	"moniker/sshfront/internal/lookup"
	"moniker/sshfront/nick"
	"moniker/sshfront/render"
)

// Weight is how much attention a message asks of a user who looks at another place.
type Weight byte

// Weights, from least to most.
const (
	Silent  Weight = iota // it is the user's own, deleted or ignored, or below the level of its room
	Counted               // the status row counts it
	ForUser               // it is private or mentions the user, so it is shown wherever they look
)

// Rule weighs messages for one user. Its work is bounded for each run of messages of one place. Its
// methods take the state's lock, so the caller must not hold it.
type Rule struct {
	view   func(func(*fsm.State))
	who    id.Identity
	prefs  profile.Row
	place  string // of search
	search render.MentionSearch
}

// NewRule returns the rule for a user who chats under a name. The other names that they own in st count,
// too. The caller may keep it until the user's names or preferences change, and use copies of it.
func NewRule(view func(func(*fsm.State)), st *fsm.State, who id.Identity, name string) Rule {
	prefs := st.Profiles().Of(who)
	keywords, _ := prefs.Own(profile.Keywords)
	words := strings.Fields(keywords)
	for _, key := range st.Lease().Owned(who) {
		if other := st.Lease().Row(key).Display; other != name {
			words = append(words, other)
		}
	}
	return Rule{view: view, who: who, prefs: prefs, search: render.MentionSearch{Name: name, Keywords: strings.Join(words, " ")}}
}

// Weigh returns the weight of a message in a place.
func (r *Rule) Weigh(place string, m *history.Message) Weight {
	return r.WeighAs(place, m, r.WeighAs(place, m, true) == ForUser && m.To == "" && r.Mentions(place, m))
}

// WeighAs is Weigh for a caller that knows whether the message mentions the user.
func (r *Rule) WeighAs(place string, m *history.Message, mentions bool) Weight {
	switch level := r.prefs.Notify(place); {
	case !r.Heard(m), level == profile.NotifyNothing:
		return Silent
	case m.To != "" || mentions:
		return ForUser
	case level == profile.NotifyMentions:
		return Silent
	}
	return Counted
}

// Heard reports whether a message can be unread: another user wrote it who is not ignored, and it is
// not deleted.
func (r *Rule) Heard(m *history.Message) bool {
	return m.From != r.who && !m.Deleted() && !r.prefs.Ignoring(m.From)
}

// Mentions reports whether a message mentions the user, whatever the level of its room: by one of their names,
// by one of their keywords, as a reply to them, or by an @here since which they have been connected.
func (r *Rule) Mentions(place string, m *history.Message) bool {
	if (m.Answers == r.who && !m.Deleted()) || (m.Here && r.connectedSince(m.ID)) {
		return true
	}
	if place != r.place { // so that a noisy room does not use up the bounds of the next
		r.place, r.search = place, render.MentionSearch{Name: r.search.Name, Keywords: r.search.Keywords}
	}
	return r.search.In(m.Text, m.Verbatim, func(longer string) (is bool) {
		r.view(func(st *fsm.State) { is = Present(st, place, longer) })
		return is
	})
}

func (r *Rule) connectedSince(at id.Event) (is bool) {
	who := r.who
	r.view(func(st *fsm.State) { is = st.ConnectedSince(who, at) })
	return is
}

// Present reports whether a member of a room has a name, or one that looks like it.
func Present(st *fsm.State, place, name string) bool {
	n, err := nick.Parse(name)
	if err != nil {
		return false
	}
	has, found := lookup.OwnerQuickly(st, lease.Nick(n))
	return found && st.Rooms().In(place, has.Owner)
}
