package chat

import (
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/ownerlog"
	"moniker/sshfront/chat/chathistory"
	"moniker/sshfront/chat/lookup"
	"moniker/sshfront/text/lang"
)

// CheckNickOwner returns an error if a direct message may be meant for an earlier owner of a nickname. A person confirms
// the new owner by repeating the action, which the first parameter identifies. A program is refused each time, because
// it would repeat the action without reading the question.
func (a Actor) CheckNickOwner(action string, current lease.Status) error {
	if a.Kind.IsPerson() {
		return a.confirmNickOwner(action, current)
	}
	if !a.mayMeanEarlierOwner(current) {
		return nil
	}
	reason := lang.New("Not sent, because the nickname %s has passed to another user, with the key %s. "+
		"If you mean that user, ask them to send you a DM as %[1]s first.", current.Display, id.Short(current.Owner))
	if !fsm.Query(a.View, func(st *fsm.State) bool { return lookup.HasRegisteredNick(st, a.Who) }) {
		reason = lang.New("%s To get that DM while you are offline, run with this key: echo /register | ssh -T %s@HOST",
			reason, a.Nick.Display)
	}
	return &Refusal{Code: fsm.NotTheirs, Phrase: reason}
}

// confirmNickOwner asks for confirmation if the actor may mean an earlier owner of a nickname.
func (a Actor) confirmNickOwner(action string, current lease.Status) error {
	question := action + current.Token.String()
	if !a.needsConfirmation(question) || !a.mayMeanEarlierOwner(current) {
		return nil
	}
	r := ambiguousAudienceRefusal("The nickname %s has a new owner, with the key %s. If you mean that user, enter the line again.",
		current.Display, id.Short(current.Owner))
	r.ConfirmationKey = question
	return r
}

// mayMeanEarlierOwner reports whether a nickname has changed owner since the actor's last direct message from or to
// that nickname, or while a person was typing. The messages decide, because the owner log of a nickname covers only its
// last few logins.
func (a Actor) mayMeanEarlierOwner(current lease.Status) bool {
	if !a.Kind.IsPerson() {
		a.Target = Target{} // a program does not look at a screen, so all messages count
	}
	var changedUnseen, knowsEarlierOwner bool
	a.View(func(st *fsm.State) {
		earlier := slices.DeleteFunc(slices.Clone(st.OwnerLog().OfNick(current.Key)), func(e ownerlog.Entry) bool {
			return e.Identity == current.Owner || e.Identity == a.Who || e.Identity == ""
		})
		changedUnseen = slices.ContainsFunc(earlier, func(e ownerlog.Entry) bool { return a.Target.isUnseen(e.ID) })
		knowsEarlierOwner = slices.ContainsFunc(earlier, func(e ownerlog.Entry) bool { return a.hasConversationWith(st, e.Identity) })
	})
	last, complete := a.lastDirectMessageWith(current.Display)
	partner, found := Partner(last.Place, a.Who)
	switch shown := a.LastDirectMessage; {
	case changedUnseen:
		return true
	case strings.EqualFold(shown.Nick, current.Display) && shown.From != current.Owner && shown.At.After(last.ID): // erased since
		return true
	case found:
		return partner != current.Owner
	}
	return knowsEarlierOwner && (a.Kind.IsPerson() || !complete) // a person may have seen the nickname in a room
}

// lastDirectMessageWith returns the newest direct message that the actor has seen and in which the other user had the
// given nickname. The row is zero if there is none, and complete then reports whether all messages could be searched.
// It waits for the archive only for a program, and only if no such message is in memory. A person's first message to a
// user must not wait.
func (a Actor) lastDirectMessageWith(name string) (last archival.Row, complete bool) {
	q := chathistory.Query{Conversations: true, Match: func(r *archival.Row) bool {
		theirs := r.Nick
		if r.From == a.Who {
			theirs = r.ToNick
		}
		return strings.EqualFold(theirs, name) && a.hasSeen(&r.Message)
	}}
	reader := a.ReaderWithIgnored()
	recent := reader
	recent.Archive = nil
	if row, found := recent.First(q); found || a.Kind.IsPerson() {
		return row, found
	}
	cursor := reader.Open(q)
	rows, missing := cursor.Next(chathistory.Budget{Rows: 1})
	if len(rows) > 0 {
		return rows[0], true
	}
	return last, cursor.Done() && missing.Unavailable == nil
}
