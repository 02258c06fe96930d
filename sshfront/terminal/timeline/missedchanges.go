package timeline

import (
	"cmp"
	"slices"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/turn"
	"moniker/sshfront/chat/chathistory"
	"moniker/sshfront/terminal/reading"
	"moniker/sshfront/terminal/screen"
	"moniker/sshfront/text/fsmtime"
	"moniker/sshfront/text/lang"
)

const (
	maxOtherPlaceLookups = 50 // maximum number of messages from other places whose versions are looked up at once
	maxDeletionLines     = 3  // if one author has more deleted messages than this in one place, the deletions are summarized in a single line
)

// missedChanges holds the changes to earlier messages that happened while the terminal was not showing their places.
type missedChanges struct {
	messages    []archival.Row // edited or deleted messages, and the user's own messages with reactions
	timeUnknown bool           // the time of some changes is unknown, so the user may have seen them already
	topic       room.Topic     // the new topic; zero if the terminal has already shown it
	shownUpTo   screen.Marks   // for each place, the last event that these changes cover
	fold        bool           // long messages are folded
}

func (c *missedChanges) hasChanges() bool { return len(c.messages) > 0 || c.topic.Nick != "" }

// changeQuery selects missed changes.
type changeQuery struct {
	knownUpTo screen.Marks      // the places to search, each with the last event that the user knows of
	printing  map[id.Event]bool // messages that the caller is about to print with their current text
	login     bool              // this is a new login, so the terminal has no earlier output
}

// SetFocus turns focus mode on or off. Turning it off shows the message changes that it had hidden.
func (t *Timeline) SetFocus(on bool) {
	t.CatchUp()
	t.Focus = on
	c := t.findChanges(t.user.Client().HistoryReader(), changeQuery{knownUpTo: t.otherPlacesToCatchUp(id.Event{})}, t.lastConsumedEvent())
	t.showChanges(&c, reading.Requested)
	t.reading.ReadChanges()
	t.reading.KeepRoomForNextLogin()
}

// findRecapChanges returns the missed changes to messages that the recap does not print itself.
func (t *Timeline) findRecapChanges(r *recap) missedChanges {
	q := changeQuery{printing: map[id.Event]bool{}, login: r.kind == arrivalLogin}
	for i := range r.lines {
		q.printing[r.lines[i].ID] = true
	}
	if r.kind == arrivalAfterAbsence {
		for _, hit := range r.forUser {
			q.printing[hit.ID] = true
		}
	}
	if q.login {
		for _, p := range r.unread {
			q.knownUpTo = append(q.knownUpTo, screen.Mark{Place: p.Name, At: p.Read})
		}
	} else {
		here := cmp.Or(t.reading.LastViewed(t.Place), t.reading.LocalPosition(t.Place), r.unread[0].Read)
		q.knownUpTo = t.otherPlacesToCatchUp(r.resumeAfter).WithReadPosition(t.Place, here)
	}
	c := t.findChanges(t.user.Client().HistoryReader().SkipArchiveIfUnavailable(r.missing), q, t.LastShownEvent())
	// Only a resumed terminal needs a topic notice. After a login or a switch, the room's description shows the topic.
	if topic := t.takeChangedTopic(); r.kind.isResume() {
		c.topic = topic
	}
	return c
}

// showChangesInGap shows the changes that the feed reader missed in the gap that follows the given event.
func (t *Timeline) showChangesInGap(reader chathistory.Reader, after id.Event) {
	c := t.findChanges(reader, changeQuery{knownUpTo: t.otherPlacesToCatchUp(after).WithReadPosition(t.Place, after)}, t.gapEnd)
	c.topic = t.takeChangedTopic()
	t.showChanges(&c, reading.Unasked)
}

// findChanges returns the changes that match q, at least up to the given end event. The state records whether a
// message has ever changed, but only the archive records when. If the archive cannot supply the time, every changed
// message is included.
func (t *Timeline) findChanges(reader chathistory.Reader, q changeQuery, end id.Event) (c missedChanges) {
	end = end.Previous() // Stop one event early, so that KeepRoomForNextLogin can still give the current room a newer read position than any other place.
	var here, elsewhere []chathistory.Ref
	for _, f := range q.knownUpTo {
		for _, m := range t.changedMessageIDs(f.Place, t.changeCandidates(reader, f), q.login) {
			switch ref := (chathistory.Ref{Place: f.Place, ID: m}); {
			case m.After(f.At) || q.printing[m]:
				c.shownUpTo = c.shownUpTo.WithReadPosition(f.Place, end)
			case f.Place == t.Place:
				here = append(here, ref)
			default:
				elsewhere = append(elsewhere, ref)
			}
		}
	}
	slices.SortFunc(elsewhere, func(a, b chathistory.Ref) int { return a.ID.Compare(b.ID) })
	reader.Versions = true
	stored, _ := reader.Get(append(elsewhere[max(0, len(elsewhere)-maxOtherPlaceLookups):], here...)...)
	for _, m := range stored {
		unsure := m.Version == m.ID
		if unsure || m.Version.After(q.knownUpTo.LastShown(m.Place)) {
			c.messages = append(c.messages, m)
			c.timeUnknown = c.timeUnknown || unsure
			c.shownUpTo = c.shownUpTo.WithReadPosition(m.Place, end)
		}
	}
	return c
}

// changeCandidates returns the messages of a place that must be checked for missed edits, deletions and reactions.
// They are the most recent messages up to the last event that the user knows of, plus any newer messages in memory.
// The result may share memory with the state.
func (t *Timeline) changeCandidates(reader chathistory.Reader, known screen.Mark) (last []history.Message) {
	newer, cut := 0, false
	t.host.View(func(st *fsm.State) {
		if t.user.Client().Reads(st, known.Place) {
			newer = len(st.History().After(known.Place, known.At))
			last = st.History().Last(known.Place, newer+maxPrinted)
			cut = len(last) < newer+maxPrinted && st.MayHaveEvictedMessages(known.Place, id.Event{})
		}
	})
	if known.Place != t.Place || newer == 0 || !cut {
		return last
	}
	// The newer messages may have evicted the older ones from memory.
	older, _ := reader.Open(chathistory.Query{Places: chathistory.FullHistorySpans(known.Place), Before: known.At.Next()}).Next(chathistory.Budget{Rows: maxPrinted})
	slices.Reverse(older)
	return append(chathistory.Messages(older), last[len(last)-newer:]...)
}

// changedMessageIDs returns the IDs of the given messages that have ever changed in a way that concerns the user. If
// login is true, the user's own messages are excluded.
func (t *Timeline) changedMessageIDs(place string, last []history.Message, login bool) (all []id.Event) {
	who := t.identity()
	for i := range last {
		m := &last[i]
		changed := m.Edited || m.Deleted()
		if m.From == who {
			changed = !login && (changed || len(chathistory.VisibleReactions(m.Reactions, t.screen.Prefs.Profile)) > 0)
		}
		if changed && t.shouldShowChanges(place, m) {
			all = append(all, m.ID)
		}
	}
	return all
}

// showChanges prints missed changes. They count as read only after ReadChanges is called.
func (t *Timeline) showChanges(c *missedChanges, cause reading.Cause) {
	for _, m := range c.shownUpTo {
		t.reading.ChangeShown(m.Place, m.At)
	}
	switch {
	case c.timeUnknown:
		t.screen.ShowMarker(t.screen.Text("may have changed meanwhile"))
	case c.hasChanges():
		t.screen.ShowMarker(t.screen.Text("changed meanwhile"))
	}
	before := t.target
	var edited, deleted []displayMessage
	for _, m := range c.messages {
		p := displayMessage{place: m.Place, Message: m.Message, edited: t.screen.FormatTime(m.Wall), fold: c.fold}
		switch {
		case p.Deleted():
			deleted = append(deleted, p)
			if p.place == t.Place {
				t.LastDeletion = t.lastConsumedEvent()
			}
		case !p.Edited:
			t.showReactions(&p)
		default:
			if cause == reading.Requested {
				t.alerter.add(p.ID) // Prevent the message from ringing the bell.
			}
			t.showMessage(&p)
			edited = append(edited, p)
		}
	}
	t.restoreLastShown(before, edited)
	if cause == reading.Unasked {
		t.recordPrinted(edited, cause)
	}
	t.showDeleted(deleted)
	if c.topic.Nick != "" {
		e := turn.Event{Kind: turn.TopicSet, Place: t.Place, Identity: c.topic.By, Nick: c.topic.Nick, Text: c.topic.Text}
		t.showNotice(&e, id.Session{})
	}
}

// showReactions shows all reactions to a message in one line.
func (t *Timeline) showReactions(p *displayMessage) {
	e := turn.Event{Place: p.place, Of: p.ID, ToNick: p.Nick, Wall: fsmtime.FromTime(t.screen.Now())}
	for _, r := range p.Reactions {
		for _, who := range r.Who {
			t.host.View(func(st *fsm.State) {
				person, _ := st.Users().Get(who)
				e.Text, e.Nick = r.Text, cmp.Or(person.Nick, "?")
			})
			t.screen.AddReaction(&e, p.Text)
		}
	}
	t.screen.FlushReactions()
}

// showDeleted shows a notice, with the place, for each deleted message. Many deletions for the same author are
// summarized in one line.
func (t *Timeline) showDeleted(all []displayMessage) {
	count := map[room.Participant]int{}
	for _, p := range all {
		count[room.Participant{Place: p.place, Who: p.From}]++
	}
	s := t.screen
	for _, p := range all {
		author := room.Participant{Place: p.place, Who: p.From}
		switch n := count[author]; {
		case n > maxDeletionLines:
			s.ShowSystem(s.Text("%s: %s of %s are deleted, the first from %s", t.placeTitle(p.place), lang.Count(n, "message"), p.Nick, s.FormatTime(p.Wall)), false)
			delete(count, author)
		case n > 0:
			s.ShowSystem(s.Text("%s: a message that %s sent at %s is deleted", t.placeTitle(p.place), p.Nick, s.FormatTime(p.Wall)), false)
		}
	}
}
