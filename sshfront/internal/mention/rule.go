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
	"slices"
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
	Silent  Weight = iota // it cannot be unread, or is below the level of its room
	Counted               // the status row counts it
	ForUser               // it is private or mentions the user, so it is shown wherever they look
)

// Rule weighs messages for one user. Its work is bounded for each run of messages of one place. Its
// methods take the state's lock, so the caller must not hold it.
type Rule struct {
	view   func(func(*fsm.State))
	who    id.Identity
	names  []string // by which the user can address themselves
	prefs  profile.Row
	place  string // of search
	search render.MentionSearch
}

// NewRule returns the rule for a user who chats under a name. The other names that they own in st count,
// too. The caller may keep it until the user's names or preferences change, and use copies of it.
func NewRule(view func(func(*fsm.State)), st *fsm.State, who id.Identity, name string) Rule {
	prefs := st.Profiles().Of(who)
	keywords, _ := prefs.Own(profile.Keywords)
	names := []string{name}
	for _, key := range st.Lease().Owned(who) {
		if other := st.Lease().Row(key).Display; other != name {
			names = append(names, other)
		}
	}
	search := render.MentionSearch{Name: name, OtherNames: strings.Join(names[1:], " "), Keywords: keywords, Rivals: Rivals{view, who}}
	return Rule{view: view, who: who, names: names, prefs: prefs, search: search}
}

// IgnoreOwn makes all messages of the user silent, so that a program which answers mentions never answers itself.
func (r *Rule) IgnoreOwn() { r.names = nil }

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

// Heard reports whether a message can be unread: it is not deleted, and another user wrote it who is not
// ignored, or the user has addressed it to themselves.
func (r *Rule) Heard(m *history.Message) bool {
	if m.From == r.who {
		return r.addressesAuthor(m)
	}
	return !m.Deleted() && !r.prefs.Ignoring(m.From)
}

// Mentions reports whether a message mentions the user, whatever the level of its room: by one of their names,
// by one of their keywords, as a reply to them, or by an @here that found them connected.
func (r *Rule) Mentions(place string, m *history.Message) bool {
	if m.From == r.who {
		return r.addressesAuthor(m)
	}
	if !m.Deleted() && (m.Answers == r.who || (m.Here && r.hereMentions(place, m.ID))) {
		return true
	}
	if place != r.place { // so that a noisy room does not use up the bounds of the next
		r.place = place
		r.search.Reset()
	}
	return r.search.In(m.Text, m.Verbatim, func(longer string) (is bool) {
		r.view(func(st *fsm.State) { is = Present(st, place, longer) })
		return is
	})
}

func (r *Rule) hereMentions(place string, at id.Event) (does bool) {
	who := r.who
	r.view(func(st *fsm.State) { does = st.HereMentions(place, who, at) })
	return does
}

// addressesAuthor reports whether a message in a room begins with a name of its author, as NAME: or @NAME. So a script
// with the user's key can alert them.
func (r *Rule) addressesAuthor(m *history.Message) bool {
	word, signed := strings.CutPrefix(m.Text, "@")
	if !signed {
		word, signed = strings.CutPrefix(m.Text, "＠")
	}
	after := ""
	if end := strings.IndexAny(word, ":：,， \n"); end >= 0 {
		word, after = word[:end], word[end:]
	}
	addresses := signed || strings.HasPrefix(after, ":") || strings.HasPrefix(after, "：")
	spells := func(name string) bool { return render.Fold(name) == render.Fold(word) }
	return addresses && m.To == "" && slices.ContainsFunc(r.names, spells) && !r.search.Rivals.Own(word)
}

// Rivals are all users but one.
type Rivals struct {
	View func(func(*fsm.State))
	Of   id.Identity
}

// Own implements render.Rivals. It takes the state's lock.
func (r Rivals) Own(name string) (is bool) {
	r.View(func(st *fsm.State) {
		who, found := ownerOf(st, name)
		is = found && who != r.Of
	})
	return is
}

// Present reports whether a member of a room has a name, or one that looks like it.
func Present(st *fsm.State, place, name string) bool {
	who, found := ownerOf(st, name)
	return found && st.Rooms().In(place, who)
}

func ownerOf(st *fsm.State, name string) (id.Identity, bool) {
	n, err := nick.Parse(name)
	if err != nil {
		return "", false
	}
	has, found := lookup.OwnerQuickly(st, lease.Nick(n))
	return has.Owner, found
}
