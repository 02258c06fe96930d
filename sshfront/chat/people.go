package chat

import (
	"cmp"
	"slices"
	"strings"

	"github.com/clipperhouse/displaywidth"

	"moniker/fsm"
	"moniker/fsm/bot"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/profile"
	"moniker/fsm/setting"
	"moniker/fsm/turn"
	"moniker/sshfront/fsmtime"
	"moniker/sshfront/internal/lookup"
	"moniker/sshfront/internal/online"
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/internal/texts"
	"moniker/sshfront/internal/zone"
	"moniker/sshfront/lang"
	"moniker/sshfront/render"
)

const (
	namesListed     = 200 // by /names and /who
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
			Name: "names", Usage: "[#ROOM]", NeedsPlace: namesNoRoom,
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
			Help: "show whether the owner of NAME is connected, away or gone, their rooms and their key, and for how long the name is " +
				"theirs. Without NAME, show yourself",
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
		if place, err = ops.ParseRoom(c.Args); err != nil {
			return refuse(c.Lang.Error(err))
		}
	}
	if !c.actor().IsIn(place) {
		return refuse(notIn(c, place))
	}
	connected := c.actor().ConnectedTo(place)
	if len(connected) == 0 {
		return answer(c.staleNote() + c.Lang.Text("%s, 0: nobody is connected.", place))
	}
	listed := make([]string, len(connected)) // only those that are listed get a text
	c.View(func(st *fsm.State) {
		for i, n := range connected[:min(len(connected), namesListed)] {
			listed[i] = withAwayMark(c.Lang, st, cmp.Or(st.Lease().Row(n.Key).Display, n.Key), n.Owner) // the name may be free by now
		}
	})
	head := c.Lang.Text("%s, %s: ", place, texts.Count(len(connected)))
	return answer(c.staleNote() + flow(c.Width, 0, head, texts.AtMost(c.Lang, namesListed, listed), c.comma()))
}

// withAwayMark returns a name with marks for guests and for users who are away.
func withAwayMark(l lang.Lang, st *fsm.State, name string, who id.Identity) string {
	a, is := ops.AbsenceOf(st, who)
	switch {
	case is && who.Guest():
		return l.Text("%s (guest, %s)", name, a.Brief())
	case is && isBot(st, who):
		return l.Text("%s (bot, %s)", name, a.Brief())
	case is:
		return l.Text("%s (%s)", name, a.Brief())
	}
	return withMark(l, name, who, isBot(st, who))
}

// HereIn returns the sorted names that are in use in a room, with marks for guests and bots.
func HereIn(l lang.Lang, st *fsm.State, place string) (all []string) {
	for _, n := range ops.NamesIn(st, place) {
		all = append(all, withMark(l, st.Lease().Row(n.Key).Display, n.Owner, isBot(st, n.Owner)))
	}
	return all
}

func who(c Call) Outcome {
	all := online.Names(c.View, nil)
	var rows [][]string
	for _, u := range c.actor().Users(all[:min(len(all), namesListed)]) {
		rows = append(rows, whoRow(c.Lang, u))
	}
	text := c.table([]render.Column{{Title: c.Lang.Text("NAME")}, {Title: c.Lang.Text("CONNECTED"), Right: true}, {Title: c.Lang.Text("NODES")}, {Title: c.Lang.Text("AWAY")}}, rows)
	if more := len(all) - namesListed; more > 0 {
		text += "\n" + c.Lang.Text("and %s more", texts.Count(more))
	}
	return answer(c.staleNote() + text)
}

// whoRow returns a name that is in use, for how long, on which nodes, and for how long its owner is away.
func whoRow(l lang.Lang, u ops.ListedUser) []string {
	var nodes []string
	for _, s := range u.Sessions {
		nodes = append(nodes, s.Node)
	}
	slices.Sort(nodes)
	away := ""
	if u.Away != nil {
		away = texts.Lasted(id.Duration(*u.Away) * id.Millisecond).In(l)
	}
	return []string{withMark(l, u.Nick, u.Owner, u.Bot), texts.Lasted(u.ConnectedFor).In(l), strings.Join(slices.Compact(nodes), ", "), away}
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
	if silent <= st.Settings().Span(setting.LeaseTTL)/fsm.RenewalsPerTTL+slack {
		return 0
	}
	return silent
}

// nameInfo is what /whois shows of a name.
type nameInfo struct {
	lease.Status
	now      id.Time
	keep     lease.Keep
	present  bool
	noAccess bool
	key      id.Fingerprint
	left     id.Wall       // zero if it is not known
	sessions []sessionInfo // the newest first
	rooms    []string
	profile  profile.Row
	away     ops.Absence
	isAway   bool
	clock    id.Wall // the present time
	ignored  bool    // by the asking user
	hushed   bool    // see fsm.State.Hushed
	keys     int     // that the owner has
	bot      bot.Bot
	isBot    bool
}

// sessionInfo is a session of the name's owner.
type sessionInfo struct {
	node   string
	since  id.Time
	wall   id.Wall
	silent id.Duration // see silence
}

func whois(c Call) Outcome {
	if len(c.words) == 2 && !strings.EqualFold(c.words[0], c.words[1]) { // IRC users type a name twice, to see the idle time
		return c.refusef("/whois takes one name at a time.")
	}
	name := c.Nick.Display
	if c.Args != "" {
		name = c.words[0]
	}
	owned, err := c.actor().OwnerOrSimilar(name)
	if err != nil {
		return refuse(c.Lang.Error(err))
	}
	return answer(c.staleNote() + Describe(c, owned))
}

// Describe returns the text of /whois for a name that has an owner.
func Describe(c Call, owned lease.Status) string {
	n := nameInfo{Status: owned}
	c.View(func(st *fsm.State) { n.copy(c, st) })
	return n.text(c)
}

// copy takes what /whois shows from the state.
func (n *nameInfo) copy(c Call, st *fsm.State) {
	asker := c.Who
	n.profile = st.Profiles().Of(n.Owner)
	n.clock = st.Clock()
	n.ignored = st.Profiles().Of(asker).Ignoring(n.Owner)
	n.away, n.isAway = c.actor().AbsenceFor(st, n.Owner)
	n.hushed = st.Hushed(c.Place, n.Owner, asker)
	n.now, n.present = st.Time(), online.Connected(st, n.Owner)
	n.keep = lease.Keep{Grace: st.Settings().Span(setting.LeaseGrace), Reserved: st.Settings().Span(setting.RegistrationTTL)}
	if log := st.OwnerLog().Of(n.Key); len(log) == 0 || log[len(log)-1].Kind != turn.Reserved || log[len(log)-1].Why != turn.ByOperator {
		p, _ := st.People().Get(n.Owner) // an operator's reservation counts as a visit there
		n.left = p.Wall
	}
	n.noAccess = online.NoAccess(st, n.Owner)
	n.key = lookup.Key(st, n.Owner)
	n.keys = len(st.Keys().Of(n.Owner))
	n.bot, n.isBot = st.Bots().Get(n.Owner)
	for _, name := range st.Rooms().Of(n.Owner) {
		if st.Sees(name, asker) {
			n.rooms = append(n.rooms, name)
		}
	}
	for _, sid := range st.Lease().Connections(n.Live) {
		row, _ := st.Lease().Session(sid)
		inc, _ := st.Lease().Incarnation(sid.Incarnation)
		n.sessions = append(n.sessions, sessionInfo{st.NodeName(sid.Incarnation), row.Since, row.Wall, silence(st, inc, renewalSlack)})
	}
	slices.SortStableFunc(n.sessions, func(a, b sessionInfo) int { return cmp.Compare(b.since, a.since) })
}

func (n *nameInfo) text(c Call) string {
	rows := []string{flow(c.Width, whoisIndent, n.Display+"   ", render.Words(n.presenceText(c)), " ")}
	words := func(label, text string) {
		if text != "" {
			rows = append(rows, flow(c.Width, whoisIndent, label, render.Words(text), " "))
		}
	}
	if n.isBot {
		words(c.Lang.Text("  bot     "), n.botText(c))
	}
	if !n.hushed {
		words(c.Lang.Text("  called  "), n.profile.Get(profile.Pronouns))
		words(c.Lang.Text("  bio     "), n.profile.Get(profile.Bio))
	}
	if n.ignored {
		words("  ", c.Lang.Text("ignored by you; /unignore %s ends it", n.Display))
	}
	if len(n.sessions) > 0 {
		rows = append(rows, flow(c.Width, whoisIndent, c.Lang.Text("  here    "), n.sessionTexts(c), c.Lang.Text("; ")))
	}
	if len(n.rooms) > 0 {
		rows = append(rows, flow(c.Width, whoisIndent, c.Lang.Text("  rooms   "), texts.AtMost(c.Lang, whoisRooms, n.rooms), c.comma()))
	}
	rows = []string{n.addLocalTime(c, strings.Join(rows, "\n")), flow(c.Width, whoisIndent, c.Lang.Text("  key     "), n.keyText(c), " ")}
	words(c.Lang.Text("  name    "), n.leaseText(c))
	return strings.Join(rows, "\n")
}

// botText names the commands that a bot offers.
func (n *nameInfo) botText(c Call) string {
	var names []string
	for _, cmd := range n.bot.Commands {
		if OfferRefusal(cmd.Name) == "" {
			names = append(names, "/"+cmd.Name)
		}
	}
	if len(names) == 0 {
		return c.Lang.Text("without commands")
	}
	return c.Lang.Text("offers %s", strings.Join(names, " "))
}

// presenceText says whether the owner reads what is written now.
func (n *nameInfo) presenceText(c Call) string {
	switch {
	case n.noAccess:
		return c.Lang.Text("has no access to this server")
	case !n.present && n.left == 0:
		return c.Lang.Text("not connected")
	case !n.present:
		return c.Lang.Text("not connected, left at %s", c.actor().DayAndClock(n.left))
	case !n.isAway:
		return c.Lang.Text("connected")
	case n.away.Text == "":
		return c.Lang.Text("%s, since %s", n.away.Brief(), c.clock(n.away.Wall))
	}
	return c.Lang.Text("%s, since %s: %s", n.away.Brief(), c.clock(n.away.Wall), n.away.Text)
}

func (n *nameInfo) sessionTexts(c Call) (all []string) {
	for _, s := range n.sessions[:min(len(n.sessions), whoisSessions)] {
		text := c.Lang.Text("%s since %s (%s)", s.node, c.clock(s.wall), texts.Lasted(n.now.Sub(s.since)))
		if s.silent > 0 {
			text = c.Lang.Text("%s, last heard %s ago", text, texts.Lasted(s.silent))
		}
		all = append(all, text)
	}
	if more := len(n.sessions) - len(all); more > 0 {
		all = append(all, c.Lang.Text("and %s more", texts.Count(more)))
	}
	return all
}

// addLocalTime adds the time in the owner's zone, if that is known: to the last row if there
// is room, else below it.
func (n *nameInfo) addLocalTime(c Call, text string) string {
	name, set := n.profile.Own(profile.Zone)
	z, err := zone.Location(name)
	if !set || err != nil {
		return text
	}
	local := c.Lang.Text("local time %s", fsmtime.ToTime(n.clock).In(z).Format("15:04"))
	last := text[strings.LastIndexByte(text, '\n')+1:]
	if c.Width == 0 || displaywidth.String(last)+localTimeIndent+displaywidth.String(local) <= c.Width {
		return text + strings.Repeat(" ", localTimeIndent) + local
	}
	return text + "\n  " + local
}

// keyText returns one of the owner's keys, and how many they are.
func (n *nameInfo) keyText(c Call) []string {
	if n.Owner.Guest() {
		return render.Words(c.Lang.Text("none: a guest"))
	}
	if n.keys > 1 {
		return []string{string(n.key), c.Lang.Text("one of %s", texts.Count(n.keys))}
	}
	return []string{string(n.key)}
}

// leaseText says for how long the name belongs to its owner.
func (n *nameInfo) leaseText(c Call) string {
	switch left := n.Until.Sub(n.now); {
	case n.Team:
		return c.Lang.Text("of the team, does not expire (token %s)", n.Token)
	case n.State == lease.Reserved:
		return c.Lang.Text("registered, kept for %s more unless its owner returns (token %s)", texts.Lasted(left), n.Token)
	case n.Registered:
		return c.Lang.Text("registered, kept for %s after each visit (token %s)", texts.Lasted(n.keep.Reserved), n.Token)
	case n.State == lease.Grace:
		return c.Lang.Text("not registered, free in %s unless its owner returns (token %s)", texts.Exact(left), n.Token)
	case n.keep.Grace == 0 || n.Owner.Guest():
		return c.Lang.Text("not registered, free when its owner leaves (token %s)", n.Token)
	}
	return c.Lang.Text("not registered, kept for %s after its owner leaves (token %s)", texts.Lasted(n.keep.Grace), n.Token)
}

// AbsenceIn returns for how long a user is away, as in "away 9 min", and after which time that
// text changes. The text is empty for a user who is not away.
func AbsenceIn(l lang.Lang, st *fsm.State, who id.Identity) (text string, changes id.Duration) {
	a, is := ops.AbsenceOf(st, who)
	if !is {
		return "", 0
	}
	return a.Brief().In(l), id.Minute - a.Duration%id.Minute
}
