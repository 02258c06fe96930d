package timeline

import (
	"slices"
	"strconv"
	"strings"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/setting"
	"moniker/sshfront/chat"
	"moniker/sshfront/internal/host"
	"moniker/sshfront/internal/texts"
	"moniker/sshfront/lang"
	"moniker/sshfront/render"
)

const (
	maxRecap  = 20  // old messages shown to a user who enters a place
	maxMissed = 200 // shown to a terminal that continues, which should have no gap
	maxHere   = 40  // names listed
	maxCrowd  = 500 // users in a room whose names are looked up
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
	login     occasion = iota // new private messages are shown, too
	continued                 // likewise, and all since the terminal has last shown something
	moved                     // from another place
)

// arrival is what a user is shown who enters a place.
type arrival struct {
	here   []string // names of the users who are connected
	crowd  int      // how many users are in the room, if they are too many to list; else zero
	about  string   // the topic and the like; may be ""
	news   []string // the message of the day, what happened to the user meanwhile, and invitations
	others []otherTerminal
	grace  id.Duration
	recap  recap
	at     host.Position // that fits all this
}

// otherTerminal is another session on the same name.
type otherTerminal struct {
	node   string
	since  id.Wall
	silent id.Duration // for how long its node has not been heard; zero: it is heard
}

// gather looks at a place as it is now.
func (t *Timeline) gather(place string, why occasion) (a arrival) {
	who, mine := t.who(), t.user.Seat().Holds().Session
	t.host.View(func(st *fsm.State) {
		a.at, a.grace = t.host.PositionOf(st), st.Settings().Span(setting.LeaseGrace)
		if m := st.Settings().Motd(); m.Text != "" {
			a.news = append(a.news, chat.Motd(m.Nick, m.Text))
		}
		a.news = slices.Concat(a.news, chat.News(st, who), chat.Invitations(st, who))
		for _, n := range st.News(who) {
			t.barred[n.Place] = n.Barred // so that the end of the ban is shown
		}
		t.terminals.findPrograms(st, who)
		for _, sid := range texts.Terminals(st, st.Lease().Name(t.user.Name().Key).Live) {
			if row, _ := st.Lease().Session(sid); sid != mine {
				a.others = append(a.others, otherTerminal{texts.NodeOf(st, sid), row.Wall, chat.Silence(st, sid)})
			}
		}
		limit, shown := maxRecap, func(place string) id.Event { return readUpTo(st, place, who, t.Seen) }
		if why == continued { // what was read at another terminal is missing at this one
			limit, shown = maxMissed, func(string) id.Event { return t.Past() }
		}
		if !t.user.Client().Reads(st, place) { // it was closed a moment ago, and the session will move on
			a.recap = recapOf(st, "", who, shown, why != moved, limit)
			return
		}
		a.recap = recapOf(st, place, who, shown, why != moved, limit)
		if n := st.Rooms().Size(place); n > maxCrowd {
			a.crowd = n
		} else {
			a.here = chat.Here(st, place)
		}
		if r, is := st.Rooms().Room(place); is {
			a.about = chat.About(st, r)
		}
		if b, muted := st.Barred(place, ban.Mute, who); muted {
			a.about = below(a.about, texts.Muted(b, st.Time()))
		}
	})
	return a
}

// arrive looks at the place of a user who has just got a name, and positions the reader.
func (t *Timeline) arrive(why occasion) arrival {
	t.LoadPrefs() // they may have changed since the session had a name
	a := t.gather(t.Place, why)
	t.reader.Seek(a.at)
	t.unread.begin(a.recap.older)
	return a
}

// goLive shows what happens from now on, to a user who has been shown what was before.
func (t *Timeline) goLive() {
	t.live = true
	t.recount()
	t.screen.AskBackground()
}

// Welcome greets a user who has just logged in, and shows the last messages.
func (t *Timeline) Welcome(before Visit) {
	t.terminals.returned(before.Lost)
	a := t.arrive(login)
	t.screen.Answer(t.greeting(&a, before))
	for _, text := range a.news {
		t.screen.Answer(text)
	}
	since := " you have not seen"
	if before.Left != 0 {
		since = " since you left at " + t.screen.Clock(before.Left)
	}
	t.showRecap(a.recap, since)
	t.goLive()
}

func (t *Timeline) greeting(a *arrival, before Visit) string {
	name, here, prefs := t.user.Name().Display, a.hereText(t.Place, t.host.NodeName), &t.screen.Prefs
	switch {
	case len(a.others) == 1 && a.others[0].silent > 0:
		o := a.others[0]
		return "Welcome back, " + name + ". " + here + " Your terminal on " + o.node + ": last heard " + texts.Ago(o.silent) + " ago."
	case len(a.others) == 1:
		o := a.others[0]
		return prefs.Lang.Text("Welcome back, %s. Your other terminal (%s, since %s) stays; both are you.", name, o.node, t.screen.Clock(o.since)) + "\n" + here
	case len(a.others) > 1:
		return "Welcome back, " + name + ". Your " + strconv.Itoa(len(a.others)) + " other terminals stay; all are you.\n" + here
	case t.who().Guest():
		return "Welcome, " + name + ". You are a guest: the name is yours until you leave. With a key it would stay yours: " + texts.MakeKey + "\n" + here
	case before.Known:
		return prefs.Lang.Text("Welcome back, %s. %s", name, here)
	}
	zone := t.screen.Zone()
	if !prefs.Zoned {
		zone += prefs.Lang.Text(" (/set tz)")
	}
	return prefs.Lang.Text("Welcome, %s. The name is yours while you are here and for %s after; it stays yours longer if you /register. Times are %s. /help for more.",
		name, lang.Span(texts.Ago(a.grace)), zone) + "\n" + here
}

// Continue shows a terminal what it has missed, below what it has shown before. away says for how
// long the user was away, and is "" if that was too short to mention. fromLostNode reports that the
// terminal has come from another node.
func (t *Timeline) Continue(away string, fromLostNode bool) {
	t.terminals.returned(fromLostNode)
	gaps := t.user.Client().After(t.Place, t.Past(), 0).Gaps
	r := t.arrive(continued).recap
	if len(gaps) > 0 {
		t.screen.Marker("messages may be missing: the history does not reach back to here")
	}
	news := r.last[r.old-r.own:]
	shown := len(slices.DeleteFunc(slices.Clone(news), func(p post) bool { return p.From == r.who }))
	text := render.Plural(r.missed, "message")
	if away != "" {
		text += " in the " + away + " that you were away"
	}
	switch {
	case r.missed > shown:
		t.screen.Marker(text + ", here the last " + strconv.Itoa(shown) + "; /history " + strconv.Itoa(r.missed))
	case away != "" && r.missed > 0:
		t.screen.Marker(text)
	case away != "" && len(gaps) == 0:
		t.screen.System("Back after "+away+". Nothing was said.", false)
	}
	for i := range news {
		t.message(&news[i])
	}
	t.goLive()
}

// Enter goes to another room that the user is in, or to the conversation with a name. It reports
// false if the user may not read that any more. Otherwise it calls leaving first. Going to another
// place ends the focus.
func (t *Timeline) Enter(place, with string, leaving func()) bool {
	a := t.gather(place, moved)
	if t.Look(); !t.user.Access.Reads(place) {
		return false
	}
	leaving()
	t.catchUp(a.at.Cursor) // so that the old place is shown to its end
	if a.at.Cursor >= t.reader.Position().Cursor {
		t.reader.Seek(a.at)
	}
	t.unread.moved(t.Place, place)
	if with == "" {
		t.Where = InRoom(place)
		t.screen.Answer(a.hereText(place, t.host.NodeName))
	} else {
		t.Where = Where{Place: place, Room: t.Room, With: with}
		t.screen.Answer(chat.Alone(t.Call()) + " /query goes back to " + t.Room + ".")
	}
	t.showRecap(a.recap, " since you looked here last")
	if with == "" { // an empty room counts as read, too, so that the next login begins in it
		t.screen.MarkRead(place, a.at.Event)
	}
	return true
}

// Call returns what a slash command may know of the terminal and its place.
func (t *Timeline) Call() chat.Call {
	c := t.user.Call(t.Place)
	if !t.user.Access.Reads(t.Place) {
		c.Place = "" // so that no command reads anything there
	}
	c.Room, c.With, c.Focus, c.Wrote = t.Room, t.With, t.Focus, t.Wrote
	c.Lang, c.Width, c.Clock = t.screen.Prefs.Lang, t.screen.Columns(), t.screen.Clock
	return c
}

// showRecap shows the last messages, with a marker above the first new one. The marker is never the
// last line. It is the first line only if there is no room for older messages.
func (t *Timeline) showRecap(r recap, since string) {
	first, own := -1, 0 // the first new message, and the user's own ones after it
	for i, p := range r.last[r.old:] {
		switch {
		case p.From != r.who && first < 0:
			first, own = r.old+i, 0
		case p.From == r.who:
			own++
		}
	}
	for i := range r.last {
		switch {
		case i != first || r.missed == 0:
		case r.missed > len(r.last)-first-own:
			t.screen.Marker(render.Plural(r.missed, "message") + since + ", here the last " + strconv.Itoa(len(r.last)) +
				"; /history " + strconv.Itoa(r.missed))
		case i > 0 || r.missed >= maxRecap:
			t.screen.Marker(render.Plural(r.missed, "message") + since)
		}
		t.message(&r.last[i])
	}
}

// hereText says who is in a room, seen from a node, and what the room is about.
func (a *arrival) hereText(place, node string) string {
	where := place + " on " + node
	if a.crowd > 0 {
		return below(where+", which "+texts.Count(a.crowd)+" people are in. /names shows who is here.", a.about)
	}
	names, more := a.here, ""
	if len(names) > maxHere {
		names, more = names[:maxHere], " and "+texts.Count(len(names)-maxHere)+" more"
	}
	return below(where+". Here: "+strings.Join(names, ", ")+more+".", a.about)
}

// below joins two texts by a newline, unless one is "".
func below(text, more string) string {
	if text == "" || more == "" {
		return text + more
	}
	return text + "\n" + more
}
