package session

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/sshfront/chat"
	"moniker/sshfront/lang"
)

const (
	recapMost = 20  // old messages shown to a user who enters a place
	hereMost  = 40  // names listed
	crowdMost = 500 // users in a room whose names are looked up
)

// arrival is what a user is told who enters a place.
type arrival struct {
	here    []string     // names of the users who are connected
	crowd   int          // how many users are in the room, if they are too many to list; else zero
	about   string       // the topic and the like; may be ""
	invites []string     // to which rooms, and by whom
	news    []string     // what happened to the user while they were not connected
	motd    string       // the message of the day; may be ""
	others  []terminalOf // other sessions on the same name
	grace   id.Duration
	recap   recap
	head    uint64   // the cursor of the feed that fits all this
	now     id.Event // later than all that is shown, and before all that follows
}

type terminalOf struct {
	node   string
	since  id.Wall
	silent id.Duration // for how long its node has not been heard; zero: it is heard
}

// recap is the last messages of a place, and which of them are new.
type recap struct {
	who    id.Identity
	last   []post // old messages, then new ones; each oldest first
	old    int    // how many of last are old
	own    int    // how many of the old ones count as that only because they are the user's own
	missed int    // new messages of other users
	// behind is how many new messages of each conversation are older than last.
	behind map[string]int
}

// arrive looks at a place as it is now and, if private is set, at new private messages.
func (s *Session) arrive(place string, private bool) arrival {
	var a arrival
	mine := s.seat.Holds().Session
	s.host.View(func(st *fsm.State) {
		a.head = s.view.feed.Head()
		a.now = id.Event{Index: st.Applied(), Sub: math.MaxUint32}
		if n := st.Rooms().Size(place); n > crowdMost {
			a.crowd = n
		} else {
			a.here = chat.Here(st, place)
		}
		if r, _ := st.Rooms().Room(place); st.Rooms().In(place, s.client.who) {
			a.about = chat.About(st, r)
		}
		if b, muted := st.Barred(place, ban.Mute, s.client.who); muted {
			a.about = below(a.about, muteText(b, st.Time()))
		}
		a.invites = chat.Invitations(st, s.client.who)
		a.news = chat.News(st, s.client.who)
		p, _ := st.People().Get(s.client.who)
		for _, n := range p.News {
			s.moderation.barred[n.Place] = n.Barred // so that the user is told when the ban ends
		}
		if m := st.Settings().Motd(); m.Text != "" {
			a.motd = chat.Motd(m.Nick, m.Text)
		}
		a.grace = st.Settings().Span(setting.LeaseGrace)
		for _, sid := range st.Lease().Name(s.me.Key).Live {
			if sid != mine {
				row, _ := st.Lease().Session(sid)
				a.others = append(a.others, terminalOf{NodeOf(st, sid), row.Wall, chat.Silence(st, sid)})
			}
		}
		most := recapMost
		shown := func(place string) id.Event {
			return later(st.Rooms().ReadAt(seatIn(place, s.client.who)), newest(s.view.seen, place))
		}
		if s.still.phase == returning { // what was read at another terminal is missing at this one
			most = missedMost
			shown = func(string) id.Event { return s.view.past }
		}
		a.recap = recapOf(st, place, s.client.who, shown, private, most)
	})
	return a
}

// recapOf returns the last messages of a place and, if private is set, new private messages to
// who. shown tells up to which event a place was shown. If there are more than most messages, the
// oldest are left out.
func recapOf(st *fsm.State, place string, who id.Identity, shown func(place string) id.Event, private bool, most int) recap {
	r := recap{who: who, behind: map[string]int{}}
	var old, news []post
	add := func(place string, all []history.Message) {
		for _, m := range all {
			news = append(news, said(m, place))
			if m.From != who && !m.Deleted() {
				r.missed++
			}
		}
	}
	readAt := shown(place)
	for _, m := range chat.LastHeard(st, who, place, most) {
		if readAt == (id.Event{}) || !m.ID.After(readAt) {
			old = append(old, said(m, place))
		}
	}
	if readAt != (id.Event{}) {
		add(place, chat.WithoutDeleted(chat.Heard(st, who, st.History().After(place, readAt))))
	}
	for _, other := range st.Rooms().Reads(who) {
		if _, _, two := room.Partners(other); two && private {
			said := chat.Heard(st, who, st.History().After(other, shown(other)))
			add(other, said)
			r.behind[other] = len(said)
		}
	}
	slices.SortStableFunc(news, func(a, b post) int { return a.ID.Compare(b.ID) })
	all := append(old, news...)
	r.last = all[max(0, len(all)-most):]
	r.old = max(0, len(r.last)-len(news))
	for _, p := range r.last[r.old:] {
		r.behind[p.place]--
	}
	r.settleOwn()
	return r
}

// settleOwn counts the first new messages as old if they are the user's own, so that they stand
// above the marker. The messages there are sorted again.
func (r *recap) settleOwn() {
	own := slices.IndexFunc(r.last[r.old:], func(p post) bool { return p.From != r.who })
	if own < 0 {
		own = len(r.last) - r.old
	}
	if own > 0 {
		r.old, r.own = r.old+own, own
		slices.SortStableFunc(r.last[:r.old], func(a, b post) int { return a.ID.Compare(b.ID) })
	}
}

// later returns the later of two events.
func later(a, b id.Event) id.Event {
	if a.After(b) {
		return a
	}
	return b
}

// arriveAnew looks at the place of a user who has just got a name, and begins to follow the feed.
func (s *Session) arriveAnew() arrival {
	s.prefs.load(s.client, &s.screen) // the settings may have changed since the session had a name
	a := s.arrive(s.view.place, true)
	s.catchUp(a.head)
	s.view.at, s.view.past, s.view.live = a.head, a.now, false
	s.lookAtAccess()
	return a
}

// goLive shows what happens from now on, to a user who has been shown what was before.
func (s *Session) goLive() {
	s.view.live = true
	s.unread.recount(s.me.Display, s.view.place, s.view.seen)
	s.prompt()
}

// welcome greets a user who has just got a name.
func (s *Session) welcome() {
	a := s.arriveAnew()
	here := a.hereText(s.view.place, s.host.NodeName)
	times := s.screen.zoneName()
	if !s.prefs.zoned {
		times += s.prefs.lang.Text(" (/set tz)")
	}
	switch {
	case len(a.others) == 1:
		o := a.others[0]
		if o.silent > 0 {
			s.screen.answer("Welcome back, " + s.me.Display + ". " + here + " Your terminal on " + o.node + ": last heard " + ago(o.silent) + " ago.")
			break
		}
		s.screen.answer(s.prefs.lang.Text("Welcome back, %s. Your other terminal (%s, since %s) stays; both are you.",
			s.me.Display, o.node, s.screen.clock(o.since)) + "\n" + here)
	case len(a.others) > 1:
		s.screen.answer("Welcome back, " + s.me.Display + ". Your " + strconv.Itoa(len(a.others)) + " other terminals stay; all are you.\n" + here)
	case s.client.guest():
		s.screen.answer("Welcome, " + s.me.Display + ". You are a guest: the name is yours until you leave. With a key it would stay yours: " +
			MakeKey + "\n" + here)
	case s.login.before.known:
		s.screen.answer(s.prefs.lang.Text("Welcome back, %s. %s", s.me.Display, here))
	default:
		s.screen.answer(s.prefs.lang.Text("Welcome, %s. The name is yours while you are here and for %s after; it stays yours longer if you /register. Times are %s. /help for more.",
			s.me.Display, lang.Span(ago(a.grace)), times) + "\n" + here)
	}
	if a.motd != "" {
		s.screen.answer(a.motd)
	}
	for _, text := range slices.Concat(a.news, a.invites) {
		s.screen.answer(text)
	}
	s.unread.begin(a.recap.behind)
	since := " you have not seen"
	if at := s.login.before.left; at != 0 {
		since = " since you left at " + s.screen.clock(at)
	}
	s.recap(a.recap, since)
	s.screen.askBackground()
	s.goLive()
	s.takeDraft()
}

// goes enters the place that a command asks for. What is typed behind the command is for that
// place, and is not sent if the user cannot enter it.
func (s *Session) goes(place, with string, command chat.Line) {
	if s.enter(place, with) {
		s.input.astray = false
		return
	}
	if text := s.reasons().roomClosed(place, s.view.left); text != "" && s.access.live {
		s.screen.refuse(text)
	}
	s.stays(command)
}

// enter goes to another room that the user is in, or to a conversation. It reports false if the
// user may not read that any more.
func (s *Session) enter(place, with string) bool {
	a := s.arrive(place, false)
	if s.lookAtAccess(); !s.access.reads(place) {
		return false
	}
	// Lines that came back were typed for the old place.
	if back := s.input.back; len(back) > 0 && place != s.view.place {
		s.input.back = nil
		s.ed.SetHistory(append(s.ed.History(), back...))
		s.screen.answer("What was not sent in " + s.view.title() + " is not for this place. To get it back, press Up.")
	}
	s.catchUp(a.head) // so that the old place is shown to its end
	if a.head >= s.view.at {
		s.view.at, s.view.past = a.head, a.now
	}
	s.unread.moved(s.view.place, place)
	s.view.where = s.view.to(place, with)
	if with != "" {
		s.screen.answer(chat.Alone(s.call()) + " /query goes back to " + s.view.room + ".")
	} else {
		s.screen.answer(a.hereText(place, s.host.NodeName))
	}
	s.view.live = false
	s.recap(a.recap, " since you looked here last")
	s.view.live = true
	if with == "" { // an empty room counts as read, too, so that the next login begins in it
		s.screen.marks = mark{place, a.now}.into(s.screen.marks)
	}
	s.prompt()
	return true
}

// firstRoom returns the room to begin in: the one that the user has a draft for, or else read
// last, so that a user who was cut off goes on where they were. A program begins in the lobby,
// if it is in it.
func (c *Client) firstRoom(program bool) string {
	first, newest := room.Lobby, id.Event{}
	c.host.View(func(st *fsm.State) {
		if program && st.Rooms().In(room.Lobby, c.who) {
			return
		}
		if d, kept := st.Drafts().Of(c.who); kept && !program && st.Rooms().In(d.Place, c.who) {
			first = d.Place
			return
		}
		for i, place := range st.Rooms().Of(c.who) {
			if at := st.Rooms().ReadAt(seatIn(place, c.who)); i == 0 || at.After(newest) {
				first, newest = place, at
			}
		}
	})
	return first
}

// hereText says who is in a room, seen from a node, and what the room is about.
func (a *arrival) hereText(place, node string) string {
	where := place + " on " + node
	if a.crowd > 0 {
		return below(where+", which "+count(a.crowd)+" people are in. /names shows who is here.", a.about)
	}
	names := a.here
	more := ""
	if len(names) > hereMost {
		more = " and " + count(len(names)-hereMost) + " more"
		names = names[:hereMost]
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

// recap shows the last messages, with a marker above the first new one. The marker is never the
// last line. It is the first line only if there is no room for older messages.
func (s *Session) recap(r recap, since string) {
	first, own := -1, 0 // the first new message, and the user's own ones after it
	for i, p := range r.last[r.old:] {
		switch {
		case p.From != r.who && first < 0:
			first, own = r.old+i, 0
		case p.From == r.who:
			own++
		}
	}
	for i, p := range r.last {
		switch {
		case i != first || r.missed == 0:
		case r.missed > len(r.last)-first-own:
			s.screen.marker(plural(r.missed, "message") + since + ", here the last " + strconv.Itoa(len(r.last)) +
				"; /history " + strconv.Itoa(r.missed))
		case i > 0 || r.missed >= recapMost:
			s.screen.marker(plural(r.missed, "message") + since)
		}
		s.message(p)
	}
}

func seatIn(place string, who id.Identity) room.Participant {
	return room.Participant{Place: place, Who: who}
}

// NodeOf returns the name of the node that a session is on.
func NodeOf(st *fsm.State, sid id.Session) string {
	inc, ok := st.Lease().Incarnation(sid.Incarnation)
	if !ok {
		return "another node"
	}
	m, _ := st.Members().Member(inc.Node)
	return m.Name
}
