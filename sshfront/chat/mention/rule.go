// Package mention decides which messages are addressed to a user, and finds them. The first screen, the status row,
// notifications, /mentions and `ssh host mentions` all use the same Rule.
//
// Mentions are read from the history rather than stored as copies, so deleted text and closed rooms disappear from
// all lists. The state's lock is held only to locate the messages of each place. The messages can be searched without
// the lock, because the history never modifies a slice that it has returned.
//
//	rule.go       classifies one message for a user
//	addressed.go  finds the names that a text addresses
//	find.go       loads unread messages from memory and the archive, and finds the mentions
//	earlier.go    finds the mentions from before the user joined a room
//	oldest.go     selects the mentions that a list shows
//	count.go      counts unread messages for room lists
package mention

import (
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/profile"
	"moniker/sshfront/chat/lookup"
	"moniker/sshfront/text/match"
	"moniker/sshfront/text/nick"
)

// Priority says how prominently a message is shown to a user who is viewing another place.
type Priority byte

// These are the priorities, from lowest to highest.
const (
	Silent  Priority = iota // not counted as unread, because the message can never be unread or because of the room's notification level
	Counted                 // counted as unread in the status row
	ForUser                 // a direct message or mention, shown whichever place the user is viewing
)

// Rule decides which messages are addressed to one user. Its search for mentions has a work limit, which is reset
// whenever a message comes from a different place than the previous message. Its methods take the state's lock, so
// the caller must not hold that lock.
type Rule struct {
	view   func(func(*fsm.State))
	who    id.Identity
	names  []string // nicknames by which the user can address themselves
	prefs  profile.Row
	place  string // place that the search field was last used for
	search match.MentionSearch
}

// NewRule returns the rule for a user with the given nickname. The user's other nicknames in st also count as
// mentions. The rule may be copied, and stays valid until the user's nicknames or preferences change.
func NewRule(view func(func(*fsm.State)), st *fsm.State, who id.Identity, name string) Rule {
	prefs := st.Profiles().OfUser(who)
	keywords, _ := prefs.Own(profile.Keywords)
	names := []string{name}
	for _, key := range st.Lease().Owned(who) {
		if other := st.Lease().Row(key).Display; other != name {
			names = append(names, other)
		}
	}
	search := match.MentionSearch{Nick: name, OtherNicks: strings.Join(names[1:], " "), Keywords: keywords, OtherOwners: OtherUsers{view, who}}
	return Rule{view: view, who: who, names: names, prefs: prefs, search: search}
}

// NewRuleForOwner returns the rule for the nicknames that a user owns, who need not have a session.
func NewRuleForOwner(view func(func(*fsm.State)), st *fsm.State, who id.Identity) Rule {
	name := ""
	if owned := st.Lease().Owned(who); len(owned) > 0 {
		name = st.Lease().Row(owned[0]).Display
	}
	return NewRule(view, st, who, name)
}

// IgnoreOwnMessages makes the rule classify all of the user's own messages as Silent, so that a program which answers
// mentions never answers itself.
func (r *Rule) IgnoreOwnMessages() { r.names = nil }

// Classify returns the priority of a message in a place.
func (r *Rule) Classify(place string, m *history.Message) Priority {
	return r.ClassifyWithMention(place, m, r.ClassifyWithMention(place, m, true) == ForUser && m.To == "" && r.Mentions(place, m))
}

// ClassifyWithMention returns the priority of a message when the caller already knows whether it mentions the user.
func (r *Rule) ClassifyWithMention(place string, m *history.Message, mentions bool) Priority {
	switch level := r.prefs.Notify(place); {
	case !r.CanCountAsUnread(m), level == profile.NotifyNothing:
		return Silent
	case m.To != "" || mentions:
		return ForUser
	case level == profile.NotifyMentions:
		return Silent
	}
	return Counted
}

// CanCountAsUnread reports whether a message can count as unread. The user's own messages count only if they are
// self-addressed. Other messages count unless they are deleted or their author is ignored.
func (r *Rule) CanCountAsUnread(m *history.Message) bool {
	if m.From == r.who {
		return r.isSelfAddressed(m)
	}
	return !m.Deleted() && !r.prefs.Ignoring(m.From)
}

// Mentions reports whether a message mentions the user, regardless of the room's notification level. A mention is one
// of the user's nicknames or keywords, a reply to the user, a call, or an @here that was posted while the user was
// connected.
func (r *Rule) Mentions(place string, m *history.Message) bool {
	if m.From == r.who {
		return r.isSelfAddressed(m)
	}
	if !m.Deleted() && (m.Answers == r.who || m.Call || (m.Here && r.isMentionedByAtHere(place, m.ID))) {
		return true
	}
	if place != r.place { // so that a busy room does not exhaust the search budget of the next room
		r.place = place
		r.search.Reset()
	}
	return r.search.In(m.Text, m.Verbatim, func(longer string) (is bool) {
		r.view(func(st *fsm.State) { is = IsMemberNick(st, place, longer) })
		return is
	})
}

func (r *Rule) isMentionedByAtHere(place string, at id.Event) (does bool) {
	who := r.who
	r.view(func(st *fsm.State) { does = st.HereMentions(place, who, at) })
	return does
}

// isSelfAddressed reports whether a room message begins with one of its author's nicknames, as "NAME:" or "@NAME".
// This lets a script that uses the user's key alert the user.
func (r *Rule) isSelfAddressed(m *history.Message) bool {
	word, signed := strings.CutPrefix(m.Text, "@")
	if !signed {
		word, signed = strings.CutPrefix(m.Text, "＠")
	}
	after := ""
	if end := strings.IndexAny(word, ":：,， \n"); end >= 0 {
		word, after = word[:end], word[end:]
	}
	addresses := signed || strings.HasPrefix(after, ":") || strings.HasPrefix(after, "：")
	spells := func(name string) bool { return match.Fold(name) == match.Fold(word) }
	return addresses && m.To == "" && slices.ContainsFunc(r.names, spells) && !r.search.OtherOwners.Own(word)
}

// OtherUsers checks whether a nickname is owned by a user other than Except.
type OtherUsers struct {
	View   func(func(*fsm.State))
	Except id.Identity
}

// Own reports whether another user owns the nickname. It implements match.OtherOwners, and takes the state's lock.
func (u OtherUsers) Own(name string) (is bool) {
	u.View(func(st *fsm.State) {
		who, found := ownerOf(st, name)
		is = found && who != u.Except
	})
	return is
}

// IsMemberNick reports whether a member of the room owns the given nickname or a look-alike.
func IsMemberNick(st *fsm.State, place, name string) bool {
	who, found := ownerOf(st, name)
	return found && st.Rooms().In(place, who)
}

func ownerOf(st *fsm.State, name string) (id.Identity, bool) {
	n, err := nick.Parse(name)
	if err != nil {
		return "", false
	}
	has, found := lookup.OwnerWithoutLegacyLookAlikes(st, lease.Nick(n))
	return has.Owner, found
}
