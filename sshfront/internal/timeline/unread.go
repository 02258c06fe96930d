package timeline

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/fsm/turn"
	"moniker/sshfront/chat"
	"moniker/sshfront/internal/host"
	"moniker/sshfront/internal/screen"
	"moniker/sshfront/render"
)

const maxUnread = 999 // counted; the status row shows more as 999+

// unread counts what others said in places that the user does not look at: the rooms that
// they are in, and conversations of which something was not shown to them.
type unread struct {
	host   *host.Host
	client *host.Client
	places map[string]unreadPlace
	text   string // the part of the status row that lists them; follows each change
}

type unreadPlace struct {
	n     int
	named bool // a message in a room mentions the user
	last  id.Event
	nick  string // of the last author
}

// begin starts to count, for a user who has just been shown what is new. older is how many
// messages of each conversation were left out. Showing the rest does not make these read.
func (u *unread) begin(older map[string]int) {
	u.places = map[string]unreadPlace{}
	for place, n := range older {
		u.places[place] = unreadPlace{n: max(n, 0)}
	}
}

// of returns how many messages of a place are unread.
func (u *unread) of(place string) int { return u.places[place].n }

// counts reports whether messages of a place are counted, because the user is in that room.
func (u *unread) counts(place string) bool {
	_, in := u.places[place]
	return in
}

// add counts a message. named reports that it mentions the user.
func (u *unread) add(place string, m history.Message, named bool) {
	u.places[place] = u.places[place].with(m, named)
	u.update()
}

func (p unreadPlace) with(m history.Message, named bool) unreadPlace {
	return unreadPlace{n: p.n + 1, named: p.named || m.To == "" && named, last: m.ID, nick: m.Nick}
}

// recount counts again what the user has read through no node. shown is the place that they
// look at. What this session has shown is in seen, because the state learns it later.
func (u *unread) recount(name, shown string, seen screen.Marks) {
	places := map[string]unreadPlace{}
	who := u.client.Identity()
	type text struct {
		place, text string
		verbatim    bool
	}
	var texts []text // they are searched after the view, because no entry is applied during one
	u.host.View(func(st *fsm.State) {
		for _, place := range st.Rooms().Of(who) {
			places[place] = unreadPlace{}
		}
		for _, place := range st.Rooms().Reads(who) {
			var p unreadPlace
			for _, m := range chat.Heard(st, who, st.History().After(place, readUpTo(st, place, who, seen))) {
				if m.From != who && !m.Deleted() {
					p = p.with(m, false)
					if m.To == "" && place != shown {
						texts = append(texts, text{place, m.Text, m.Verbatim})
					}
				}
			}
			if _, in := places[place]; in || p.n > 0 {
				places[place] = p
			}
		}
	})
	search := render.MentionSearch{Name: name}
	for _, m := range texts {
		if p := places[m.place]; !p.named {
			p.named = search.In(m.text, m.verbatim, func(longer string) bool { return inPlace(u.host, m.place, longer) })
			places[m.place] = p
		}
	}
	delete(places, shown)
	u.places = places
	u.update()
}

// moved records that the user looks at another place now.
func (u *unread) moved(from, to string) {
	in := false
	u.host.View(func(st *fsm.State) { in = st.Rooms().In(from, u.client.Identity()) })
	if in {
		u.places[from] = unreadPlace{}
	}
	delete(u.places, to)
	u.update()
}

// forgetClosed forgets the places that the user may not read any more.
func (u *unread) forgetClosed(a *host.Access) {
	before := len(u.places)
	maps.DeleteFunc(u.places, func(place string, _ unreadPlace) bool { return a.Live && !a.Reads(place) })
	if len(u.places) < before {
		u.update()
	}
}

// follow records that the user has joined or left a room from one of their terminals. shown is
// the place that they look at here.
func (u *unread) follow(e *turn.Event, shown string) {
	switch {
	case e.Identity != u.client.Identity():
	case e.Kind == turn.RoomParted:
		delete(u.places, e.Place)
		u.update()
	case e.Place != shown:
		u.places[e.Place] = unreadPlace{}
	}
}

// update sets the text. Places that mention the user come first, then those with the newest
// messages.
func (u *unread) update() {
	var places []string
	for place, p := range u.places {
		if p.n > 0 {
			places = append(places, place)
		}
	}
	slices.SortFunc(places, func(a, b string) int {
		x, y := u.places[a], u.places[b]
		if x.named != y.named {
			return map[bool]int{true: -1, false: 1}[x.named]
		}
		return cmp.Or(y.last.Compare(x.last), cmp.Compare(a, b))
	})
	for i, place := range places {
		p := u.places[place]
		count := strconv.Itoa(min(p.n, maxUnread))
		if p.n > maxUnread {
			count += "+"
		}
		if p.named {
			count += ">"
		}
		if _, two := chat.Partner(place, u.client.Identity()); two {
			place = "@" + p.nick
		}
		places[i] = place + " " + count
	}
	u.text = strings.Join(places, "  ")
}
