package chat

import (
	"cmp"
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/fsm/room"
	"moniker/sshfront/amount"
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/internal/texts"
	"moniker/sshfront/internal/words"
	"moniker/sshfront/lang"
	"moniker/sshfront/render"
)

const (
	roomsListed    = 50 // by /rooms
	narrowRooms    = 60 // cells; below that /rooms shows first what is unread
	maxInvitees    = 20 // of one /invite
	invitesAtLogin = 5  // named to a user who logs in
)

// roomCommands are the commands to enter, leave and describe rooms.
func roomCommands() []Command {
	return []Command{
		{
			Name: "join", Usage: "#ROOM|@NAME", MaxWords: anyWords, Moves: true,
			Help: "go to ROOM, which is created if it does not exist. You also stay in the room before, until you /part it. At most " +
				"{limit.rooms} rooms. /join @NAME is the same as /query NAME",
			Run: join,
			Complete: func(c Call, before, word string) []string {
				if before == "" && !strings.HasPrefix(word, "@") {
					return roomNames(c, word, true)
				}
				return completeNick(c, before, word)
			},
			Also:     []string{"j"},
			Synonyms: []string{"enter", "channel"},
		},
		{
			Name: "part", Usage: "[#ROOM]", NeedsPlace: namesNoRoom, FreeText: true, Moves: true,
			Help: "leave this room, or ROOM, on all your terminals. In a private conversation, go back to the room before. A room that all have " +
				"left is closed, except #lobby, and no user can read its messages again. The last member is asked first",
			Run:      part,
			Complete: completeOwnRoom,
			Also:     []string{"leave"},
			Synonyms: []string{"close"},
		},
		{
			Name: "next", Moves: true, Reads: always,
			Help: "go to the next place with unread messages, first to those that are for you. After the last one, go back to where you began. " +
				"Alt-A does the same, and what you were typing waits in its place",
			Run: next,
		},
		{
			Name:  "rooms",
			Reads: always,
			Help: "list your rooms and the 50 largest, with how many users are in each and how many of them are connected. Yours have the number " +
				"of unread messages, with > if one is for you, and the key that goes there",
			Run:  listRooms,
			Also: []string{"list", "channels", "ls"},
		},
		{
			Name: "topic", Usage: "[TEXT | -]", FreeText: true,
			NeedsPlace: func(args string) bool { return namesNoRoom(args) || len(allWords(args)) > 1 }, // a topic can begin with #
			Reads:      bare,
			Help:       "show what this room is about. Its operators can change that with TEXT, and remove it with -. At most {limit.topic} characters",
			Run:        topicOfRoom,
			Synonyms:   []string{"subject"},
		},
		{
			Name: "invite", Usage: "NAME... [#ROOM]", NeedsPlace: namesNoRoom, MaxWords: anyWords,
			Help: "invite each NAME to this room or to ROOM, connected or not. An invitation works once. It also opens a private room, to which only operators " +
				"can invite",
			Run:      invite,
			Complete: func(c Call, _, word string) []string { return completeNick(c, "", word) },
		},
		{
			Name: "focus", Usage: "[#ROOM|@NAME|off]",
			Help: "show only this place, or ROOM, or your conversation with NAME. Messages elsewhere, also those to you, are only counted above " +
				"the prompt, and nothing rings. /focus off ends it, and so does going elsewhere",
			Run: focus,
			Complete: func(c Call, before, word string) []string {
				if strings.HasPrefix(word, "@") {
					return completeNick(c, before, word)
				}
				return completeOwnRoom(c, before, word)
			},
		},
	}
}

func join(c Call) Outcome {
	if c.Args == "" {
		return usage(c)
	}
	if strings.HasPrefix(c.Args, "@") {
		return query(c)
	}
	if why := severalRooms(c); why != "" {
		return refuse(why)
	}
	if len(c.words) > 1 {
		return c.refusef("/join takes one word. The name of a room has no blanks, and a room has no key: a private one needs an /invite.")
	}
	name, err := ops.ParseRoom(c.Args)
	if err != nil {
		return refuse(c.Lang.Error(err))
	}
	if name == c.Place && c.actor().IsIn(name) {
		return c.answerf("You are already in %s. /part leaves it.", name)
	}
	out := c.outcome(c.actor().Join(name))
	if !out.Refused {
		out.Go = name
	}
	return out
}

// severalRooms says what to type if the arguments list rooms, as in "#a,#b" and "#a #b". Otherwise it
// is empty.
func severalRooms(c Call) string {
	first, rest := cutWord(c.Args)
	first, second, _ := strings.Cut(strings.ReplaceAll(first, "、", ","), ",")
	if second == "" && startsWith(rest, "#") {
		second, _ = cutWord(rest)
	}
	second, _, _ = strings.Cut(second, ",")
	a, errA := ops.ParseRoom(first)
	b, errB := ops.ParseRoom(second)
	if errA != nil || errB != nil {
		return ""
	}
	return c.Lang.Text("/%s takes one room at a time: /%[1]s %[2]s, then /%[1]s %[3]s", c.command.Name, a, b)
}

func notIn(c Call, name string) string { return c.Lang.Text("You are not in %s. /join %s", name, name) }

// part leaves a room. As in IRC, parting words may follow a room that is written with its #. A word
// without # may be a mistyped room, so it is not taken for a parting word.
func part(c Call) Outcome {
	switch why := severalRooms(c); {
	case why != "":
		return refuse(why)
	case c.Args == "" && c.With != "":
		return backToRoom(c)
	case c.Args == "":
		return leave(c, c.Place, "")
	}
	word, parting := cutWord(c.Args)
	name, err := ops.ParseRoom(word)
	switch {
	case !strings.HasPrefix(word, "#") && (err != nil || parting != "" || (name != c.Place && !c.actor().IsIn(name))):
		return c.refusef("%s is not a room of yours, and moniker shows no parting words. To leave %s: /part", texts.Shorten(c.Args), c.actor().Title())
	case err != nil:
		return refuse(c.Lang.Error(err))
	}
	return leave(c, name, parting)
}

func leave(c Call, name, parting string) Outcome {
	others := fsm.Query(c.View, func(st *fsm.State) []string { return slices.Clone(st.Rooms().Of(c.Who)) })
	others = slices.DeleteFunc(others, func(other string) bool { return other == name })
	in := c.actor().IsIn(name)
	if !in && name == c.Place {
		return leaveLostRoom(c, name, others)
	}
	change, err := c.actor().Leave(name)
	out := c.outcome(change, err)
	if !in { // the answer lists rooms
		out.Answer = c.sentence(out.Answer)
	}
	if out.Refused {
		return out
	}
	out.Done = func() string { return strings.TrimSpace(change.Note() + " " + unread(c, parting)) }
	if name == c.Place {
		out.Go = nextRoom(others)
	}
	return out
}

// nextRoom returns the room to show to a user who is in the rooms of.
func nextRoom(of []string) string {
	if len(of) == 0 || slices.Contains(of, room.Lobby) {
		return room.Lobby
	}
	return of[0]
}

// leaveLostRoom takes a user whose screen shows a room that they are not in any more to one
// that they are in.
func leaveLostRoom(c Call, name string, of []string) Outcome {
	to := nextRoom(of)
	return Outcome{
		Go:      to,
		Done:    func() string { return c.Lang.Text("You were no longer in %s.", name) },
		Propose: ops.JoinRoom(to).By,
	}
}

func listRooms(c Call) Outcome {
	all := c.actor().Rooms()
	slices.SortStableFunc(all, func(a, b ops.ListedRoom) int { return cmp.Compare(b.Members, a.Members) })
	var shown []ops.ListedRoom
	for i, r := range all {
		if i < roomsListed || r.Joined {
			shown = append(shown, r)
		}
	}
	text := roomTable(c, shown)
	if more := len(all) - len(shown); more > 0 {
		text += "\n" + c.Lang.Text("and %s more", texts.Count(more))
	}
	if c.Drafts != nil {
		if places := c.Drafts(); len(places) > 0 {
			text += "\n" + c.sentence(c.Lang.Text("You have a draft in %s.", texts.AllOf(c.Lang, places)))
		}
	}
	return answer(c.staleNote() + text)
}

func roomTable(c Call, list []ops.ListedRoom) string {
	keys := fsm.Query(c.View, func(st *fsm.State) []string { return numbered(st, c.Who) })
	own, unread := c.actor().Profile(), c.actor().Unread(c.readAt(), nil)
	var rows [][]string
	for _, r := range list {
		you := "-"
		switch {
		case r.Row.Name == c.Place:
			you = c.Lang.Text("here")
		case r.Joined:
			you = c.Lang.Text("in")
		case r.Invited:
			you = c.Lang.Text("invited")
		}
		if level := own.Notify(r.Row.Name); level != profile.NotifyAll {
			you += c.comma() + "/notify " + level.String()
		}
		if r.Private {
			you += c.comma() + c.Lang.Text("private")
		}
		if r.ReadOnly {
			you += c.comma() + c.Lang.Text("read-only")
		}
		key := ""
		if number := slices.Index(keys, r.Row.Name) + 1; number > 0 {
			key = "Alt-" + texts.Count(number)
		}
		rows = append(rows, []string{r.Row.Name, you, texts.Count(r.Members), texts.Count(r.Connected), unread[r.Row.Name].String(), key, r.Topic})
	}
	columns := []render.Column{
		{Title: c.Lang.Text("ROOM")}, {Title: c.Lang.Text("YOU")}, {Title: c.Lang.Text("PEOPLE"), Right: true}, {Title: c.Lang.Text("CONNECTED"), Right: true},
		{Title: c.Lang.Text("UNREAD")}, {Title: c.Lang.Text("PRESS")}, {Title: c.Lang.Text("TOPIC"), Cut: true},
	}
	order := []int{0, 1, 2, 3, 4, 5, 6}
	switch {
	case c.Width == 0: // a program has no keys, and may count the columns
		order = []int{0, 1, 2, 3, 6, 4}
	case c.Width < narrowRooms: // a table loses its last columns
		order = []int{0, 4, 5, 1, 2, 3, 6}
	}
	order = slices.DeleteFunc(order, func(i int) bool {
		return !slices.ContainsFunc(rows, func(row []string) bool { return row[i] != "" })
	})
	for i := range rows {
		rows[i] = inOrder(rows[i], order)
	}
	return c.table(inOrder(columns, order), rows)
}

// inOrder returns the elements of all that have some indexes.
func inOrder[T any](all []T, indexes []int) (some []T) {
	for _, i := range indexes {
		some = append(some, all[i])
	}
	return some
}

func topicOfRoom(c Call) Outcome {
	if word, rest := cutWord(c.Args); startsWith(c.Args, "#") { // a room, as IRC has it, or a text such as "#1 is speed"
		name, err := ops.ParseRoom(word)
		sees := false
		c.View(func(st *fsm.State) {
			_, exists := st.Rooms().Room(name)
			sees = exists && st.Sees(name, c.Who)
		})
		switch {
		case err != nil:
		case name == c.Place || (rest == "" && c.actor().IsIn(name)):
			c.Place = name
			c.With = ""
			c.Args = rest
		case rest == "":
			return refuse(notIn(c, name))
		case sees && c.With == "":
			return c.refusef("%s\nFor a topic of this room that begins with %s: /topic %s %[2]s TEXT", otherRoom(c, name), name, c.Place)
		}
	}
	if err := c.actor().CheckInRoom(); err != nil {
		return c.refused(err)
	}
	var r room.Room
	about := ""
	c.View(func(st *fsm.State) {
		if st.Rooms().In(c.Place, c.Who) {
			r, _ = st.Rooms().Room(c.Place)
			about = AboutIn(c.Lang, st, r)
		}
	})
	now := answer(c.staleNote() + cmp.Or(about, c.Lang.Text("%s has no topic.", c.Place)))
	if c.Args == "" {
		return now
	}
	if err := c.actor().CheckOperator(); err != nil {
		return c.refused(err)
	}
	text := words.OneLine(c.Args)
	if text == "-" {
		text = ""
	}
	if text == r.Topic.Text {
		return now
	}
	return c.outcome(c.actor().SetTopic(text))
}

// AboutIn returns what users see of a room when they enter it: its topic, and who may
// enter and write. It is empty if there is nothing to show.
func AboutIn(l lang.Lang, st *fsm.State, r room.Room) string {
	var lines []string
	if r.Topic.Text != "" {
		lines = append(lines, l.Text("%s is about: %s (%s)", r.Name, r.Topic.Text, r.Topic.Nick))
	}
	switch {
	case r.Private && r.Slow > 0:
		lines = append(lines, l.Text("%s is private and in slow mode: one message per user every %s.", r.Name, texts.Span(r.Slow)))
	case r.Private:
		lines = append(lines, l.Text("%s is private.", r.Name))
	case r.Slow > 0:
		lines = append(lines, l.Text("%s is in slow mode: one message per user every %s.", r.Name, texts.Span(r.Slow)))
	}
	if st.Rooms().Registered(r.Name) {
		lines = append(lines, l.Text("Only registered users can write in %s: /register", r.Name))
	}
	if r.ReadOnly {
		lines = append(lines, l.Text("%s is read-only: only its operators can write.", r.Name))
	}
	if r.Keeps != 0 {
		lines = append(lines, keepsIn(l, r, st.Retention()))
	}
	return strings.Join(lines, "\n")
}

func invite(c Call) Outcome {
	names, rooms := Invitees(c.words, func(word string) bool {
		_, why := ownRoom(c, word)
		return why == ""
	})
	switch {
	case len(names) == 0 || len(rooms) > 1:
		return usage(c)
	case len(names) > maxInvitees:
		return c.refusef("/invite takes at most %s.", lang.Count(maxInvitees, "name"))
	case len(rooms) == 1:
		place, why := ownRoom(c, rooms[0])
		if why != "" {
			return refuse(why)
		}
		c.Place, c.With = place, ""
	}
	if err := c.actor().CheckInRoom(); err != nil {
		return c.refused(err)
	}
	if len(names) > 1 {
		return c.outcome(c.actor().InviteAll(names))
	}
	who, err := c.actor().Invitee(names[0])
	if err != nil {
		return c.refused(err)
	}
	return c.outcome(c.actor().Invite(who))
}

// Invitees divides the words of /invite into names, which commas may separate, and rooms. A room needs its #, except after a
// single name, where isRoom decides.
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

// InvitationsIn returns what to show at login about invitations. Those by ignored users
// are left out.
func InvitationsIn(l lang.Lang, st *fsm.State, who id.Identity) (all []string) {
	more := 0
	for _, place := range st.Rooms().InvitedTo(who) {
		switch by, invited := ops.Invitation(st, place, who); {
		case !invited:
		case len(all) < invitesAtLogin:
			all = append(all, texts.InvitedIn(l, by, place))
		default:
			more++
		}
	}
	if more > 0 {
		all = append(all, l.Text("You are invited to %s. /rooms lists them.", lang.Count(more, "more room")))
	}
	return all
}

// Focus is a change of a user's focus, which hides what happens in other places.
type Focus byte

// The changes of a focus. Zero changes nothing, but a focus ends when the user goes to
// another place.
const (
	FocusOn Focus = iota + 1
	FocusOff
)

func focus(c Call) Outcome {
	on, notSwitch := amount.Switch(c.Args)
	_, notRoom := ownRoom(c, c.Args)
	isSwitch := notSwitch == nil && (notRoom != "" || c.Args == "off") // a room may be #no
	switch {
	case isSwitch && on:
		c.Args = ""
	case isSwitch && !c.Focus:
		return c.answerf("Nothing is hidden. To show only %s: /focus", c.actor().Title())
	case isSwitch:
		return Outcome{Focus: FocusOff, Answer: c.Lang.Text("Messages elsewhere are shown again.")}
	}
	place := c.Place
	with := c.With
	why := ""
	if name, ok := strings.CutPrefix(c.Args, "@"); ok {
		there := converse(c, name)
		if there.Refused {
			return there
		}
		place, with = cmp.Or(there.Go, place), cmp.Or(there.With, with)
	} else if c.Args != "" {
		with = ""
		place, why = ownRoom(c, c.Args)
	}
	if why != "" {
		return refuse(why)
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
		out.Go, out.With = place, with
	}
	return out
}

// ownRoom returns the name of a room that the user is in, or says why it is none.
func ownRoom(c Call, typed string) (name, why string) {
	switch there, err := c.actor().OwnRoom(typed); {
	case err == nil:
		return there.Place, ""
	case ops.RefusalOf(err).Code == fsm.NotInRoom:
		return "", notIn(c, there.Place)
	default:
		return "", c.Lang.Error(err)
	}
}
