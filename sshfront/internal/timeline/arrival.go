package timeline

import (
	"slices"
	"strings"
	"time"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront/chat"
	"moniker/sshfront/fsmtime"
	"moniker/sshfront/internal/host"
	"moniker/sshfront/internal/texts"
	"moniker/sshfront/lang"
	"moniker/sshfront/render"
)

const (
	maxHere  = 40  // names listed
	maxCrowd = 500 // users in a room whose names are looked up
)

// Visit is what was known of the user before the session took its name.
type Visit struct {
	Known bool
	Left  id.Wall // when they left; zero if they are still connected, as far as is known
	Lost  bool    // they did not leave, but their node was lost
}

// occasion is why a user arrives in a place.
type occasion byte

const (
	login     occasion = iota // what other places have for the user is shown, too
	continued                 // likewise, and all since the terminal has last shown something
	returned                  // likewise, after an absence, so that what was written just before it counts as not seen
	moved                     // from another place
)

// continues reports whether the terminal shows its earlier lines.
func (o occasion) continues() bool { return o == continued || o == returned }

// arrival is what a user is shown who enters a place.
type arrival struct {
	here    []string // names of the users who are connected
	crowd   int      // how many users are in the room, if they are too many to list; else zero
	about   string   // the topic and the like; may be ""
	motd    setting.Motd
	news    []string // what happened to the user meanwhile, and invitations
	others  []otherTerminal
	grace   id.Duration
	kept    id.Duration // for how long the name is kept if it is registered; else zero
	backlog backlog
	at      host.Position // that fits all this
}

// otherTerminal is another session on the same name.
type otherTerminal struct {
	node   string
	since  id.Wall
	silent id.Duration // for how long its node has not been heard; zero: it is heard
}

// gather looks at a place as it is now.
func (t *Timeline) gather(place string, why occasion) (a arrival) {
	who := t.who()
	mine := t.user.Seat().Holds().Session
	l := t.screen.Prefs.Lang
	t.host.View(func(st *fsm.State) {
		a.at, a.grace = t.host.PositionOf(st), st.Settings().Span(setting.LeaseGrace)
		if st.Lease().Row(t.user.Name().Key).Registered {
			a.kept = st.Settings().Span(setting.RegistrationTTL)
		}
		a.motd = st.Settings().Motd()
		switch why {
		case login:
			a.news = slices.Concat(chat.NewsIn(l, st, who), chat.InvitationsIn(l, st, who))
		case returned:
			a.news = chat.InvitationsIn(l, st, who)
		}
		for _, n := range st.News(who) {
			t.barred[n.Place] = n.Barred // so that the end of the ban is shown
		}
		t.terminals.findPrograms(st, who)
		for _, sid := range texts.Terminals(st, st.Lease().Name(t.user.Name().Key).Live) {
			if row, _ := st.Lease().Session(sid); sid != mine {
				a.others = append(a.others, otherTerminal{texts.NodeOf(t.screen.Prefs.Lang, st, sid), row.Wall, chat.Silence(st, sid)})
			}
		}
		if !t.user.Client().Reads(st, place) { // it was closed a moment ago, and the session will move on
			a.backlog = t.backlogOf(st, "", why)
			return
		}
		a.backlog = t.backlogOf(st, place, why)
		if n := st.Rooms().Size(place); n > maxCrowd {
			a.crowd = n
		} else {
			a.here = chat.HereIn(l, st, place)
		}
		if r, is := st.Rooms().Room(place); is {
			a.about = chat.AboutIn(l, st, r)
		}
		if b, muted := st.Barred(place, ban.Mute, who); muted {
			a.about = below(a.about, texts.Muted(l, b, st.Time()))
		}
	})
	a.backlog.extend(t.user.Client().Past(), a.at.Event)
	return a
}

// arrive looks at the place of a user who has just got a name, and positions the reader.
// left is when they left, or zero.
func (t *Timeline) arrive(why occasion, left id.Wall) (arrival, recap) {
	t.LoadPrefs() // they may have changed since the session had a name
	t.Stop()
	a := t.gather(t.Place, why)
	t.reader.Seek(a.at)
	if why == returned && a.motd.Text != "" && a.motd.Wall > left {
		a.news = append(a.news, texts.MotdIn(t.screen.Prefs.Lang, a.motd.Nick, a.motd.Text))
	}
	if left != 0 {
		if note := t.user.Client().Past().ExplainAbsence(left, t.screen.Clock); note != nil {
			a.news = append(a.news, note.In(t.screen.Prefs.Lang))
		}
	}
	return a, t.recapOf(a.backlog, a.news)
}

// goLive shows what happens from now on, to a user who has been shown what was before.
func (t *Timeline) goLive(r *recap) {
	t.live = true
	rule := t.rule()
	t.countIn(r.unread, append(rule.Find(r.unread[r.inView:]), r.forUser...), t.Past())
	t.screen.AskBackground()
}

// Welcome greets a user who has just logged in, and shows the last messages.
func (t *Timeline) Welcome(before Visit) {
	t.terminals.returned(before.Lost)
	cause := ByKey
	if !t.Past().IsZero() { // the session has lost its name, and may have got one by itself
		cause = ByItself
	}
	t.reading = reading{}
	a, r := t.arrive(login, before.Left)
	t.screen.Answer(t.greeting(&a, before))
	if a.motd.Text != "" {
		t.screen.Answer(texts.MotdIn(t.screen.Prefs.Lang, a.motd.Nick, a.motd.Text))
	}
	news := lang.New("%s you have not seen", r.count())
	if before.Left != 0 {
		news = lang.New("%s since you left at %s", r.count(), t.screen.Clock(before.Left))
	}
	t.showRecap(r, news, false, cause)
	if cause == ByKey {
		t.Keyed = t.Past()
	}
	t.goLive(&r)
}

func (t *Timeline) greeting(a *arrival, before Visit) string {
	s := t.screen
	name := t.user.Name().Display
	here := t.heading(a)
	switch {
	case len(a.others) == 1 && a.others[0].silent > 0:
		o := a.others[0]
		return s.Text("Welcome back, %s. %s Your terminal on %s: last heard %s ago.", name, here, o.node, texts.Lasted(o.silent))
	case len(a.others) == 1: // its node may have died a moment ago, so only the login is certain
		o := a.others[0]
		return s.Text("Welcome back, %s. You also logged in on %s at %s; both are you.", name, o.node, s.Clock(o.since)) + "\n" + here
	case len(a.others) > 1:
		return s.Text("Welcome back, %s. You also logged in at %d other terminals; all are you.", name, len(a.others)) + "\n" + here
	case t.who().Guest():
		return s.Text("Welcome, %s. You are a guest: the name is yours until you leave. With a key it would stay yours: %s", name, texts.MakeKey) + "\n" + here
	case before.Known:
		return s.Text("Welcome back, %s. %s", name, here)
	}
	zone := s.Zone()
	if !s.Prefs.Zoned {
		zone += s.Text(" (/set tz)")
	}
	if t.user.Actor().HasTeamName() {
		return s.Text("Welcome, %s. That is your name in the team. Times are %s. /help for more.", name, zone) + "\n" + here
	}
	if a.kept > 0 {
		return s.Text("Welcome, %s. The name is registered: it stays yours for %s after each visit, and others can write to you meanwhile. Times are %s. /help for more.",
			name, texts.Lasted(a.kept), zone) + "\n" + here
	}
	return s.Text("Welcome, %s. The name is yours while you are here and for %s after; it stays yours longer if you /register. Times are %s. /help for more.",
		name, texts.Lasted(a.grace), zone) + "\n" + here
}

// Continue shows a terminal what it has missed, below what it has shown before. absence is for how long
// the user was away, and zero if that was too short to mention. fromLostNode reports that the terminal
// has come from another node.
func (t *Timeline) Continue(absence time.Duration, fromLostNode bool) {
	t.terminals.returned(fromLostNode)
	why := continued
	away := ""
	left := id.Wall(0)
	if absence > 0 {
		why = returned
		away = render.Ago(absence)
		left = fsmtime.FromTime(t.screen.Now().Add(-absence))
	}
	t.reading.looked = t.reading.looked.With(t.Place, t.Past())
	_, r := t.arrive(why, left)
	for i := range r.lines[:r.old] { // the user's own, from another terminal
		t.message(&r.lines[i])
	}
	r.lines, r.old = r.lines[r.old:], 0
	news := r.count()
	if away != "" {
		news = lang.New("%s in the %s that you were away", news, lang.Span(away))
		if r.quiet() {
			t.screen.System(t.screen.Text("Back after %s. Nothing was said.", lang.Span(away)), false)
		}
	}
	t.showRecap(r, news, away != "", ByItself)
	t.goLive(&r)
}

// Enter goes to another room that the user is in, or to the conversation with a name. It reports
// false if the user may not read that any more. Otherwise it calls leaving first. Going to another
// place ends the focus.
func (t *Timeline) Enter(place, with string, cause Cause, leaving func()) bool {
	a := t.gather(place, moved)
	t.Look()
	if !t.user.Access.Reads(place) {
		return false
	}
	leaving()
	t.catchUp(a.at.Cursor) // so that the old place is shown to its end
	t.reading.looked = t.reading.looked.With(t.Place, t.Past())
	t.reading.unlisted.drop(t.Place, place)
	if a.at.Cursor >= t.reader.Position().Cursor {
		t.reader.Seek(a.at)
	}
	if t.user.Access.Reads(t.Place) {
		t.unread.places[t.Place] = unreadPlace{stale: true} // messages for the user may have stayed unread
	}
	delete(t.unread.places, place)
	t.unread.update()
	if with == "" {
		t.Where = InRoom(place)
	} else {
		t.Where = Where{Place: place, Room: t.Room, With: with}
	}
	t.screen.Answer(t.heading(&a))
	r := t.recapOf(a.backlog, nil)
	t.showRecap(r, lang.New("%s since you looked here last", r.count()), !t.reading.looked.Of(place).IsZero(), cause)
	if with == "" && r.news[0].Name == place { // an empty room counts as read, too, so that the next login begins in it
		t.readHere(a.at.Event)
	}
	t.FollowReads()
	return true
}

// Call returns what a slash command may know of the terminal and its place.
func (t *Timeline) Call() chat.Call {
	c := chat.CallOf(t.user.Actor())
	if t.user.Access.Reads(t.Place) { // otherwise no command may read anything there
		c.Place = t.Place
	}
	c.Room = t.Room
	c.With = t.With
	c.Focus = t.Focus
	c.Wrote = t.Wrote
	c.Seen = t.printedUpTo
	c.Read = t.ownReadAt
	c.Now, c.Searched = t.screen.Now(), t.Searched
	c.Deleted, c.Bookmark = t.Deleted, t.bookmark
	c.Lang = t.screen.Prefs.Lang
	c.Width = t.screen.Columns()
	c.Clock = t.screen.Clock
	return c
}

// heading says who is in the user's place, and what a room is about.
func (t *Timeline) heading(a *arrival) string {
	s := t.screen
	place := t.Place
	node := t.host.NodeName
	if t.With != "" {
		return s.Text("%s /query goes back to %s.", chat.Alone(t.Call()), t.Room)
	}
	if a.crowd > 0 {
		return below(s.Text("%s on %s, which %s people are in. /names shows who is here.", place, node, texts.Count(a.crowd)), a.about)
	}
	names := strings.Join(a.here[:min(len(a.here), maxHere)], s.Text(", "))
	if more := len(a.here) - maxHere; more > 0 {
		names = s.Text("%s and %s more", names, texts.Count(more))
	}
	return below(s.Text("%s on %s. Here: %s.", place, node, names), a.about)
}

// below joins two texts by a newline, unless one is "".
func below(text, more string) string {
	if text == "" || more == "" {
		return text + more
	}
	return text + "\n" + more
}
