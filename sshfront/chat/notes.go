package chat

import (
	"cmp"
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/sshfront/chat/lookup"
	"moniker/sshfront/chat/mention"
	"moniker/sshfront/chat/record"
	"moniker/sshfront/text/match"
	"moniker/sshfront/text/nick"
)

// These constants limit the notes that warn an author that a mentioned user will not see the message now. The history
// determines whether the author has already been warned, so every node and interface decides alike. Notes never
// depend on the mentioned user's ignore list or notification settings.

const (
	maxNotes           = 3             // maximum number of notes shown after one message
	maxNotedUsers      = 10            // maximum number of mentioned users per message for whom the history is searched
	maxAddressed       = 64            // maximum number of words per message that are looked up as nicknames
	maxSearchCost      = 1 << 19       // limit on message length times the number of members to search for
	noteLookback       = 200           // number of recent messages that are searched for an earlier mention
	noteRepeatInterval = id.Hour       // a note is repeated after this long without a mention
	longAbsence        = 168 * id.Hour // a mention of a member who has no nickname and has been gone this long causes a note only if it is explicit
)

// mentionCandidate is a user whom a message may mention.
type mentionCandidate struct {
	User
	addressed bool // explicitly addressed with "bob:", "@bob" or a reply
}

// absentMentionNotes returns a note for each absent user who is mentioned in room message m. For a new message, m.ID
// is zero. For an edit, the before parameter is the previous version, and users who were already mentioned in that
// version get no note.
func (a Actor) absentMentionNotes(m, before history.Message) string {
	var notes []string
	var noted []User
	present := mention.MemberNickMatcher(a.View, a.Place)
	var search match.MentionSearch // shared by all candidates, so that one work limit covers them all
	for _, r := range a.mentionCandidates(m) {
		same := func(u User) bool { return u.ID == r.ID || u.Nick == r.Nick }
		mentionsUser := func(m *history.Message) bool { return m.Answers == r.ID || search.In(m.Text, m.Verbatim, present) }
		search.Nick, search.OtherOwners = r.Nick, mention.OtherUsers{View: a.View, Except: r.ID}
		if r.ID == a.Who || slices.ContainsFunc(noted, same) || !mentionsUser(&m) || mentionsUser(&before) {
			continue
		}
		note, recent := "", []history.Message(nil)
		a.View(func(st *fsm.State) { note, recent = a.absenceNote(st, a.Place, r) })
		if note == "" {
			continue
		}
		if !a.hasEarlierMention(recent, m.ID, mentionsUser) {
			notes = append(notes, note)
		}
		noted = append(noted, r.User)
		if len(noted) == maxNotedUsers {
			break
		}
	}
	if len(notes) > maxNotes {
		notes = append(notes[:maxNotes], a.Lang.Text("More of the users whom you mention are offline or not in this room. /names "+
			"shows who is connected."))
	}
	return strings.Join(notes, "\n")
}

// mentionCandidates returns the users whom a message replies to or addresses, followed by the room's members under
// each of their nicknames that occurs in the text. It omits the members if there are too many, so that in a large room
// only the forms "bob:" and "@bob" cause a note.
func (a Actor) mentionCandidates(m history.Message) (all []mentionCandidate) {
	addressed := mention.AddressedNames(m.Text, maxAddressed)
	text := match.Fold(m.Text) // outside the lock
	inText := func(name string) bool { return strings.Contains(text, match.Fold(name)) }
	a.View(func(st *fsm.State) {
		if p, known := st.Users().Get(m.Answers); known {
			all = append(all, mentionCandidate{User{m.Answers, p.Nick}, true})
		}
		for _, n := range addressed {
			if has, found := lookup.OwnerWithoutLegacyLookAlikes(st, n); found {
				all = append(all, mentionCandidate{User{has.Owner, has.Display}, true})
			} else if was, ok := lastOwner(st, n.Key); ok && hasLeftUnderNick(st, was) {
				if shares, _ := a.sharedRoom(st, was.ID); shares {
					all = append(all, mentionCandidate{was, true})
				}
			}
		}
		if n := st.Rooms().Size(a.Place); n == 0 || n > lookup.MembersPerLock || n*len(m.Text) > maxSearchCost {
			return
		}
		st.Rooms().HasMember(a.Place, func(who id.Identity) bool { // visits every member, without a copy of the list for each message
			keys := st.Lease().Owned(who)
			for _, key := range keys {
				if inText(key) {
					all = append(all, mentionCandidate{User: User{who, st.Lease().Row(key).Display}})
				}
			}
			if len(keys) > 0 {
				return false
			}
			if p, _ := st.Users().Get(who); inText(p.Nick) {
				all = append(all, mentionCandidate{User: User{who, p.Nick}})
			}
			return false
		})
	})
	return all
}

// absenceNote explains why a user will not see a message in a place now. The note is "" if the user will see the
// message. It also returns the messages posted in that place while the user was absent, going back at most
// noteRepeatInterval.
func (a Actor) absenceNote(st *fsm.State, place string, r mentionCandidate) (note string, recent []history.Message) {
	recent = st.History().Last(place, noteLookback)
	since := func(is func(history.Message) bool) []history.Message {
		if i := slices.IndexFunc(recent, func(m history.Message) bool { return is(m) && id.Duration(st.Clock()-m.Wall) < noteRepeatInterval }); i >= 0 {
			return recent[i:]
		}
		return nil
	}
	p, _ := st.Users().Get(r.ID)
	_, _, private := room.Partners(place)
	if !private && !st.Rooms().In(place, r.ID) {
		return a.outsiderNote(st, place, r.User), nil // always warn, because nothing alerts the user
	}
	if len(st.Lease().Owned(r.ID)) == 0 {
		n, _ := nick.Parse(r.Nick)
		if st.Lease().Nick(n.Key).State != lease.Free || (!r.addressed && st.Time().Sub(p.LastSeen) > longAbsence) {
			return "", nil
		}
	}
	if lookup.IsLockedOut(st, r.ID) {
		if r.addressed {
			recent = nil // always warn, because the user never gets the message
		}
		return a.noAccessText(r.Nick), since(func(history.Message) bool { return true })
	}
	if !lookup.Connected(st, r.ID) {
		return a.Lang.Text("%s disconnected at %s and is offline.", r.Nick, a.FormatDayAndTime(p.LastSeenWall)), since(func(m history.Message) bool { return m.Wall > p.LastSeenWall })
	}
	if away, is := a.VisibleAbsence(st, r.ID); is {
		if st.Profiles().OfUser(a.Who).Ignoring(r.ID) {
			away.Text = ""
		}
		return a.Lang.Text("%s is %s", r.Nick, away.TextWithReason()), since(func(m history.Message) bool { return m.ID.Index > away.Index })
	}
	return "", nil
}

// outsiderNote says whether a user who is not in a room can still see a message there. A first entry lists the recent
// mentions.
func (a Actor) outsiderNote(st *fsm.State, place string, u User) string {
	switch r, _ := st.Rooms().Room(place); {
	case r.Retention == room.RetainNothing:
		return a.Lang.Text("%s is not in %s and will not see this.", u.Nick, place)
	case readerStatus(st, place, u.ID) == record.ReaderInvited:
		return a.Lang.Text("%s is invited to %s, and can read its history after joining.", u.Nick, place)
	case r.Private:
		return a.Lang.Text("%s is not in %s and will not see this unless they are invited.", u.Nick, place)
	}
	return a.Lang.Text("%s is not in %s and will not see this unless they join.", u.Nick, place)
}

// hasEarlierMention reports whether the actor has already mentioned a user in one of the recent messages. The message
// that was just edited or posted does not count as an earlier mention. If edited is zero, that message is taken to be
// the actor's latest mention.
func (a Actor) hasEarlierMention(recent []history.Message, edited id.Event, mentionsUser func(*history.Message) bool) bool {
	skipsLast := edited.IsZero()
	for i := len(recent) - 1; i >= 0; i-- {
		if m := &recent[i]; m.From == a.Who && m.ID != edited && mentionsUser(m) {
			if !skipsLast {
				return true
			}
			skipsLast = false
		}
	}
	return false
}

// directMessageNote returns the note to show after the actor has sent a direct message. If the recipient is on the
// actor's ignore list, a warning about the ignore list follows every message.
func (a Actor) directMessageNote(to lease.Status) string {
	note, recent := "", []history.Message(nil)
	place := room.Conversation(a.Who, to.Owner)
	a.View(func(st *fsm.State) {
		note, recent = a.absenceNote(st, place, mentionCandidate{User{to.Owner, to.Display}, true})
		if !lookup.Connected(st, to.Owner) && !lookup.IsLockedOut(st, to.Owner) {
			note = a.Lang.Text("%s is offline and will see this at the next login.", to.Display)
		}
	})
	if a.hasEarlierMention(recent, id.Event{}, func(*history.Message) bool { return true }) {
		note = ""
	}
	return cmp.Or(a.IgnoredRecipientNote(to.Owner, to.Display), note)
}

// IgnoredRecipientNote returns a warning that the actor ignores the recipient of a direct message and will not see a
// reply. It returns "" if the recipient is not ignored.
func (a Actor) IgnoredRecipientNote(who id.Identity, name string) (text string) {
	a.View(func(st *fsm.State) {
		if st.Profiles().OfUser(a.Who).Ignoring(who) {
			text = a.Lang.Text("You ignore %s and will not see an answer. /unignore %s ends that.", name, name)
		}
	})
	return text
}

// NoAccessNote returns a warning that the allowlist locks a user out, or "" if the user has access.
func (a Actor) NoAccessNote(who User) (note string) {
	a.View(func(st *fsm.State) {
		if lookup.IsLockedOut(st, who.ID) {
			p, _ := st.Users().Get(who.ID)
			note = a.noAccessText(cmp.Or(who.Nick, p.Nick))
		}
	})
	return note
}

func (a Actor) noAccessText(name string) string {
	return a.Lang.Text("%s has no access to this server and will not see this, unless an operator lets them in.", name)
}
