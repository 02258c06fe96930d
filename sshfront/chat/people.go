package chat

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/clipperhouse/displaywidth"

	"moniker/fsm"
	"moniker/fsm/bot"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/profile"
	"moniker/fsm/setting"
	"moniker/sshfront/render"
)

const (
	namesListed     = 200 // by /names and /who
	membersPerLock  = 500 // looked at under one lock
	whoisIndent     = 10  // cells before the values that /whois shows
	whoisRooms      = 50  // named by /whois
	whoisSessions   = 5   // described by /whois
	renewalSlack    = id.Second / 2
	localTimeIndent = 8
)

// peopleCommands are the commands to see who is there.
func peopleCommands() []Command {
	return []Command{
		{
			Name: "names", Usage: "[#ROOM]",
			Reads:    always,
			Help:     "list who is connected in this room, or in another room of yours. The first 200 are named, all are counted",
			Run:      names,
			Complete: completeOwnRoom,
			Also:     []string{"members"},
			Synonyms: []string{"n"},
		},
		{
			Name:  "who",
			Reads: always,
			Help: "list everybody who is connected, in any room: since when, on which nodes, and for how long they are away. The first 200 are " +
				"named, all are counted. For one room: /names",
			Run:  who,
			Also: []string{"users", "online"},
		},
		{
			Name: "whois", Usage: "[NAME]", MaxWords: 2,
			Reads: always,
			Help: "show the owner of NAME, for how long the name is theirs, and on which nodes and in which rooms they are. Without NAME, show " +
				"yourself",
			Run:      whois,
			Complete: completeNick,
			Also:     []string{"finger", "seen"},
			Synonyms: []string{"whoami"},
		},
		{
			Name: "ignore", Usage: "[NAME]",
			Reads: bare,
			Help: "hide all that the owner of NAME writes and does, under any name and on any node. They are not told. Without NAME, list whom " +
				"you ignore. At most {limit.ignored} users",
			Run:      ignore,
			Complete: completeNick,
			Also:     []string{"block"},
			Synonyms: []string{"silence", "squelch"},
		},
		{
			Name: "unignore", Usage: "NAME", MaxWords: 2, // a name and its key, as /ignore lists them
			Help:     "show again what NAME writes. /history then has what was hidden, too",
			Run:      unignore,
			Complete: completeIgnored,
			Also:     []string{"unblock"},
		},
	}
}

func names(c Call) Outcome {
	place := c.Place
	if c.With != "" && c.Args == "" {
		return answer(c.staleNote() + Alone(c))
	}
	if c.Args != "" {
		var err error
		if place, err = Room(c.Args); err != nil {
			return refuse(err.Error())
		}
	}
	connected, in := connectedTo(c, place)
	switch {
	case !in:
		return refuse(notIn(place))
	case len(connected) == 0:
		return answerf("%s%s, 0: nobody is connected.", c.staleNote(), place)
	}
	head := fmt.Sprintf("%s, %s: ", place, count(len(connected)))
	return answer(c.staleNote() + flow(c.Width, 0, head, atMost(namesListed, connected), ", "))
}

// listedName is a name in a list. Lists are in the order of keys, in which case does not
// matter.
type listedName struct{ key, text string }

func sortNames(all []listedName) (sorted []string) {
	slices.SortFunc(all, func(a, b listedName) int { return cmp.Compare(a.key, b.key) })
	for _, n := range all {
		sorted = append(sorted, n.text)
	}
	return sorted
}

// connectedTo returns the names that are in use in a room, with marks for guests and for
// users who are away. in reports whether the asking user is in the room. It locks the state
// for a few members at a time, because rooms may be large.
func connectedTo(c Call, place string) (all []string, in bool) {
	var members []id.Identity
	c.View(func(st *fsm.State) {
		if in = st.Rooms().In(place, c.Who); in {
			members = st.Rooms().Crowd(place)
		}
	})
	var names []listedName
	c.viewSome(members, func(st *fsm.State, some []id.Identity) {
		names = append(names, heldNames(st, some, withAwayMark)...)
	})
	return sortNames(names), in
}

// viewSome calls f with a few identities at a time, each time under a lock of its own,
// because rooms may be large.
func (c Call) viewSome(of []id.Identity, f func(st *fsm.State, some []id.Identity)) {
	for some := range slices.Chunk(of, membersPerLock) {
		c.View(func(st *fsm.State) { f(st, some) })
	}
}

// heldNames returns the names that identities use now. mark returns a name with its marks.
func heldNames(st *fsm.State, of []id.Identity, mark func(*fsm.State, string, id.Identity) string) (all []listedName) {
	for _, who := range of {
		for _, key := range st.Lease().Owned(who) {
			if name, held := st.Lease().Held(key); held {
				all = append(all, listedName{key, mark(st, name, who)})
			}
		}
	}
	return all
}

// withAwayMark returns a name with marks for guests and for users who are away.
func withAwayMark(st *fsm.State, name string, who id.Identity) string {
	a, is := absenceOf(st, who)
	switch {
	case is && who.Guest():
		return fmt.Sprintf("%s (guest, %s)", name, a.brief())
	case is && isBot(st, who):
		return fmt.Sprintf("%s (bot, %s)", name, a.brief())
	case is:
		return fmt.Sprintf("%s (%s)", name, a.brief())
	}
	return withMark(st, name, who)
}

// Here returns the sorted names that are in use in a room, with marks for guests and bots.
func Here(st *fsm.State, place string) []string {
	return sortNames(heldNames(st, st.Rooms().Members(place), withMark))
}

func who(c Call) Outcome {
	first, all := firstHeld(c)
	var rows [][]string
	c.View(func(st *fsm.State) {
		for _, key := range first {
			if n := st.Lease().Name(key); n.State == lease.Held {
				rows = append(rows, whoRow(st, n))
			}
		}
	})
	text := c.table([]render.Column{{Title: "NAME"}, {Title: "CONNECTED", Right: true}, {Title: "NODES"}, {Title: "AWAY"}}, rows)
	if more := all - len(first); more > 0 {
		text += fmt.Sprintf("\nand %s more", count(more))
	}
	return answer(c.staleNote() + text)
}

// firstHeld returns the first names that are in use, in the same order as /names, and how
// many there are. It locks the state for a part of the names at a time.
func firstHeld(c Call) (first []string, all int) {
	cut := func() {
		slices.Sort(first)
		first = first[:min(len(first), namesListed)]
	}
	for group := range lease.Groups {
		c.View(func(st *fsm.State) {
			for _, n := range st.Lease().NamesIn(group) {
				if n.State == lease.Held {
					first = append(first, n.Nick.Key)
					all++
				}
			}
		})
		if len(first) > 8*namesListed {
			cut()
		}
	}
	cut()
	return first, all
}

// whoRow returns a name that is in use, for how long, on which nodes, and for how long its
// owner is away.
func whoRow(st *fsm.State, n lease.Status) []string {
	var since id.Time
	var nodes []string
	for i, sid := range n.Live {
		row, _ := st.Lease().Session(sid)
		if i == 0 || row.Since < since {
			since = row.Since
		}
		nodes = append(nodes, st.NodeName(sid.Incarnation))
	}
	slices.Sort(nodes)
	away := ""
	if a, is := absenceOf(st, n.Owner); is {
		away = ago(a.long)
	}
	return []string{withMark(st, n.Display, n.Owner), ago(st.Time().Sub(since)), strings.Join(slices.Compact(nodes), ", "), away}
}

// Silence returns for how long a session's node has not been heard, or zero if its renewal
// is not overdue.
func Silence(st *fsm.State, sid id.Session) id.Duration {
	inc, _ := st.Lease().Incarnation(sid.Incarnation)
	return silence(st, inc, renewalSlack)
}

// silence returns for how long an incarnation has not been heard, or zero if its renewal is
// overdue by slack at most. Renewals are due every third of the lease's TTL.
func silence(st *fsm.State, inc lease.Incarnation, slack id.Duration) id.Duration {
	silent := st.Time().Sub(inc.Renewed)
	if silent <= st.Settings().Span(setting.LeaseTTL)/3+slack {
		return 0
	}
	return silent
}

// nameInfo is what /whois shows of a name.
type nameInfo struct {
	lease.Status
	now, renewed id.Time
	grace        id.Duration
	sessions     []sessionInfo // the newest first
	rooms        []string
	profile      profile.Row
	away         absence
	isAway       bool
	clock        id.Wall // the present time
	ignored      bool    // by the asking user
	hushed       bool    // see fsm.State.Hushed
	keys         int     // that the owner can log in with
	bot          bot.Bot
	isBot        bool
}

// sessionInfo is a session of the name's owner.
type sessionInfo struct {
	node   string
	since  id.Time
	wall   id.Wall
	silent id.Duration // see silence
}

func whois(c Call) Outcome {
	name := c.Nick
	if len(c.words) == 2 && !strings.EqualFold(c.words[0], c.words[1]) { // IRC users type a name twice, to see the idle time
		return refuse("/whois takes one name at a time.")
	}
	if c.Args != "" {
		var err error
		if name, err = typedName(c.words[0]); err != nil {
			return refuse(err.Error())
		}
	}
	var n nameInfo
	var ok bool
	c.View(func(st *fsm.State) {
		if n.Status, ok = ownerOf(st, name); ok {
			n.copy(c, st)
		}
	})
	if !ok {
		return refusef("Nobody has the name %s.", name.Display)
	}
	return answer(c.staleNote() + n.text(c))
}

// copy takes what /whois shows from the state.
func (n *nameInfo) copy(c Call, st *fsm.State) {
	asker := c.Who
	n.profile, n.clock, n.ignored = st.Profiles().Of(n.Owner), st.Clock(), st.Profiles().Of(asker).Ignoring(n.Owner)
	n.away, n.isAway = absenceFor(c, st, n.Owner)
	n.hushed = st.Hushed(c.Place, n.Owner, asker)
	n.now, n.grace = st.Time(), st.Settings().Span(setting.LeaseGrace)
	n.keys = len(st.Keys().Of(n.Owner))
	n.bot, n.isBot = st.Bots().Get(n.Owner)
	for _, name := range st.Rooms().Of(n.Owner) {
		if st.Sees(name, asker) {
			n.rooms = append(n.rooms, name)
		}
	}
	for _, sid := range n.Live {
		row, _ := st.Lease().Session(sid)
		inc, _ := st.Lease().Incarnation(sid.Incarnation)
		n.renewed = max(n.renewed, inc.Renewed)
		n.sessions = append(n.sessions, sessionInfo{st.NodeName(sid.Incarnation), row.Since, row.Wall, silence(st, inc, renewalSlack)})
	}
	slices.SortStableFunc(n.sessions, func(a, b sessionInfo) int { return cmp.Compare(b.since, a.since) })
}

func (n *nameInfo) text(c Call) string {
	rows := []string{
		flow(c.Width, whoisIndent, n.Display+"   ", n.leaseText(), " "),
		flow(c.Width, whoisIndent, "  key     ", n.keyText(), " "),
	}
	words := func(label, text string) {
		if text != "" {
			rows = append(rows, flow(c.Width, whoisIndent, label, render.Words(text), " "))
		}
	}
	if n.isBot {
		words("  bot     ", n.botText())
	}
	if n.isAway {
		words("  is      ", n.awayText(c))
	}
	if !n.hushed {
		words("  called  ", n.profile.Get(profile.Pronouns))
		words("  bio     ", n.profile.Get(profile.Bio))
	}
	if n.ignored {
		words("  ", fmt.Sprintf("ignored by you; /unignore %s ends it", n.Display))
	}
	if len(n.sessions) > 0 {
		rows = append(rows, flow(c.Width, whoisIndent, "  here    ", n.sessionTexts(c), "; "))
	}
	if len(n.rooms) > 0 {
		rows = append(rows, flow(c.Width, whoisIndent, "  rooms   ", atMost(whoisRooms, n.rooms), ", "))
	}
	return n.addLocalTime(c, strings.Join(rows, "\n"))
}

// botText names the commands that a bot offers.
func (n *nameInfo) botText() string {
	var names []string
	for _, cmd := range n.bot.Commands {
		if OfferRefusal(cmd.Name) == "" {
			names = append(names, "/"+cmd.Name)
		}
	}
	if len(names) == 0 {
		return "without commands"
	}
	return "offers " + strings.Join(names, " ")
}

func (n *nameInfo) awayText(c Call) string {
	if n.away.Text == "" {
		return fmt.Sprintf("%s, since %s", n.away.brief(), c.clock(n.away.Wall))
	}
	return fmt.Sprintf("%s, since %s: %s", n.away.brief(), c.clock(n.away.Wall), n.away.Text)
}

func (n *nameInfo) sessionTexts(c Call) (all []string) {
	for _, s := range n.sessions[:min(len(n.sessions), whoisSessions)] {
		text := fmt.Sprintf("%s since %s (%s)", s.node, c.clock(s.wall), ago(n.now.Sub(s.since)))
		if s.silent > 0 {
			text += fmt.Sprintf(", last heard %s ago", ago(s.silent))
		}
		all = append(all, text)
	}
	if more := len(n.sessions) - len(all); more > 0 {
		all = append(all, fmt.Sprintf("and %s more", count(more)))
	}
	return all
}

// addLocalTime adds the time in the owner's zone, if that is known: to the last row if there
// is room, else below it.
func (n *nameInfo) addLocalTime(c Call, text string) string {
	zone, set := n.profile.Own(profile.Zone)
	z, err := Location(zone)
	if !set || err != nil {
		return text
	}
	local := "local time " + time.UnixMicro(int64(n.clock)).In(z).Format("15:04")
	last := text[strings.LastIndexByte(text, '\n')+1:]
	if c.Width == 0 || displaywidth.String(last)+localTimeIndent+len(local) <= c.Width {
		return text + strings.Repeat(" ", localTimeIndent) + local
	}
	return text + "\n  " + local
}

// keyText returns the key that the identity is named after, whether or not it can still be
// used to log in: users know the identity by it.
func (n *nameInfo) keyText() []string {
	if n.Owner.Guest() {
		return []string{"none:", "a guest"}
	}
	if n.keys > 1 {
		return []string{string(n.Owner), "one of " + count(n.keys)}
	}
	return []string{string(n.Owner)}
}

// leaseText says for how long the name belongs to its owner. Rows may break between the
// items.
func (n *nameInfo) leaseText() []string {
	left := exact(n.Until.Sub(n.now))
	switch n.State {
	case lease.Grace:
		return []string{fmt.Sprintf("grace, token %s;", n.Token), fmt.Sprintf("free in %s at the earliest", left), "unless its owner returns"}
	case lease.Reserved:
		return []string{fmt.Sprintf("reserved, token %s;", n.Token), fmt.Sprintf("kept for its owner for %s", ago(n.Until.Sub(n.now)))}
	}
	then := "then free"
	if n.grace > 0 && !n.Owner.Guest() {
		then = fmt.Sprintf("then %s of grace", ago(n.grace))
	}
	return []string{fmt.Sprintf("held, token %s;", n.Token), left + " left,", fmt.Sprintf("renewed %s ago;", exact(n.now.Sub(n.renewed))), then}
}
