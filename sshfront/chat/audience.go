package chat

import (
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/sshfront/chat/chathistory"
	"moniker/sshfront/chat/lookup"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/text/lang"
)

// Target records what the user saw when they began typing a line, so that messages that arrive later do not change
// what the line refers to. With the zero Target, all messages count as seen.
type Target struct {
	Pick      id.Event // message that the user has selected; plain text replies to it
	Prefilled bool     // the prompt was prefilled with the selected message, so everything after /edit is the new text
	Shown     id.Event // last event that the terminal had shown

	// These fields identify the bottommost message of each kind on the screen, which mixes messages from all places.
	Lowest  id.Event // bottommost message of any kind
	Own     id.Event // bottommost message that the user posted
	Other   id.Event // bottommost message that another user posted
	Private id.Event // bottommost direct message from another user

	PrivateRoom id.Event // event by which the user joined the current room; set only if that room was private
}

// Picked reports whether the user has selected a message.
func (t Target) Picked() bool { return !t.Pick.IsZero() }

// isUnseen reports whether an event arrived after the user began typing the line.
func (t Target) isUnseen(e id.Event) bool { return !t.Shown.IsZero() && e.After(t.Shown) }

// Screen is the terminal state that is needed to interpret an input line.
type Screen struct {
	Target            Target
	LastSent          id.Event         // the last message that this terminal has sent
	LastDeletion      id.Event         // the last deletion in the place that another session has made
	LastDirectMessage DirectMessageRef // the newest direct message that the terminal has shown

	Seen func(place string) id.Event // returns the newest message shown for a place; may be nil
}

// DirectMessageRef identifies a direct message and its author.
type DirectMessageRef struct {
	From id.Identity
	Nick string
	At   id.Event
}

// ambiguousAudienceRefusal returns a Refusal with AmbiguousAudience set, which hands the text back to its author.
func ambiguousAudienceRefusal(format string, args ...any) *Refusal {
	r := newRefusal(fsm.NotTheirs, format, args...)
	r.AmbiguousAudience = true
	return r
}

// PrivateRoomJoinEvent returns the event by which a user joined a private room. The event distinguishes the room from
// other rooms that have had the same name. The result is zero if the place is not a private room.
func PrivateRoomJoinEvent(st *fsm.State, place string, who id.Identity) id.Event {
	if r, _ := st.Rooms().Room(place); !r.Private {
		return id.Event{}
	}
	return lookup.JoinEvent(st, place, who)
}

// CheckStillPrivate returns an error if the room was made public while the user was typing. No operation calls it,
// because package slash checks every typed line.
func (a Actor) CheckStillPrivate() (err error) {
	was := a.Target.PrivateRoom
	if was.IsZero() {
		return nil
	}
	a.View(func(st *fsm.State) {
		if lookup.JoinEvent(st, a.Place, a.Who) == was && PrivateRoomJoinEvent(st, a.Place, a.Who) != was {
			err = ambiguousAudienceRefusal("Not sent, because %s was opened to everybody while you typed.", a.Place)
		}
	})
	return err
}

// hasSeen reports whether a message arrived before the actor began typing, or was sent from this terminal.
func (a Actor) hasSeen(m *history.Message) bool {
	return !a.Target.isUnseen(m.ID) || (m.From == a.Who && !m.ID.After(a.LastSent))
}

// ReplyRecipient finds the last direct message that the actor received before they began typing, and returns a
// current nickname of its author.
func (a Actor) ReplyRecipient() (to lease.Status, err error) {
	last, found := a.lastDirectMessageAuthor()
	if !found {
		return to, newRefusal(fsm.NotThere, "Nobody has sent you a direct message yet. To begin: /msg NAME TEXT")
	}
	if last.ID == "" {
		return to, newRefusal(fsm.NotThere, "The last direct message to you is gone. To write to a user: /msg NAME TEXT")
	}
	a.View(func(st *fsm.State) { to, found = ReachableNick(st, last.ID, last.Nick) })
	if !found {
		return to, a.departedUserError(last, lang.New("You cannot reply to %s, who no longer has a nickname. To write to another "+
			"user: /msg NAME TEXT", last.Nick))
	}
	return to, nil
}

// lastDirectMessageAuthor returns the author of the last direct message on the screen, or else in the history. It
// skips ignored users. The author is zero if the message on the screen has been erased.
func (a Actor) lastDirectMessageAuthor() (writer User, found bool) {
	seen := a.Target.Private
	if !a.Kind.CanConfirm() {
		seen = a.LastDirectMessage.At
	}
	if !seen.IsZero() {
		writer = User{a.LastDirectMessage.From, a.LastDirectMessage.Nick}
		if seen != a.LastDirectMessage.At {
			row, _ := a.findMessage(seen)
			writer = User{row.From, row.Nick}
		}
		if own := a.Profile(); !own.Ignoring(writer.ID) {
			return writer, true
		}
	}
	q := chathistory.Query{Conversations: true, Match: func(r *archival.Row) bool { return r.From != a.Who }}
	if !a.Target.Shown.IsZero() {
		q.Before = a.Target.Shown.Next()
	}
	row, found := a.HistoryReader().First(q)
	return User{row.From, row.Nick}, found
}

// findMessage looks up a message by ID in all of the actor's places, including messages from ignored users.
func (a Actor) findMessage(at id.Event) (archival.Row, bool) {
	reader := a.ReaderWithIgnored()
	recent := reader
	recent.Archive = nil
	if row, found := recent.Find("", at); found {
		return row, true
	}
	return reader.Find("", at)
}

// MessageSelector selects a message in the actor's place by counting back from the newest message.
type MessageSelector struct {
	N           int         // 1 selects the newest matching message
	Author      id.Identity // if empty, any author whom the actor does not ignore matches
	SkipOwn     bool        // skip the actor's own messages
	Contains    string      // substring that the text must contain
	DisplayOnly bool        // the caller only displays the message, so skip the ambiguity check

	TooFewText func(found int) *lang.Phrase // returns the error text if fewer than N messages match; may be nil
}

// selectorFilter returns a function that reports whether a message meets the criteria of c.
func (a Actor) selectorFilter(c MessageSelector) func(*history.Message) bool {
	own := a.Profile()
	return func(m *history.Message) bool {
		switch {
		case !a.hasSeen(m), !strings.Contains(m.Text, c.Contains):
			return false
		case c.Author != "":
			return m.From == c.Author
		}
		return !own.Ignoring(m.From) && !(c.SkipOwn && m.From == a.Who)
	}
}

// SelectedMessage returns the message that the actor has selected.
func (a Actor) SelectedMessage() (m history.Message, err error) {
	m = a.recentMessage(a.Target.Pick)
	if m.Deleted() {
		return m, &Refusal{Code: fsm.NotThere, Phrase: texts.SelectionGone}
	}
	return m, nil
}

// ResolveMessage returns the message that c selects, and ignores those that arrived while the actor was typing. It
// refuses if the actor may instead mean a message from another place that is on their screen.
func (a Actor) ResolveMessage(c MessageSelector) (history.Message, error) {
	m, err := a.nthLastMessage(c)
	if c.DisplayOnly {
		return m, err
	}
	conflict, found := a.findConflictingMessage(c, m.ID)
	switch there := a.WithPlace(conflict.Place); {
	case !found, err != nil && conflict.Place == "":
		return m, err
	case there.PartnerNick != "" && conflict.From == a.Who:
		return m, ambiguousAudienceRefusal("Nothing was changed. You may mean your message to %s: /query %[1]s first, or select a "+
			"message with Alt-Up.", there.PartnerNick)
	case there.PartnerNick != "":
		return m, ambiguousAudienceRefusal("Nothing was changed. You may mean the direct message of %s: /query %[1]s first, or "+
			"select a message with Alt-Up.", there.PartnerNick)
	case room.Valid(conflict.Place):
		return m, ambiguousAudienceRefusal("Nothing was changed. You may mean a message in %s: /join %[1]s first, or select a "+
			"message with Alt-Up.",
			conflict.Place)
	}
	return m, ambiguousAudienceRefusal("Nothing was changed. You may mean a message that is gone or elsewhere. Select a message with Alt-Up.")
}

// findConflictingMessage returns a message that the actor may mean instead of the chosen message. Such a message also
// matches c, is from another place, and appears lower on the screen. The row is zero if the message on the screen can
// no longer be read.
func (a Actor) findConflictingMessage(c MessageSelector, chosen id.Event) (archival.Row, bool) {
	lowest := a.Target.Other
	if c.Author == a.Who {
		lowest = a.Target.Own
		if a.Kind.CanConfirm() && (a.Target.isUnseen(a.LastSent) || lowest.IsZero()) { // the line was typed ahead
			lowest = a.LastSent
		}
	}
	matches := a.selectorFilter(c)
	isConflict := func(r *archival.Row) bool { return r.Place != a.Place && !r.Deleted() && matches(&r.Message) }
	if lowest.IsZero() && !chosen.IsZero() && c.Author == a.Who && a.Kind.IsTerminal() { // an earlier login may still be on the screen
		return a.HistoryReader().First(chathistory.Query{Everywhere: true, After: chosen, Match: isConflict})
	}
	if lowest.IsZero() || lowest == chosen {
		return archival.Row{}, false
	}
	row, kept := a.findMessage(lowest)
	switch {
	case !a.Kind.CanConfirm():
		return row, isConflict(&row)
	case !kept || isConflict(&row):
		return row, true
	case chosen.IsZero(), c.N == 1 && !row.Deleted() && matches(&row.Message): // the bottommost message is in this place and matches
		return row, false
	}
	onScreen := func(r *archival.Row) bool {
		return r.To != "" || (r.From == a.Who && a.Seen != nil && !r.ID.After(a.Seen(r.Place)))
	}
	match := func(r *archival.Row) bool { return isConflict(r) && onScreen(r) }
	if newer, found := a.HistoryReader().First(chathistory.Query{Everywhere: true, After: chosen, Match: match}); found {
		return newer, true
	}
	return row, false
}

// nthLastMessage returns the Nth most recent message that matches c. It skips deleted messages.
func (a Actor) nthLastMessage(c MessageSelector) (history.Message, error) {
	matches, found := a.selectorFilter(c), 0
	for _, m := range slices.Backward(a.recentMessages()) {
		switch {
		case !matches(&m):
		case !m.Deleted():
			found++
			if found == c.N {
				return m, nil
			}
		case a.Target.isUnseen(a.LastDeletion): // the user may have meant the deleted message
			return m, newRefusal(fsm.NotThere, "Not done, because a message was deleted while you typed. Alt-Up selects the one that you mean.")
		}
	}
	if c.TooFewText == nil {
		return history.Message{}, newRefusal(fsm.NotThere, "Only %s in %s can be found.", lang.Count(found, "message"), a.PlaceTitle())
	}
	return history.Message{}, &Refusal{Code: fsm.NotThere, Phrase: c.TooFewText(found)}
}

// recentMessages returns the messages of the actor's place that can still be changed, oldest first.
func (a Actor) recentMessages() []history.Message {
	return fsm.Query(a.View, func(st *fsm.State) []history.Message { return st.History().Last(a.Place, fsm.AmendBack) })
}
