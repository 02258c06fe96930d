package slash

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
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/calls"
	"moniker/sshfront/chat/lookup"
	"moniker/sshfront/chat/record"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/text/fsmtime"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/render"
	"moniker/sshfront/text/when"
)

const (
	maxNamesListed   = 200 // maximum number of nicknames listed by /names and /who
	whoisIndent      = 10  // column where the values of /whois start
	maxWhoisRooms    = 50  // maximum number of rooms listed by /whois
	maxWhoisSessions = 5   // maximum number of sessions listed by /whois
	renewalSlack     = id.Second / 2
	localTimeIndent  = 8
)

// userCommands returns the commands for listing, looking up and ignoring users.
func userCommands() []Command {
	return []Command{
		{
			Name: "names", Usage: "[#ROOM]", NeedsPlace: hasNoRoomArg,
			Reads: alwaysTrue,
			Help: "list who is connected in this room, or in another room of yours. A private room also lists its offline and invited " +
				"users. The first 200 are named, all are counted",
			Run:      runSlashNames,
			Complete: completeOwnRoom,
			Also:     []string{"members"},
			Synonyms: []string{"n"},
		},
		{
			Name:  "who",
			Reads: alwaysTrue,
			Help: "list everybody who is connected, in any room: since when, on which nodes, and for how long they are away. The first 200 are " +
				"named, all are counted. For one room: /names",
			Run:  runSlashWho,
			Also: []string{"users", "online"},
		},
		{
			Name: "whois", Usage: "[NAME]", MaxWords: 2,
			Reads: alwaysTrue,
			Help: "show whether the owner of NAME is connected, away or offline, their rooms and their key, and for how long the " +
				"nickname is theirs. Without NAME, show yourself",
			Run:      runWhois,
			Complete: completeNick,
			Also:     []string{"finger", "seen"},
			Synonyms: []string{"whoami"},
		},
		{
			// The command has no Reads, because a line that goes to a bot is a write.
			Name: calls.RollCommand, Usage: "[#ROOM] [ID]", MaxWords: 2, NeedsPlace: alwaysTrue, yieldsToBots: true,
			Help: "show who has answered a call (@all), and who is missing. An answer is a reaction to the call, a message in " +
				"its room, a DM to you, or joining or writing in a room that it names. Those who have only tapped the button " +
				"on their phone, or typed /me is coming, are listed as coming. Without ROOM, it shows your own call of the " +
				"last hour, or else this room's call of that hour, or else the newest call in your rooms",
			Run:      runRollcall,
			Complete: completeOwnRoom,
		},
		{
			Name: "ignore", Usage: "[NAME]",
			Reads: hasNoArgs,
			Help: "hide all that NAME writes and does, under any nickname and on any node. They are not notified. Without NAME, " +
				"list whom you ignore. At most {limit.ignored} users",
			Run:      runIgnore,
			Complete: completeNick,
			Also:     []string{"block"},
			Synonyms: []string{"silence", "squelch"},
		},
		{
			Name: "unignore", Usage: "NAME", MaxWords: 2, // a nickname and its key, as /ignore lists them
			Help:     "stop ignoring NAME. /history then shows what was hidden, too",
			Run:      runUnignore,
			Complete: completeIgnoredNick,
			Also:     []string{"unblock"},
		},
	}
}

func runSlashNames(c Call) Outcome {
	place := c.Place
	if c.PartnerNick != "" && c.Args == "" {
		return answer(c.staleStateWarning() + Alone(c))
	}
	if c.Args != "" {
		var err error
		if place, err = chat.ParseRoom(c.Args); err != nil {
			return refuse(c.Lang.Error(err))
		}
	}
	if !c.IsMemberOf(place) {
		return refuse(notInRoomText(c, place))
	}
	readers := c.PrivateRoomReaders(place)
	if c.Kind.IsTerminal() && len(readers) > 0 {
		return answer(c.staleStateWarning() + texts.JoinSentences(c.Lang.Text("%s is private.", place), describeReaders(c, readers)))
	}
	// programs parse the first line, so it has the same form in every room
	text := describeConnected(c, place) + "\n" + texts.AbsentReaders(c.Lang, readers, maxNamesListed)
	return answer(c.staleStateWarning() + strings.TrimSuffix(text, "\n"))
}

// describeReaders lists the readers of a private room, as in "Here: alice. Offline: dave. Invited: carol."
func describeReaders(c Call, readers []record.Reader) string {
	var here []string
	lookup.ViewInChunks(c.View, readers, func(st *fsm.State, some []record.Reader) {
		for _, r := range some {
			if r.Status == record.ReaderConnected {
				here = append(here, withStatusLabels(c.Lang, st, r.Label, r.Owner))
			}
		}
	})
	text := ""
	if len(here) > 0 {
		text = c.Lang.Text("Here: %s.", strings.Join(texts.TruncateList(c.Lang, maxNamesListed, here), c.listSeparator()))
	}
	return texts.JoinSentences(text, texts.AbsentReaders(c.Lang, readers, maxNamesListed))
}

// describeConnected counts and lists the connected members of a room.
func describeConnected(c Call, place string) string {
	connected := c.ConnectedMembers(place)
	if len(connected) == 0 {
		return c.Lang.Text("%s, 0: nobody is connected.", place)
	}
	listed := make([]string, len(connected)) // only the entries that will be shown are filled in
	c.View(func(st *fsm.State) {
		for i, n := range connected[:min(len(connected), maxNamesListed)] {
			listed[i] = withStatusLabels(c.Lang, st, cmp.Or(st.Lease().Row(n.Key).Display, n.Key), n.Owner) // the nickname may have been released in the meantime
		}
	})
	head := c.Lang.Text("%s, %s: ", place, texts.FormatCount(len(connected)))
	return wrapItems(c.Width, 0, head, texts.TruncateList(c.Lang, maxNamesListed, listed), c.listSeparator())
}

// withStatusLabels appends the applicable guest, bot and away labels to a nickname.
func withStatusLabels(l lang.Lang, st *fsm.State, name string, who id.Identity) string {
	a, isAway := chat.AbsenceOf(st, who)
	switch {
	case isAway && who.Guest():
		return l.Text("%s (guest, %s)", name, a.ShortText())
	case isAway && isBot(st, who):
		return l.Text("%s (bot, %s)", name, a.ShortText())
	case isAway:
		return l.Text("%s (%s)", name, a.ShortText())
	}
	return texts.WithGuestOrBotLabel(l, name, who, isBot(st, who))
}

// HereIn returns the sorted nicknames of a room's connected members, with labels for guests and bots.
func HereIn(l lang.Lang, st *fsm.State, place string) (all []string) {
	for _, n := range chat.ConnectedNicksIn(st, place) {
		all = append(all, texts.WithGuestOrBotLabel(l, st.Lease().Row(n.Key).Display, n.Owner, isBot(st, n.Owner)))
	}
	return all
}

func runSlashWho(c Call) Outcome {
	all := lookup.OnlineNicks(c.View, nil)
	var rows [][]string
	for _, u := range c.Users(all[:min(len(all), maxNamesListed)]) {
		rows = append(rows, formatWhoTableRow(c.Lang, u))
	}
	text := c.formatTable([]render.Column{{Title: c.Lang.Text("NAME")}, {Title: c.Lang.Text("CONNECTED"), Right: true}, {Title: c.Lang.Text("NODES")}, {Title: c.Lang.Text("AWAY")}}, rows)
	if more := len(all) - maxNamesListed; more > 0 {
		text += "\n" + c.Lang.Text("and %s more", texts.FormatCount(more))
	}
	return answer(c.staleStateWarning() + text)
}

// formatWhoTableRow returns a user's row in the /who table: nickname, time connected, nodes and time away.
func formatWhoTableRow(l lang.Lang, u chat.ListedUser) []string {
	var nodes []string
	for _, s := range u.Sessions {
		nodes = append(nodes, s.Node)
	}
	slices.Sort(nodes)
	away := ""
	if u.Away != nil {
		away = texts.RoundedDuration(id.Duration(*u.Away) * id.Millisecond).In(l)
	}
	return []string{texts.WithGuestOrBotLabel(l, u.Nick, u.Owner, u.Bot), texts.RoundedDuration(u.ConnectedFor).In(l), strings.Join(slices.Compact(nodes), ", "), away}
}

// Silence returns the time since the session's node last renewed its lease, or zero if the renewal is not overdue.
func Silence(st *fsm.State, sid id.Session) id.Duration {
	inc, _ := st.Lease().Incarnation(sid.Incarnation)
	return overdueRenewalAge(st, inc, renewalSlack)
}

// overdueRenewalAge returns the time since an incarnation last renewed its lease, if the next renewal is late by more
// than the slack duration. Otherwise it returns zero. Renewals are due at intervals of one third of the lease's TTL.
func overdueRenewalAge(st *fsm.State, inc lease.Incarnation, slack id.Duration) id.Duration {
	silent := st.Time().Sub(inc.Renewed)
	if silent <= st.Settings().Span(setting.LeaseTTL)/fsm.RenewalsPerTTL+slack {
		return 0
	}
	return silent
}

// whoisInfo holds the data that /whois shows for a nickname.
type whoisInfo struct {
	lease.Status
	user        record.Whois // the facts that programs get too
	now         id.Time
	holdPeriods lease.Keep
	present     bool
	leftAt      id.Wall       // when the owner disconnected; zero if unknown
	sessions    []sessionInfo // the newest first
	profile     profile.Row
	away        chat.Absence
	isAway      bool
	clock       id.Wall // current wall-clock time
	ignored     bool    // the caller ignores the owner
	muted       bool    // the owner is muted, so their status texts are hidden from the caller
	keyCount    int     // number of keys that the owner has
	bot         bot.Bot
}

// sessionInfo describes one session in the output of /whois.
type sessionInfo struct {
	node      string
	since     id.Time
	wall      id.Wall
	silentFor id.Duration // time since the session's node last renewed its lease; zero unless the renewal is overdue
}

func runWhois(c Call) Outcome {
	if len(c.words) == 2 && !strings.EqualFold(c.words[0], c.words[1]) { // IRC users repeat the nickname to see the idle time
		return c.refusef("/whois takes one nickname at a time.")
	}
	name := c.Nick.Display
	if c.Args != "" {
		name = c.words[0]
	}
	owned, err := c.FindNickOrLookAlike(name)
	if err != nil {
		return refuse(c.Lang.Error(err))
	}
	return answer(c.staleStateWarning() + Describe(c, owned))
}

// Describe returns the /whois output for a nickname that has an owner.
func Describe(c Call, owned lease.Status) string {
	n := whoisInfo{Status: owned}
	c.View(func(st *fsm.State) { n.loadFromState(c, st) })
	return n.format(c)
}

// loadFromState fills in n from the state.
func (n *whoisInfo) loadFromState(c Call, st *fsm.State) {
	asker := c.Who
	n.user = record.WhoisOf(st, n.Status, asker)
	n.profile = st.Profiles().OfUser(n.Owner)
	n.clock = st.Clock()
	n.ignored = st.Profiles().OfUser(asker).Ignoring(n.Owner)
	n.away, n.isAway = c.VisibleAbsence(st, n.Owner)
	n.muted = st.HidesStatusTexts(c.Place, n.Owner, asker)
	n.now, n.present = st.Time(), lookup.Connected(st, n.Owner)
	n.holdPeriods = lease.Keep{Grace: st.Settings().Span(setting.LeaseGrace), Reserved: st.Settings().Span(setting.RegistrationTTL)}
	if log := st.OwnerLog().OfNick(n.Key); len(log) == 0 || log[len(log)-1].Kind != turn.Reserved || log[len(log)-1].Cause != turn.ByOperator {
		p, _ := st.Users().Get(n.Owner) // the last-seen time is not used if an operator reserved the nickname, because reserving also sets that time
		n.leftAt = p.LastSeenWall
	}
	n.keyCount = len(st.Keys().OfUser(n.Owner))
	n.bot, _ = st.Bots().Get(n.Owner)
	for _, sid := range st.Lease().Connections(n.Live) {
		session, _ := st.Lease().Session(sid)
		inc, _ := st.Lease().Incarnation(sid.Incarnation)
		n.sessions = append(n.sessions, sessionInfo{st.NodeName(sid.Incarnation), session.Since, session.Wall, overdueRenewalAge(st, inc, renewalSlack)})
	}
	slices.SortStableFunc(n.sessions, func(a, b sessionInfo) int { return cmp.Compare(b.since, a.since) })
}

func (n *whoisInfo) format(c Call) string {
	rows := []string{wrapItems(c.Width, whoisIndent, n.Display+"   ", render.Words(n.presenceText(c)), " ")}
	words := func(label, text string) {
		if text != "" {
			rows = append(rows, wrapItems(c.Width, whoisIndent, label, render.Words(text), " "))
		}
	}
	if n.user.Bot {
		words(c.Lang.Text("  bot     "), n.botText(c))
	}
	if !n.muted {
		words(c.Lang.Text("  called  "), n.profile.Get(profile.Pronouns))
		words(c.Lang.Text("  bio     "), n.profile.Get(profile.Bio))
	}
	if n.ignored {
		words("  ", c.Lang.Text("ignored by you; /unignore %s ends it", n.Display))
	}
	if len(n.sessions) > 0 {
		rows = append(rows, wrapItems(c.Width, whoisIndent, c.Lang.Text("  here    "), n.sessionTexts(c), c.Lang.Text("; ")))
	}
	if len(n.user.Rooms) > 0 {
		rows = append(rows, wrapItems(c.Width, whoisIndent, c.Lang.Text("  rooms   "), texts.TruncateList(c.Lang, maxWhoisRooms, n.user.Rooms), c.listSeparator()))
	}
	rows = []string{n.addLocalTime(c, strings.Join(rows, "\n")), wrapItems(c.Width, whoisIndent, c.Lang.Text("  key     "), n.keyText(c), " ")}
	expiry := n.leaseText(c)
	if !c.Kind.IsTerminal() { // Only scripts have a use for the fencing token.
		expiry = c.Lang.Text("%s (token %s)", expiry, n.Token)
	}
	words(c.Lang.Text("  name    "), expiry)
	return strings.Join(rows, "\n")
}

// botText lists the commands that a bot offers.
func (n *whoisInfo) botText(c Call) string {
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

// presenceText describes whether the owner is connected, away or offline.
func (n *whoisInfo) presenceText(c Call) string {
	switch {
	case n.user.NoAccess:
		return c.Lang.Text("has no access to this server")
	case !n.present && n.leftAt == 0:
		return c.Lang.Text("not connected")
	case !n.present && c.Kind.IsTerminal():
		return c.Lang.Text("not connected, went offline at %s", c.FormatDayAndTime(n.leftAt))
	case !n.present:
		return c.Lang.Text("not connected, left at %s", c.FormatDayAndTime(n.leftAt))
	case !n.isAway:
		return c.Lang.Text("connected")
	case n.away.Text == "":
		return c.Lang.Text("%s, since %s", n.away.ShortText(), c.formatTime(n.away.Wall))
	}
	return c.Lang.Text("%s, since %s: %s", n.away.ShortText(), c.formatTime(n.away.Wall), n.away.Text)
}

func (n *whoisInfo) sessionTexts(c Call) (all []string) {
	for _, s := range n.sessions[:min(len(n.sessions), maxWhoisSessions)] {
		text := c.Lang.Text("%s since %s (%s)", s.node, c.formatTime(s.wall), texts.RoundedDuration(n.now.Sub(s.since)))
		if s.silentFor > 0 {
			text = c.Lang.Text("%s, last heard %s ago", text, texts.RoundedDuration(s.silentFor))
		}
		all = append(all, text)
	}
	if more := len(n.sessions) - len(all); more > 0 {
		all = append(all, c.Lang.Text("and %s more", texts.FormatCount(more)))
	}
	return all
}

// addLocalTime appends the owner's local time to text if their time zone is set. The time goes on the last line if it
// fits, and otherwise on a new line.
func (n *whoisInfo) addLocalTime(c Call, text string) string {
	z, err := when.ZoneLocation(n.user.Zone)
	if n.user.Zone == "" || err != nil {
		return text
	}
	local := c.Lang.Text("local time %s", fsmtime.ToTime(n.clock).In(z).Format("15:04"))
	last := text[strings.LastIndexByte(text, '\n')+1:]
	if c.Width == 0 || displaywidth.String(last)+localTimeIndent+displaywidth.String(local) <= c.Width {
		return text + strings.Repeat(" ", localTimeIndent) + local
	}
	return text + "\n  " + local
}

// keyText returns one of the owner's key fingerprints, followed by the number of keys if there are several.
func (n *whoisInfo) keyText(c Call) []string {
	if n.Owner.Guest() {
		return render.Words(c.Lang.Text("none: a guest"))
	}
	if n.keyCount > 1 {
		return []string{string(n.user.Key), c.Lang.Text("one of %s", texts.FormatCount(n.keyCount))}
	}
	return []string{string(n.user.Key)}
}

// leaseText describes when the nickname expires.
func (n *whoisInfo) leaseText(c Call) string {
	switch left := n.Until.Sub(n.now); {
	case n.Team:
		return c.Lang.Text("of the team, does not expire")
	case n.State == lease.Reserved:
		return c.Lang.Text("registered, kept for %s more unless its owner returns", texts.RoundedDuration(left))
	case n.Registered:
		return c.Lang.Text("registered, kept for %s after each visit", texts.RoundedDuration(n.holdPeriods.Reserved))
	case n.State == lease.Grace:
		return c.Lang.Text("not registered, free in %s unless its owner returns", texts.ExactDuration(left))
	case n.holdPeriods.Grace == 0 || n.Owner.Guest():
		return c.Lang.Text("not registered, free when its owner leaves")
	}
	return c.Lang.Text("not registered, kept for %s after its owner leaves", texts.RoundedDuration(n.holdPeriods.Grace))
}

// AbsenceIn returns a user's away status, such as "away 9 min", and the time until that text changes. The text is
// empty if the user is not away.
func AbsenceIn(l lang.Lang, st *fsm.State, who id.Identity) (text string, changes id.Duration) {
	a, isAway := chat.AbsenceOf(st, who)
	if !isAway {
		return "", 0
	}
	return a.ShortText().In(l), id.Minute - a.Duration%id.Minute
}
