package ops

import (
	"cmp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/sshfront/internal/lookup"
	"moniker/sshfront/internal/mention"
	"moniker/sshfront/internal/online"
	"moniker/sshfront/nick"
	"moniker/sshfront/render"
)

// The author of a message gets a note about each user for whom it is meant and who does not see it now.
// Whether the author has had that note follows from the history, so it is the same on every node and
// for every way in. No note depends on what the other user ignores, or wants to be notified of.

const (
	maxNotes     = 3             // after one message
	maxNoted     = 10            // users for whom one message searches the history
	maxAddressed = 64            // words of one message that are looked up as names
	maxSearched  = 1 << 19       // bytes of one message, times the members whose names are looked for
	noteBack     = 200           // messages in which an earlier mention is looked for
	notePause    = id.Hour       // without a mention, after which a note is repeated
	longGone     = 168 * id.Hour // after that, a member without a name has to be addressed
)

// reader is a user whom a message may be meant for.
type reader struct {
	User
	addressed bool // as in "bob:" or "@bob", or by a reply
}

// mentionNotes returns the notes for a message that the user has just posted to a room, or edited. Its ID
// is zero unless it was edited. before is the message before that edit, whose readers get no note.
func (a Actor) mentionNotes(m, before history.Message) string {
	var notes []string
	var noted []User
	present := a.presentHere()
	var search render.MentionSearch // one for all readers, so that they share its bound
	for _, r := range a.readersOf(m) {
		same := func(u User) bool { return u.ID == r.ID || u.Name == r.Name }
		meant := func(m *history.Message) bool { return m.Answers == r.ID || search.In(m.Text, m.Verbatim, present) }
		search.Name, search.Rivals = r.Name, mention.Rivals{View: a.View, Of: r.ID}
		if r.ID == a.Who || slices.ContainsFunc(noted, same) || !meant(&m) || meant(&before) {
			continue
		}
		note, said := "", []history.Message(nil)
		a.View(func(st *fsm.State) { note, said = a.missing(st, a.Place, r) })
		if note == "" {
			continue
		}
		if !a.repeats(said, m.ID, meant) {
			notes = append(notes, note)
		}
		noted = append(noted, r.User)
		if len(noted) == maxNoted {
			break
		}
	}
	if len(notes) > maxNotes {
		notes = append(notes[:maxNotes], a.Lang.Text("More of the users whom you mention are not here. /names shows who is."))
	}
	return strings.Join(notes, "\n")
}

// presentHere returns a function that reports whether a name belongs to a member of the actor's room.
func (a Actor) presentHere() func(name string) bool {
	return func(name string) bool {
		return fsm.Query(a.View, func(st *fsm.State) bool { return mention.Present(st, a.Place, name) })
	}
}

// readersOf returns the users whom a message answers or addresses, and then the members of the room under
// each of their names. It leaves the members out if they are too many.
func (a Actor) readersOf(m history.Message) (all []reader) {
	addressed := addressedNames(m.Text)
	a.View(func(st *fsm.State) {
		if p, known := st.People().Get(m.Answers); known {
			all = append(all, reader{User{m.Answers, p.Nick}, true})
		}
		for _, n := range addressed {
			if has, found := lookup.OwnerQuickly(st, n); found {
				all = append(all, reader{User{has.Owner, has.Display}, true})
			} else if was, ok := lastOwner(st, n.Key); ok && leftAs(st, was) {
				if shares, _ := a.sharedRoom(st, was.ID); shares {
					all = append(all, reader{was, true})
				}
			}
		}
		if n := st.Rooms().Size(a.Place); n > MembersPerLock || n*len(m.Text) > maxSearched {
			return
		}
		for _, who := range st.Rooms().Crowd(a.Place) {
			keys := st.Lease().Owned(who)
			for _, key := range keys {
				all = append(all, reader{User: User{who, st.Lease().Row(key).Display}})
			}
			if len(keys) == 0 {
				p, _ := st.People().Get(who)
				all = append(all, reader{User: User{who, p.Nick}})
			}
		}
	})
	return all
}

// addressedNames returns what may be names before the colon that ends the beginning of a text, and after
// each @.
func addressedNames(text string) (all []lease.Nick) {
	tried := 0
	try := func(word string) {
		tried++
		if tried > maxAddressed {
			return
		}
		if n, err := nick.Parse(word); err == nil {
			all = append(all, lease.Nick(n))
		}
	}
	if end := strings.IndexAny(text, ":：\n"); end > 0 && text[end] != '\n' {
		for word := range strings.FieldsFuncSeq(text[:end], func(r rune) bool { return strings.ContainsRune(",，、", r) }) {
			try(strings.TrimSpace(word))
		}
	}
	for _, rest := range strings.Split(strings.ReplaceAll(text, "＠", "@"), "@")[1:] {
		last := ' '
		for i, r := range rest[:min(len(rest), nick.MaxBytes)] + " " {
			inName := unicode.In(r, unicode.L, unicode.N, unicode.M)
			if i > 0 && (!inName || r >= utf8.RuneSelf || last >= utf8.RuneSelf) { // some scripts have no blanks
				try(rest[:i])
			}
			last = r
			if !inName && !strings.ContainsRune("-_.", r) {
				break
			}
		}
	}
	return all
}

// missing returns why a reader does not see a message in a place now, or "". said are the last
// messages there since that is so, within notePause.
func (a Actor) missing(st *fsm.State, place string, r reader) (note string, said []history.Message) {
	said = st.History().Last(place, noteBack)
	since := func(is func(history.Message) bool) []history.Message {
		if i := slices.IndexFunc(said, func(m history.Message) bool { return is(m) && id.Duration(st.Clock()-m.Wall) < notePause }); i >= 0 {
			return said[i:]
		}
		return nil
	}
	p, _ := st.People().Get(r.ID)
	_, _, private := room.Partners(place)
	if !private && !st.Rooms().In(place, r.ID) {
		return a.Lang.Text("%s is not in %s and will not see this.", r.Name, place), nil // every time, because the message is lost
	}
	if len(st.Lease().Owned(r.ID)) == 0 {
		n, _ := nick.Parse(r.Name)
		if st.Lease().Name(n.Key).State != lease.Free || (!r.addressed && st.Time().Sub(p.Seen) > longGone) {
			return "", nil
		}
	}
	if online.NoAccess(st, r.ID) {
		if r.addressed {
			said = nil // every time, because the message is lost
		}
		return a.noAccess(r.Name), since(func(history.Message) bool { return true })
	}
	if !online.Connected(st, r.ID) {
		return a.Lang.Text("%s left at %s and is not connected.", r.Name, a.DayAndClock(p.Wall)), since(func(m history.Message) bool { return m.Wall > p.Wall })
	}
	if away, is := a.AbsenceFor(st, r.ID); is {
		if st.Profiles().Of(a.Who).Ignoring(r.ID) {
			away.Text = ""
		}
		return a.Lang.Text("%s is %s", r.Name, away.Full()), since(func(m history.Message) bool { return m.ID.Index > away.Index })
	}
	return "", nil
}

// repeats reports whether the user has written another message of said that is meant for a
// reader. edited is the message that the note is about. If it is zero, that is the user's last one.
func (a Actor) repeats(said []history.Message, edited id.Event, meant func(*history.Message) bool) bool {
	skipsLast := edited.IsZero()
	for i := len(said) - 1; i >= 0; i-- {
		if m := &said[i]; m.From == a.Who && m.ID != edited && meant(m) {
			if !skipsLast {
				return true
			}
			skipsLast = false
		}
	}
	return false
}

// partnerNote returns the note for a message that the user has just posted to the owner of a name. If
// the user ignores that one, it says so every time.
func (a Actor) partnerNote(to lease.Status) string {
	note, said := "", []history.Message(nil)
	place := room.Conversation(a.Who, to.Owner)
	a.View(func(st *fsm.State) {
		note, said = a.missing(st, place, reader{User{to.Owner, to.Display}, true})
		if !online.Connected(st, to.Owner) && !online.NoAccess(st, to.Owner) {
			note = a.Lang.Text("%s is not connected and will see this at the next login.", to.Display)
		}
	})
	if a.repeats(said, id.Event{}, func(*history.Message) bool { return true }) {
		note = ""
	}
	return cmp.Or(a.IgnoredNote(to.Owner, to.Display), note)
}

// IgnoredNote warns the author of a private message that they ignore its reader and will not
// see an answer. It is empty if they do not.
func (a Actor) IgnoredNote(who id.Identity, name string) (text string) {
	a.View(func(st *fsm.State) {
		if st.Profiles().Of(a.Who).Ignoring(who) {
			text = a.Lang.Text("You ignore %s and will not see an answer. /unignore %s ends that.", name, name)
		}
	})
	return text
}

// NoAccessNote says that the allowlist keeps a user out. It is empty if the user has access.
func (a Actor) NoAccessNote(who User) (note string) {
	a.View(func(st *fsm.State) {
		if online.NoAccess(st, who.ID) {
			p, _ := st.People().Get(who.ID)
			note = a.noAccess(cmp.Or(who.Name, p.Nick))
		}
	})
	return note
}

func (a Actor) noAccess(name string) string {
	return a.Lang.Text("%s has no access to this server and will not see this, unless an operator lets them in.", name)
}
