package slash

import (
	"cmp"
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/text/amount"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/words"
)

const (
	maxInvitees       = 20 // maximum number of users in one /invite
	maxInvitesAtLogin = 5  // maximum number of invitations listed at login
)

// roomCommands returns the commands for joining, leaving and describing rooms.
func roomCommands() []Command {
	return []Command{
		{
			Name: "join", Usage: "#ROOM|@NAME", MaxWords: unlimitedWords, Moves: true,
			Help: "go to ROOM, which is created if it does not exist. You also stay in the previous room, until you /part it. At " +
				"most {limit.rooms} rooms. /join @NAME is the same as /query NAME",
			Run: runJoin,
			Complete: func(c Call, before, word string) []string {
				if before == "" && !strings.HasPrefix(word, "@") {
					return matchingRoomNames(c, word, true)
				}
				return completeNick(c, before, word)
			},
			Also:     []string{"j"},
			Synonyms: []string{"enter", "channel"},
		},
		{
			Name: "part", Usage: "[#ROOM]", NeedsPlace: hasNoRoomArg, FreeText: true, Moves: true, discardsText: true,
			Help: "leave this room, or ROOM, on all your terminals. In a DM, go back to the previous room. A room that all have " +
				"left is closed, except #lobby and default rooms, and no user can read its messages again. The last member is asked first",
			Run:      runSlashPart,
			Complete: completeOwnRoom,
			Also:     []string{"leave"},
			Synonyms: []string{"close"},
		},
		{
			Name: "next", Moves: true, Reads: alwaysTrue,
			Help: "go to the next room or DM with unread messages, first to those that are for you. After the last one, go back to " +
				"where you began. Alt-A does the same, and what you were typing is kept as a draft",
			Run: runSlashNext,
		},
		{
			Name:  "rooms",
			Reads: alwaysTrue,
			Help: "list your rooms and the 50 largest, with how many users are in each and how many of them are connected. Yours have the number " +
				"of unread messages, with > if one is for you, and the key that goes there. A terminal also lists recent DMs",
			Run:  listRooms,
			Also: []string{"list", "channels", "ls"},
		},
		{
			Name: "topic", Usage: "[TEXT | -]", FreeText: true,
			NeedsPlace: func(args string) bool { return hasNoRoomArg(args) || len(splitWords(args)) > 1 }, // a topic can begin with #
			Reads:      hasNoArgs,
			Help: "show or set the topic of this room. Its moderators can change it with TEXT, and remove it with -. At most " +
				"{limit.topic} characters",
			Run:      runTopic,
			Synonyms: []string{"subject"},
		},
		{
			Name: "invite", Usage: "NAME... [#ROOM]", NeedsPlace: hasNoRoomArg, MaxWords: unlimitedWords,
			Help: "invite each NAME to this room or to ROOM, connected or not. An invitation works once. It also admits NAME to a private " +
				"room, to which only moderators can invite",
			Run:      runInvite,
			Complete: func(c Call, _, word string) []string { return completeNick(c, "", word) },
		},
		{
			Name: "focus", Usage: "[#ROOM|@NAME|off]",
			moves: func(args string) bool { // any other word, even "on" or "no", can name a room
				word, _ := cutWord(args)
				return args != "" && word != "off"
			},
			Help: "show only the current room or DM, or ROOM, or your DM with NAME. Messages elsewhere, also those to you, are " +
				"only counted above the prompt, except calls. /focus off ends it, and so does going elsewhere",
			Run: runSlashFocus,
			Complete: func(c Call, before, word string) []string {
				if strings.HasPrefix(word, "@") {
					return completeNick(c, before, word)
				}
				return completeOwnRoom(c, before, word)
			},
		},
	}
}

func runJoin(c Call) Outcome {
	if c.Args == "" {
		return refuseWithUsage(c)
	}
	if strings.HasPrefix(c.Args, "@") {
		return runSlashQuery(c)
	}
	if errText := multipleRoomsHint(c); errText != "" {
		return refuse(errText)
	}
	if len(c.words) > 1 {
		return c.refusef("/join takes one word. The name of a room has no spaces, and a room has no key: a private one needs an /invite.")
	}
	name, err := chat.ParseRoom(c.Args)
	if err != nil {
		return refuse(c.Lang.Error(err))
	}
	if name == c.Place && c.IsMemberOf(name) {
		return c.answerf("You are already in %s. /part leaves it.", name)
	}
	out := c.toOutcome(c.Join(name))
	if !out.Refused {
		out.Go = name
	}
	return out
}

// multipleRoomsHint returns a usage hint if the arguments name several rooms, as in "#a,#b" or "#a #b". Otherwise it
// returns "".
func multipleRoomsHint(c Call) string {
	first, rest := cutWord(c.Args)
	first, second, _ := strings.Cut(strings.ReplaceAll(first, "、", ","), ",")
	if second == "" && startsWithAny(rest, "#") {
		second, _ = cutWord(rest)
	}
	second, _, _ = strings.Cut(second, ",")
	a, errA := chat.ParseRoom(first)
	b, errB := chat.ParseRoom(second)
	if errA != nil || errB != nil {
		return ""
	}
	return c.Lang.Text("/%s takes one room at a time: /%[1]s %[2]s, then /%[1]s %[3]s", c.command.Name, a, b)
}

func notInRoomText(c Call, name string) string {
	return c.Lang.Text("You are not in %s. /join %s", name, name)
}

// runSlashPart implements /part. As in IRC, a parting message may follow the room name, but only if the name is written
// with #. A first word without # is never treated as a parting message, because it may be a mistyped room.
func runSlashPart(c Call) Outcome {
	switch errText := multipleRoomsHint(c); {
	case errText != "":
		return refuse(errText)
	case c.Args == "" && c.PartnerNick != "":
		return returnToRoom(c)
	case c.Args == "":
		return leaveRoom(c, c.Place, "")
	}
	word, parting := cutWord(c.Args)
	name, err := chat.ParseRoom(word)
	switch {
	case !strings.HasPrefix(word, "#") && (err != nil || parting != "" || (name != c.Place && !c.IsMemberOf(name))):
		return c.refusef("%s is not a room of yours, and moniker shows no parting words. To leave %s: /part", texts.Shorten(c.Args), c.PlaceTitle())
	case err != nil:
		return refuse(c.Lang.Error(err))
	}
	return leaveRoom(c, name, parting)
}

func leaveRoom(c Call, name, parting string) Outcome {
	others := fsm.Query(c.View, func(st *fsm.State) []string { return slices.Clone(st.Rooms().OfUser(c.Who)) })
	others = slices.DeleteFunc(others, func(other string) bool { return other == name })
	in := c.IsMemberOf(name)
	if !in && name == c.Place {
		return switchFromFormerRoom(c, name, others)
	}
	change, err := c.Leave(name)
	out := c.toOutcome(change, err)
	if !in { // wrap the reply, because it lists the user's rooms
		out.Answer = c.wrapText(out.Answer)
	}
	if out.Refused {
		return out
	}
	out.Note = func() string {
		note := ""
		if change.Note != nil {
			note = change.Note()
		}
		return strings.TrimSpace(note + " " + unsentPartMessageNotice(c, parting))
	}
	if name == c.Place {
		out.Go = fallbackRoom(others)
	}
	return out
}

// fallbackRoom chooses which of the joined rooms to switch to. It prefers the lobby, which is also the result for an
// empty list.
func fallbackRoom(joined []string) string {
	if len(joined) == 0 || slices.Contains(joined, room.Lobby) {
		return room.Lobby
	}
	return joined[0]
}

// switchFromFormerRoom switches to another room when the user is viewing a room of which they are no longer a member.
func switchFromFormerRoom(c Call, name string, joined []string) Outcome {
	to := fallbackRoom(joined)
	return Outcome{
		Go:      to,
		Note:    func() string { return c.Lang.Text("You were no longer in %s.", name) },
		Command: chat.JoinCommand(to).By,
	}
}

func runTopic(c Call) Outcome {
	if word, rest := cutWord(c.Args); startsWithAny(c.Args, "#") { // either a room argument, as in IRC, or a topic such as "#1 is speed"
		name, err := chat.ParseRoom(word)
		canSee := false
		c.View(func(st *fsm.State) {
			_, exists := st.Rooms().Room(name)
			canSee = exists && st.CanSee(name, c.Who)
		})
		switch {
		case err != nil:
		case name == c.Place || (rest == "" && c.IsMemberOf(name)):
			c.Place = name
			c.PartnerNick = ""
			c.Args = rest
		case rest == "":
			return refuse(notInRoomText(c, name))
		case canSee && c.PartnerNick == "":
			return c.refusef("%s\nFor a topic of this room that begins with %s: /topic %s %[2]s TEXT", wrongRoomText(c, name), name, c.Place)
		}
	}
	if err := c.CheckPlaceIsRoom(); err != nil {
		return c.errorOutcome(err)
	}
	var r room.Room
	about := ""
	c.View(func(st *fsm.State) {
		if st.Rooms().In(c.Place, c.Who) {
			r, _ = st.Rooms().Room(c.Place)
			about = DescribeRoom(c.Lang, st, r, c.Kind.IsTerminal())
		}
	})
	currentTopic := answer(c.staleStateWarning() + cmp.Or(about, c.Lang.Text("%s has no topic.", c.Place)))
	if c.Args == "" {
		return currentTopic
	}
	if err := c.CheckOperator(); err != nil {
		return c.errorOutcome(err)
	}
	text := words.CollapseWhitespace(c.Args)
	if text == "-" {
		text = ""
	}
	if text == r.Topic.Text {
		return currentTopic
	}
	return c.toOutcome(c.SetTopic(text))
}

// DescribeRoom returns a room's topic and restrictions, or "" if it has none. Unless atScreen is true, the topic has
// the form that scripts parse.
func DescribeRoom(l lang.Lang, st *fsm.State, r room.Room, atScreen bool) string {
	var lines []string
	switch {
	case r.Topic.Text == "":
	case !atScreen:
		lines = append(lines, l.Text("%s is about: %s (%s)", r.Name, r.Topic.Text, r.Topic.Nick))
	default:
		lines = append(lines, l.Text("Topic: %s (%s)", r.Topic.Text, r.Topic.Nick))
	}
	switch {
	case r.Private && r.Slow > 0:
		lines = append(lines, l.Text("%s is private and in slow mode: one message per user every %s.", r.Name, texts.DurationAsTyped(r.Slow)))
	case r.Private:
		lines = append(lines, l.Text("%s is private.", r.Name))
	case r.Slow > 0:
		lines = append(lines, l.Text("%s is in slow mode: one message per user every %s.", r.Name, texts.DurationAsTyped(r.Slow)))
	}
	if st.Rooms().Registered(r.Name) {
		lines = append(lines, l.Text("Only registered users can write in %s: /register", r.Name))
	}
	if r.ReadOnly {
		lines = append(lines, l.Text("%s is read-only: only its moderators can write.", r.Name))
	}
	if r.Retention != 0 {
		lines = append(lines, describeRetention(l, r, st.Retention()))
	}
	return strings.Join(lines, "\n")
}

func runInvite(c Call) Outcome {
	names, rooms := Invitees(c.words, func(word string) bool {
		_, errText := resolveJoinedRoom(c, word)
		return errText == ""
	})
	switch {
	case len(names) == 0 || len(rooms) > 1:
		return refuseWithUsage(c)
	case len(names) > maxInvitees:
		return c.refusef("/invite takes at most %s.", lang.Count(maxInvitees, "nickname"))
	case len(rooms) == 1:
		place, errText := resolveJoinedRoom(c, rooms[0])
		if errText != "" {
			return refuse(errText)
		}
		c.Place, c.PartnerNick = place, ""
	}
	if err := c.CheckPlaceIsRoom(); err != nil {
		return c.errorOutcome(err)
	}
	if len(names) > 1 {
		return c.toOutcome(c.InviteAll(names))
	}
	who, err := c.ResolveInvitee(names[0])
	if err != nil {
		return c.errorOutcome(err)
	}
	return c.toOutcome(c.Invite(who))
}

// Invitees splits the arguments of /invite into nicknames and rooms. Nicknames may be separated by commas. A word is
// a room if it starts with #. A word without # is a room only if it follows a single nickname and isRoom accepts the
// word.
func Invitees(args []string, isRoom func(word string) bool) (names, rooms []string) {
	for _, word := range args {
		if strings.HasPrefix(word, "#") {
			rooms = append(rooms, word)
		} else {
			names = append(names, strings.FieldsFunc(word, func(r rune) bool { return strings.ContainsRune(",，、", r) })...)
		}
	}
	if len(args) == 2 && slices.Equal(names, args) && isRoom(args[1]) {
		return args[:1], args[1:]
	}
	return names, rooms
}

// InvitationsIn returns the login notices for a user's pending invitations. It omits invitations from ignored users.
func InvitationsIn(l lang.Lang, st *fsm.State, who id.Identity) (all []string) {
	more := 0
	for _, place := range st.Rooms().InvitedTo(who) {
		switch by, invited := chat.InvitedBy(st, place, who); {
		case !invited:
		case len(all) < maxInvitesAtLogin:
			all = append(all, texts.FormatInvitation(l, by, place))
		default:
			more++
		}
	}
	if more > 0 {
		all = append(all, l.Text("You are invited to %s. /rooms lists them.", lang.Count(more, "more room")))
	}
	return all
}

// Focus is a change to a user's focus mode, which hides activity in other places.
type Focus byte

// These are the values of Focus. The zero value leaves focus mode unchanged. Regardless of the value, focus mode ends
// when the user switches to another place.
const (
	FocusOn Focus = iota + 1
	FocusOff
)

func runSlashFocus(c Call) Outcome {
	on, notSwitch := amount.Switch(c.Args)
	_, notRoom := resolveJoinedRoom(c, c.Args)
	isSwitch := notSwitch == nil && (notRoom != "" || c.Args == "off") // the argument may name a room such as #no
	switch {
	case isSwitch && on:
		c.Args = ""
	case isSwitch && !c.Focus:
		return c.answerf("Nothing is hidden. To show only %s: /focus", c.PlaceTitle())
	case isSwitch:
		return Outcome{Focus: FocusOff, Answer: c.Lang.Text("Messages elsewhere are shown again.")}
	}
	place := c.Place
	with := c.PartnerNick
	errText := ""
	if name, ok := strings.CutPrefix(c.Args, "@"); ok {
		there := openConversation(c, name)
		if there.Refused {
			return there
		}
		place, with = cmp.Or(there.Go, place), cmp.Or(there.PartnerNick, with)
	} else if c.Args != "" {
		with = ""
		place, errText = resolveJoinedRoom(c, c.Args)
	}
	if errText != "" {
		return refuse(errText)
	}
	title := place
	if with != "" {
		title = "@" + with
	}
	out := Outcome{
		Focus:  FocusOn,
		Answer: c.Lang.Text("Only %s is shown now. Messages elsewhere are counted above the prompt. To show them: /focus off", title),
	}
	if place != c.Place {
		out.Go, out.PartnerNick = place, with
	}
	return out
}

// resolveJoinedRoom returns the canonical name of a room that the user has joined, or an error text.
func resolveJoinedRoom(c Call, typed string) (name, errText string) {
	switch there, err := c.ResolveJoinedRoom(typed); {
	case err == nil:
		return there.Place, ""
	case chat.AsRefusal(err).Code == fsm.NotInRoom:
		return "", notInRoomText(c, there.Place)
	default:
		return "", c.Lang.Error(err)
	}
}
