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
	"moniker/sshfront/fsmtime"
	"moniker/sshfront/internal/past"
	"moniker/sshfront/internal/screen"
	"moniker/sshfront/lang"
)

const (
	maxElsewhere = 50 // messages of other places whose versions are looked up at once
	maxDeletions = 3  // of one author in one place that get a line each
)

// missedChanges has what happened to earlier lines while a terminal did not follow their places.
type missedChanges struct {
	rows    []archival.Row // edited, deleted, or the user's own with reactions
	unsure  bool           // the archive could not say when, so the user may know some of them
	topic   room.Topic     // zero if the terminal has shown it
	current screen.Marks   // up to which events the changes of places are shown, once these are
}

func (c *missedChanges) any() bool { return len(c.rows) > 0 || c.topic.Nick != "" }

// changeQuery selects missed changes.
type changeQuery struct {
	followed screen.Marks      // the places, and up to which event the user knows each
	printing map[id.Event]bool // messages that the caller prints with their present texts
	login    bool              // the terminal has no earlier lines
}

// SetFocus begins or ends a focus. Its end shows the changes that it has hidden.
func (t *Timeline) SetFocus(on bool) {
	t.CatchUp()
	t.Focus = on
	c := t.findChanges(t.user.Client().Past(), changeQuery{followed: t.followedElsewhere(id.Event{})}, t.passed())
	t.showChanges(&c, ByKey)
	t.readChanges()
	t.keepFirstRoom()
}

// changesOf returns the changes that a recap does not show by its messages.
func (t *Timeline) changesOf(r *recap) missedChanges {
	q := changeQuery{printing: map[id.Event]bool{}, login: r.why == login}
	for i := range r.lines {
		q.printing[r.lines[i].ID] = true
	}
	if r.why == returned {
		for _, hit := range r.forUser {
			q.printing[hit.ID] = true
		}
	}
	if q.login {
		for _, p := range r.unread {
			q.followed = append(q.followed, screen.Mark{Place: p.Name, At: p.Read})
		}
	} else {
		here := cmp.Or(t.reading.looked.Of(t.Place), t.Read.Of(t.Place), r.unread[0].Read)
		q.followed = t.followedElsewhere(r.past).With(t.Place, here)
	}
	c := t.findChanges(t.user.Client().Past().After(r.missing), q, t.Past())
	if topic := t.takeTopic(); r.why.continues() { // else the heading has it
		c.topic = topic
	}
	return c
}

// showLostChanges shows the changes among the events that the reader has lost after one.
func (t *Timeline) showLostChanges(reader past.Reader, after id.Event) {
	c := t.findChanges(reader, changeQuery{followed: t.followedElsewhere(after).With(t.Place, after)}, t.lost)
	c.topic = t.takeTopic()
	t.showChanges(&c, ByItself)
}

// findChanges returns the changes of a query, at least up to the event end. The state knows which messages have ever
// changed, and only the archive knows when. If it cannot say, all of them count.
func (t *Timeline) findChanges(reader past.Reader, q changeQuery, end id.Event) (c missedChanges) {
	end = end.Previous() // so that keepFirstRoom finds a later event
	var here, elsewhere []past.Ref
	for _, f := range q.followed {
		for _, m := range t.everChanged(f.Place, t.lastMessages(reader, f), q.login) {
			switch ref := (past.Ref{Place: f.Place, ID: m}); {
			case m.After(f.At) || q.printing[m]:
				c.current = c.current.With(f.Place, end)
			case f.Place == t.Place:
				here = append(here, ref)
			default:
				elsewhere = append(elsewhere, ref)
			}
		}
	}
	slices.SortFunc(elsewhere, func(a, b past.Ref) int { return a.ID.Compare(b.ID) })
	reader.Versions = true
	rows, missing := reader.Get(append(elsewhere[max(0, len(elsewhere)-maxElsewhere):], here...)...)
	if missing.NoArchive && q.login { // each login would repeat them
		return c
	}
	for _, row := range rows {
		unsure := row.Version == row.ID
		if unsure || row.Version.After(q.followed.Of(row.Place)) {
			c.rows = append(c.rows, row)
			c.unsure = c.unsure || unsure
			c.current = c.current.With(row.Place, end)
		}
	}
	return c
}

// lastMessages returns the messages of a place among which changes are looked for: the last ones up to a mark, and the
// newer ones that the state has. They may share memory with the state.
func (t *Timeline) lastMessages(reader past.Reader, known screen.Mark) (last []history.Message) {
	newer, cut := 0, false
	t.host.View(func(st *fsm.State) {
		if t.user.Client().Reads(st, known.Place) {
			newer = len(st.History().After(known.Place, known.At))
			last = st.History().Last(known.Place, newer+maxPrinted)
			cut = len(last) < newer+maxPrinted && st.HistoryCut(known.Place, id.Event{})
		}
	})
	if known.Place != t.Place || newer == 0 || !cut {
		return last
	}
	// The newer messages may have pushed the others out of the state.
	rows, _ := reader.Open(past.Query{Places: past.In(known.Place), Before: known.At.Next()}).Next(past.Budget{Rows: maxPrinted})
	slices.Reverse(rows)
	return append(past.Messages(rows), last[len(last)-newer:]...)
}

// everChanged returns those messages of a place that have a change for the user, of any time. A login has only the
// messages of other users.
func (t *Timeline) everChanged(place string, last []history.Message, login bool) (all []id.Event) {
	who := t.who()
	for i := range last {
		m := &last[i]
		changed := m.Edited || m.Deleted()
		if m.From == who {
			changed = !login && (changed || len(past.HeardReactions(m.Reactions, t.screen.Prefs.Row)) > 0)
		}
		if changed && t.follows(place, m) {
			all = append(all, m.ID)
		}
	}
	return all
}

// showChanges prints missed changes. They then wait for readChanges.
func (t *Timeline) showChanges(c *missedChanges, cause Cause) {
	for _, m := range c.current {
		t.reading.changes = t.reading.changes.With(m.Place, m.At)
	}
	switch {
	case c.unsure:
		t.screen.Marker(t.screen.Text("may have changed meanwhile"))
	case c.any():
		t.screen.Marker(t.screen.Text("changed meanwhile"))
	}
	before := t.sight
	var edited, deleted []post
	for _, row := range c.rows {
		p := post{place: row.Place, Message: row.Message, edited: t.screen.Clock(row.Wall)}
		switch {
		case p.Deleted():
			deleted = append(deleted, p)
			if p.place == t.Place {
				t.Deleted = t.passed()
			}
		case !p.Edited:
			t.showReactions(&p)
		default:
			if cause == ByKey {
				t.alerter.add(p.ID) // so that it does not ring
			}
			t.message(&p)
			edited = append(edited, p)
		}
	}
	t.afterListing(before, edited)
	if cause == ByItself {
		t.afterPrinting(edited, cause)
	}
	t.showDeleted(deleted)
	if c.topic.Nick != "" {
		e := turn.Event{Kind: turn.TopicSet, Place: t.Place, Identity: c.topic.By, Nick: c.topic.Nick, Text: c.topic.Text}
		t.showNotice(&e, id.Session{})
	}
}

// showReactions shows all reactions to a message in one line.
func (t *Timeline) showReactions(p *post) {
	e := turn.Event{Place: p.place, Of: p.ID, ToNick: p.Nick, Wall: fsmtime.FromTime(t.screen.Now())}
	for _, r := range p.Reactions {
		for _, who := range r.Who {
			t.host.View(func(st *fsm.State) {
				person, _ := st.People().Get(who)
				e.Text, e.Nick = r.Text, cmp.Or(person.Nick, "?")
			})
			t.screen.Reaction(&e, p.Text)
		}
	}
	t.screen.FinishReactions()
}

// showDeleted shows that messages are deleted, and names their places. Many of one author share a line.
func (t *Timeline) showDeleted(all []post) {
	count := map[room.Participant]int{}
	for _, p := range all {
		count[room.Participant{Place: p.place, Who: p.From}]++
	}
	s := t.screen
	for _, p := range all {
		author := room.Participant{Place: p.place, Who: p.From}
		switch n := count[author]; {
		case n > maxDeletions:
			s.System(s.Text("%s: %s of %s are deleted, the first from %s", t.titleOf(p.place), lang.Count(n, "message"), p.Nick, s.Clock(p.Wall)), false)
			delete(count, author)
		case n > 0:
			s.System(s.Text("%s: what %s said at %s is deleted", t.titleOf(p.place), p.Nick, s.Clock(p.Wall)), false)
		}
	}
}
