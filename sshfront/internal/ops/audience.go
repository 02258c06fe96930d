package ops

import (
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/sshfront/internal/past"
	"moniker/sshfront/lang"
)

// Target records what the writer of a line saw when they began it. A message that arrives later does not change what the
// line means. With the zero Target all messages count.
type Target struct {
	Pick  id.Event // the message that the user has picked; text is a reply to it
	Whole bool     // the prompt was filled with the text of Pick, so all after /edit is the new text
	Shown id.Event // up to which event the terminal had shown messages

	// These are the lowest messages of their kinds on the screen, which mixes all places.
	Own     id.Event // by the user
	Other   id.Event // by another user
	Private id.Event // by another user, in a conversation

	PrivateRoom id.Event // the event by which the user joined the prompt's room, if that was private
}

// Picked reports whether the user has picked a message.
func (t Target) Picked() bool { return !t.Pick.IsZero() }

// missed reports whether an event came after the line was begun.
func (t Target) missed(e id.Event) bool { return !t.Shown.IsZero() && e.After(t.Shown) }

// Screen is what a terminal knows about the line that it runs.
type Screen struct {
	Target  Target
	Sent    id.Event // the last message that this terminal has sent
	Deleted id.Event // the last deletion in the place that another session has made
	Wrote   Wrote    // the newest private message that the terminal has shown

	Seen func(place string) id.Event // returns the newest message that it has shown of a place; may be nil
}

// Wrote is who wrote a private message, and when.
type Wrote struct {
	From id.Identity
	Nick string
	At   id.Event
}

// doubt returns a refusal after which the text returns to its writer.
func doubt(format string, args ...any) *Refusal {
	r := refuse(fsm.NotTheirs, format, args...)
	r.Doubt = true
	return r
}

// PrivateRoom identifies a private room by the event in which a user has joined it. It returns zero for other places.
func PrivateRoom(st *fsm.State, place string, who id.Identity) id.Event {
	if r, _ := st.Rooms().Room(place); !r.Private {
		return id.Event{}
	}
	return Joined(st, place, who)
}

// checkStillPrivate refuses text for a room that was private when its writer began it.
func (a Actor) checkStillPrivate() (err error) {
	was := a.Target.PrivateRoom
	if was.IsZero() {
		return nil
	}
	a.View(func(st *fsm.State) {
		if Joined(st, a.Place, a.Who) == was && PrivateRoom(st, a.Place, a.Who) != was {
			err = doubt("Not sent, because %s was opened to everybody while you typed.", a.Place)
		}
	})
	return err
}

// checkSameOwner returns a question if a person at a terminal may mean an earlier owner of a name. act tells the questions apart.
func (a Actor) checkSameOwner(act string, now lease.Status) error {
	question := act + now.Token.String()
	if !a.mustAsk(question) || a.Target.Shown.IsZero() {
		return nil
	}
	inDoubt := fsm.Query(a.View, func(st *fsm.State) bool { return a.mayMeanEarlierOwner(st, now) })
	if !inDoubt {
		return nil
	}
	r := doubt("The name %s has a new owner, with the key %s. If you mean that user, enter the line again.", now.Display, id.Short(now.Owner))
	r.Question = question
	return r
}

// mayMeanEarlierOwner reports whether a name has changed its owner since the line was begun, or since the actor's last
// private message from or to that name.
func (a Actor) mayMeanEarlierOwner(st *fsm.State, now lease.Status) bool {
	earlier := map[id.Identity]bool{}
	for _, entry := range st.OwnerLog().Of(now.Key) {
		if entry.Identity == now.Owner || entry.Identity == a.Who || entry.Identity == "" {
			continue
		}
		if a.Target.missed(entry.ID) {
			return true
		}
		earlier[entry.Identity] = true
	}
	if strings.EqualFold(a.Wrote.Nick, now.Display) && a.Wrote.From != now.Owner { // the log forgets erased users
		earlier[a.Wrote.From] = true
	}
	if len(earlier) == 0 {
		return false
	}
	withOwner := a.lastTalk(st, now.Owner, now.Display)
	for who := range earlier {
		known := who == a.Wrote.From || a.hasTalkedTo(st, who)
		if known && !withOwner.After(a.lastTalk(st, who, now.Display)) {
			return true
		}
	}
	return false
}

// lastTalk returns the last recent message that the actor had seen of their conversation with a user under a name, or zero.
func (a Actor) lastTalk(st *fsm.State, who id.Identity, name string) id.Event {
	for _, m := range slices.Backward(st.History().Last(room.Conversation(a.Who, who), fsm.AmendBack)) {
		theirs := m.Nick
		if m.From == a.Who {
			theirs = m.ToNick
		}
		if a.hasSeen(&m) && strings.EqualFold(theirs, name) {
			return m.ID
		}
	}
	return id.Event{}
}

// hasSeen reports whether a message came before the line was begun, or was sent by the terminal itself.
func (a Actor) hasSeen(m *history.Message) bool {
	return !a.Target.missed(m.ID) || (m.From == a.Who && !m.ID.After(a.Sent))
}

// LastWriter returns a name of the user who had last written to the actor in private when the line was begun.
func (a Actor) LastWriter() (to lease.Status, err error) {
	last, found := a.lastPrivateMessage()
	if !found {
		return to, refuse(fsm.NotThere, "Nobody has written to you in private yet. To begin: /msg NAME TEXT")
	}
	if last.ID == "" {
		return to, refuse(fsm.NotThere, "The last private message to you is gone. To write to a user: /msg NAME TEXT")
	}
	a.View(func(st *fsm.State) { to, found = NameOf(st, last.ID, last.Name) })
	if !found {
		return to, a.refuseGone(last, lang.New("You cannot reply to %s, who no longer has a name. To write to another user: /msg NAME TEXT", last.Name))
	}
	return to, nil
}

// lastPrivateMessage returns the writer of the last private message on the screen, or else of the last one in the history.
// It passes over ignored users. The writer is zero if the message on the screen has been erased.
func (a Actor) lastPrivateMessage() (writer User, found bool) {
	seen := a.Target.Private
	if !a.Person {
		seen = a.Wrote.At
	}
	if !seen.IsZero() {
		writer = User{a.Wrote.From, a.Wrote.Nick}
		if seen != a.Wrote.At {
			row, _ := a.find(seen)
			writer = User{row.From, row.Nick}
		}
		if own := a.Profile(); !own.Ignoring(writer.ID) {
			return writer, true
		}
	}
	q := past.Query{Conversations: true, Match: func(r *archival.Row) bool { return r.From != a.Who }}
	if !a.Target.Shown.IsZero() {
		q.Before = a.Target.Shown.Next()
	}
	row, found := a.past().First(q)
	return User{row.From, row.Nick}, found
}

// find returns a message of any place of the actor, also of an ignored user.
func (a Actor) find(at id.Event) (archival.Row, bool) {
	reader := a.past()
	reader.Ignored = true
	recent := reader
	recent.Archive = nil
	if row, found := recent.Find("", at); found {
		return row, true
	}
	return reader.Find("", at)
}

// Choice names a message of the actor's place by counting back from the last one.
type Choice struct {
	N        int         // 1 is the last one
	Author   id.Identity // empty: any user whom the actor does not ignore
	NotOwn   bool        // the actor's messages do not count
	Contains string      // a part of its text
	Harmless bool        // the caller only shows the message, so no doubt matters

	Fewer func(found int) *lang.Phrase // returns the refusal if there are fewer than N; may be nil
}

// counts returns a function that reports whether a message counts for a choice.
func (a Actor) counts(c Choice) func(*history.Message) bool {
	own := a.Profile()
	return func(m *history.Message) bool {
		switch {
		case !a.hasSeen(m), !strings.Contains(m.Text, c.Contains):
			return false
		case c.Author != "":
			return m.From == c.Author
		}
		return !own.Ignoring(m.From) && !(c.NotOwn && m.From == a.Who)
	}
}

// Picked returns the message that the actor has picked.
func (a Actor) Picked() (m history.Message, err error) {
	m = a.recentMessage(a.Target.Pick)
	if m.Deleted() {
		return m, refuse(fsm.NotThere, "The message that you picked is not here any more.")
	}
	return m, nil
}

// Choose returns the message of a choice. It refuses if the actor may mean a message of another place on their screen.
func (a Actor) Choose(c Choice) (history.Message, error) {
	m, err := a.nthLast(c)
	if c.Harmless {
		return m, err
	}
	rival, found := a.rivalOf(c, m.ID)
	switch there := a.In(rival.Place); {
	case !found, err != nil && rival.Place == "":
		return m, err
	case there.With != "" && rival.From == a.Who:
		return m, doubt("Nothing was changed. You may mean your message to %s: /query %[1]s first, or pick a message here with Alt-Up.", there.With)
	case there.With != "":
		return m, doubt("Nothing was changed. You may mean the private message of %s: /query %[1]s first, or pick a message here with Alt-Up.", there.With)
	case room.Valid(rival.Place):
		return m, doubt("Nothing was changed. You may mean a message in %s: /join %[1]s first, or pick a message here with Alt-Up.", rival.Place)
	}
	return m, doubt("Nothing was changed. You may mean a message that is gone or elsewhere. Pick a message here with Alt-Up.")
}

// rivalOf returns a message of another place that fits a choice, and is below the chosen one on the screen. The row is
// zero if the screen has a message that cannot be read any more.
func (a Actor) rivalOf(c Choice, chosen id.Event) (archival.Row, bool) {
	lowest := a.Target.Other
	if c.Author == a.Who {
		lowest = a.Target.Own
		if a.Person && (a.Target.missed(a.Sent) || lowest.IsZero()) { // the line was typed ahead
			lowest = a.Sent
		}
	}
	if lowest.IsZero() || lowest == chosen {
		return archival.Row{}, false
	}
	counts := a.counts(c)
	isRival := func(r *archival.Row) bool { return r.Place != a.Place && !r.Deleted() && counts(&r.Message) }
	row, kept := a.find(lowest)
	switch {
	case !a.Person:
		return row, isRival(&row)
	case !kept || isRival(&row):
		return row, true
	case chosen.IsZero(), c.N == 1 && !row.Deleted() && counts(&row.Message): // the lowest one is here, and fits
		return row, false
	}
	onScreen := func(r *archival.Row) bool {
		return r.To != "" || (r.From == a.Who && a.Seen != nil && !r.ID.After(a.Seen(r.Place)))
	}
	match := func(r *archival.Row) bool { return isRival(r) && onScreen(r) }
	if newer, found := a.past().First(past.Query{Everywhere: true, After: chosen, Match: match}); found {
		return newer, true
	}
	return row, false
}

// nthLast returns the message of a choice. Deleted messages do not count.
func (a Actor) nthLast(c Choice) (history.Message, error) {
	counts, found := a.counts(c), 0
	for _, m := range slices.Backward(a.recentMessages()) {
		switch {
		case !counts(&m):
		case !m.Deleted():
			found++
			if found == c.N {
				return m, nil
			}
		case a.Target.missed(a.Deleted): // the user may have meant this one
			return m, refuse(fsm.NotThere, "Not done, because a message was deleted while you typed. Alt-Up picks the one that you mean.")
		}
	}
	if c.Fewer == nil {
		return history.Message{}, refuse(fsm.NotThere, "Only %s in %s can be found.", lang.Count(found, "message"), a.Title())
	}
	return history.Message{}, &Refusal{Code: fsm.NotThere, Phrase: c.Fewer(found)}
}

// recentMessages returns the messages of the actor's place that can still be changed, oldest first.
func (a Actor) recentMessages() []history.Message {
	return fsm.Query(a.View, func(st *fsm.State) []history.Message { return st.History().Last(a.Place, fsm.AmendBack) })
}
