package chat

import (
	"cmp"
	"slices"
	"strings"
	"unicode/utf8"

	"moniker/fsm"
	"moniker/fsm/archival"
	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/sshfront/amount"
	"moniker/sshfront/internal/mention"
	"moniker/sshfront/internal/online"
	"moniker/sshfront/internal/past"
	"moniker/sshfront/lang"
	"moniker/sshfront/nick"
	"moniker/sshfront/render"
)

const (
	roomsListed    = 50 // by /rooms
	narrowRooms    = 60 // cells; below that /rooms shows first what is unread
	roomsInAnswer  = 20 // named to a user who cannot leave a room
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
			Name: "part", Usage: "[#ROOM]", FreeText: true, Moves: true,
			Help: "leave this room, or ROOM, on all your terminals. In a private conversation, go back to the room before. A room that all have " +
				"left is closed, except #lobby, and no user can read its messages again. A terminal asks the last member first",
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
			Reads:    bare,
			Help:     "show what this room is about. Its operators can change that with TEXT, and remove it with -. At most {limit.topic} characters",
			Run:      topicOfRoom,
			Synonyms: []string{"subject"},
		},
		{
			Name: "invite", Usage: "NAME [#ROOM]", MaxWords: 2,
			Help: "invite NAME to this room or to ROOM, connected or not. An invitation works once. It also opens a private room, to which only operators " +
				"can invite",
			Run:      invite,
			Complete: completeNick,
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
	name, err := Room(c.Args)
	if err != nil {
		return refuse(c.Lang.Error(err))
	}
	if name == c.Place && isIn(c, name) {
		return c.answerf("You are already in %s. /part leaves it.", name)
	}
	if why := roomLimit(c, name); why != "" {
		return refuse(why)
	}
	if why := similarRoom(c, name); why != "" {
		return refuse(why)
	}
	return Outcome{Go: name, Propose: JoinOrMake(c.View, name).By, Done: newRoomNote(c, name)}
}

// newRoomNote returns a function that says, after a join, that it has created the room.
func newRoomNote(c Call, name string) func() string {
	var existed, was bool
	c.View(func(st *fsm.State) {
		_, existed = st.Rooms().Room(name)
		was = st.Rooms().In(name, c.Who)
	})
	return func() string {
		made := false
		c.View(func(st *fsm.State) {
			r, _ := st.Rooms().Room(name)
			m, in := st.Rooms().Member(room.Participant{Place: name, Who: c.Who})
			made = in && (r.Made == m.Since || (r.Made == id.Event{} && !existed && st.Rooms().Runs(m.Participant))) // Made needs level 3
		})
		if !made || was || name == room.Lobby {
			return ""
		}
		if meant := meantRoom(c, name); meant != "" {
			return c.Lang.Text("%s is a new room, and you run it. If you meant %s: /part %[1]s, then /join %[2]s", name, meant)
		}
		return c.Lang.Text("%s is a new room, and you run it.", name)
	}
}

// meantRoom returns a room that the user can see, and whose name begins with typed or is one edit from
// it. The user's own rooms come first. It returns "" if there is none.
func meantRoom(c Call, typed string) string {
	var all []string
	c.View(func(st *fsm.State) {
		all = slices.Clone(st.Rooms().Of(c.Who))
		for _, r := range st.Rooms().Rooms() {
			if st.Sees(r.Name, c.Who) {
				all = append(all, r.Name)
			}
		}
	})
	for _, name := range all {
		_, near := typoOf(typed, []string{name})
		if name != typed && (strings.HasPrefix(name, typed) || (near && len(name) > len("#ab"))) { // shorter names are all near each other
			return name
		}
	}
	return ""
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
	a, errA := Room(first)
	b, errB := Room(second)
	if errA != nil || errB != nil {
		return ""
	}
	return c.Lang.Text("/%s takes one room at a time: /%[1]s %[2]s, then /%[1]s %[3]s", c.command.Name, a, b)
}

// JoinRoom returns the command to join a room by its name, as Room returns it.
func JoinRoom(name string) fsm.Join {
	n, _ := parseRoom(name) // without skeletons the state machine refuses the name
	return fsm.Join{Room: name, Skeletons: n.Skeletons}
}

// JoinOrMake is JoinRoom for a room that may be new. As Comparable does for users, it finds the
// look-alikes that have skeletons of an earlier release.
func JoinOrMake(view func(func(*fsm.State)), name string) fsm.Join {
	join := JoinRoom(name)
	n, _ := parseRoom(name)
	variants := slices.Collect(nick.Variants(n))
	view(func(st *fsm.State) {
		for _, v := range variants {
			if _, alike := st.Rooms().Alike(v.Skeletons); alike {
				join.Skeletons = v.Skeletons
				return
			}
		}
	})
	return join
}

// isIn reports whether the user is in a room. A room on the user's screen may be one from
// which the user was removed.
func isIn(c Call, name string) (in bool) {
	c.View(func(st *fsm.State) { in = st.Rooms().In(name, c.Who) })
	return in
}

// similarRoom says that a new room would look like one that the user can see; it is empty if
// it does not. The state machine decides, but does not explain.
func similarRoom(c Call, name string) (why string) {
	n := JoinOrMake(c.View, name)
	c.View(func(st *fsm.State) {
		_, exists := st.Rooms().Room(name)
		if other, is := st.Rooms().Alike(n.Skeletons); is && !exists && st.Sees(other, c.Who) {
			why = LooksLikeIn(c.Lang, name, other)
		}
	})
	return why
}

// roomLimit says which limit keeps the user from joining a room; it is empty if none does.
// The state machine decides.
func roomLimit(c Call, name string) string {
	var own, all int
	var limit, maxAllRooms int64
	var in, exists bool
	c.View(func(st *fsm.State) {
		of := st.Rooms().Of(c.Who)
		in = slices.Contains(of, name)
		own = len(of)
		all = st.Rooms().Len()
		_, exists = st.Rooms().Room(name)
		limit, maxAllRooms = st.Settings().Get(setting.LimitRooms), st.Settings().Get(setting.LimitAllRooms)
	})
	switch {
	case in:
		return ""
	case int64(own) >= limit:
		return c.Lang.Text("You are in %s, which is the limit. To leave one: /part #ROOM", lang.Count(own, "room"))
	case !exists && int64(all) >= maxAllRooms:
		return c.Lang.Text("%s does not exist and cannot be created: the cluster has %s, which is the limit. /rooms lists them.", name, lang.Count(all, "room"))
	}
	return ""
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
	name, err := Room(word)
	switch {
	case !strings.HasPrefix(word, "#") && (err != nil || parting != "" || (name != c.Place && !isIn(c, name))):
		return c.refusef("%s is not a room of yours, and moniker shows no parting words. To leave %s: /part", shorten(c.Args), c.title())
	case err != nil:
		return refuse(c.Lang.Error(err))
	}
	return leave(c, name, parting)
}

func leave(c Call, name, parting string) Outcome {
	var of []string
	var deleted int
	var level uint64
	var closes bool   // the room, whose messages are in the archive
	var archived bool // they stay there then
	c.View(func(st *fsm.State) {
		of = slices.Clone(st.Rooms().Of(c.Who))
		deleted = st.PartDeletes(name, c.Who)
		level = st.Level()
		closes = st.HasArchive() && name != room.Lobby && st.Rooms().Size(name) == 1
		r, _ := st.Rooms().Room(name)
		archived = st.HasArchive() && r.Keeps == 0
	})
	at := slices.Index(of, name)
	switch {
	case at < 0 && name == c.Place:
		return leaveLostRoom(c, name, of)
	case at < 0 && len(of) == 0:
		return c.refusef("You are not in %s, and in no other room. To enter one: /join #ROOM", name)
	case at < 0:
		return refuse(c.sentence(c.Lang.Text("You are not in %s. You are in %s.", name, strings.Join(c.atMost(roomsInAnswer, of), c.comma()))))
	}
	of = slices.Delete(of, at, at+1)
	if len(of) == 0 {
		return c.refusef("%s is your only room. To go to another one: /join #ROOM. To leave moniker: /quit", name)
	}
	done := func() string { return strings.TrimSpace(leftRoom(c, name, archived) + " " + unread(c, parting)) }
	out := Outcome{Done: done, Propose: fsm.Part{Room: name}.By}
	switch asks := c.Width > 0 && c.Warned != name; {
	case asks && closes && (deleted > 0 || mayHaveMessages(c, name)):
		out = c.refusef("You are the last member of %s, so leaving closes it, and no user can read its messages again. "+
			"The server's operators can export them until they expire or are deleted. To leave, type again: /part %[1]s", name)
		if !archived {
			out = c.refusef("You are the last member of %s, so leaving erases all its messages, for good. To do that, type again: /part %[1]s", name)
		}
		out.Warned = name
		return out
	case asks && deleted > 0:
		out = c.refusef("You are the last member of %s, so leaving deletes it with its %s. To do that, type again: /part %[1]s", name, lang.Count(deleted, "message"))
		out.Warned = name
		return out
	case asks && level >= fsm.KindPartSafely.Level(): // the other members may leave first
		out.Propose = fsm.PartSafely{Room: name}.By
	}
	if name == c.Place {
		out.Go = nextRoom(of)
	}
	return out
}

// mayHaveMessages reports whether the archive has a message of a place, or cannot be read.
func mayHaveMessages(c Call, place string) bool {
	r := c.past()
	r.Ignored = true
	p := r.Select(archival.Query{Spans: past.In(place), Limit: 1})
	return len(p.Rows) > 0 || p.More() || p.Partial()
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
		Propose: JoinRoom(to).By,
	}
}

// leftRoom says what cannot be seen after the user left a room. archived reports that its messages outlast it.
func leftRoom(c Call, name string, archived bool) string {
	exists := false
	c.View(func(st *fsm.State) { _, exists = st.Rooms().Room(name) })
	switch {
	case !exists && archived:
		return c.Lang.Text("Nobody was left in %s, so it is closed. Only the server's operators can still export its messages.", name)
	case !exists:
		return c.Lang.Text("Nobody was left in %s, so it was deleted with its messages.", name)
	case name != c.Place:
		return c.Lang.Text("You have left %s.", name)
	}
	return ""
}

// roomRow is a room in the answer to /rooms.
type roomRow struct {
	name, topic          string
	members, connected   int
	private, in, invited bool // in and invited: the user is
	readOnly             bool
	number               int // of its key; zero: it has none
	unread               mention.Count
	level                profile.Notify
}

func listRooms(c Call) Outcome {
	var rooms []room.Room
	var keys []string
	var own profile.Row
	c.View(func(st *fsm.State) {
		rooms = st.Rooms().Rooms()
		keys = numbered(st, c.Who)
		own = st.Profiles().Of(c.Who)
	})
	all := make([]roomRow, 0, len(rooms))
	viewSome(c, rooms, func(st *fsm.State, some []room.Room) {
		for _, r := range some {
			if !st.Sees(r.Name, c.Who) {
				continue
			}
			_, invited := st.Rooms().Invitation(room.Participant{Place: r.Name, Who: c.Who})
			all = append(all, roomRow{
				name: r.Name, topic: r.Topic.Text, private: r.Private, readOnly: r.ReadOnly, invited: invited,
				in: st.Rooms().In(r.Name, c.Who), members: st.Rooms().Size(r.Name), number: slices.Index(keys, r.Name) + 1,
				level: own.Notify(r.Name),
			})
		}
	})
	slices.SortFunc(all, func(a, b roomRow) int {
		return cmp.Or(cmp.Compare(b.members, a.members), cmp.Compare(a.name, b.name))
	})
	var shown []roomRow
	for i, r := range all {
		if i < roomsListed || r.in {
			shown = append(shown, r)
		}
	}
	unread, connected := mention.Counts(c.past(), c.Nick.Display, c.Seen), online.ByRoom(c.View)
	for i, r := range shown {
		shown[i].unread, shown[i].connected = unread[r.name], connected[r.name]
	}
	text := roomTable(c, shown)
	if more := len(all) - len(shown); more > 0 {
		text += "\n" + c.Lang.Text("and %s more", count(more))
	}
	if c.Drafts != nil {
		if places := c.Drafts(); len(places) > 0 {
			text += "\n" + c.sentence(c.Lang.Text("You have a draft in %s.", c.allOf(places)))
		}
	}
	return answer(c.staleNote() + text)
}

func roomTable(c Call, list []roomRow) string {
	var rows [][]string
	for _, r := range list {
		you := "-"
		switch {
		case r.name == c.Place:
			you = c.Lang.Text("here")
		case r.in:
			you = c.Lang.Text("in")
		case r.invited:
			you = c.Lang.Text("invited")
		}
		if r.level != profile.NotifyAll {
			you += c.comma() + "/notify " + r.level.String()
		}
		if r.private {
			you += c.comma() + c.Lang.Text("private")
		}
		if r.readOnly {
			you += c.comma() + c.Lang.Text("read-only")
		}
		key := ""
		if r.number > 0 {
			key = "Alt-" + count(r.number)
		}
		rows = append(rows, []string{r.name, you, count(r.members), count(r.connected), r.unread.String(), key, r.topic})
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
		name, err := Room(word)
		sees := false
		c.View(func(st *fsm.State) {
			_, exists := st.Rooms().Room(name)
			sees = exists && st.Sees(name, c.Who)
		})
		switch {
		case err != nil:
		case name == c.Place || (rest == "" && isIn(c, name)):
			c.Place = name
			c.With = ""
			c.Args = rest
		case rest == "":
			return refuse(notIn(c, name))
		case sees && c.With == "":
			return c.refusef("%s\nFor a topic of this room that begins with %s: /topic %s %[2]s TEXT", otherRoom(c, name), name, c.Place)
		}
	}
	if why := notARoom(c); why != "" {
		return refuse(why)
	}
	var r room.Room
	var limit int64
	about := ""
	c.View(func(st *fsm.State) {
		if st.Rooms().In(c.Place, c.Who) {
			r, _ = st.Rooms().Room(c.Place)
			about = AboutIn(c.Lang, st, r)
		}
		limit = st.Settings().Get(setting.LimitTopic)
	})
	now := answer(c.staleNote() + cmp.Or(about, c.Lang.Text("%s has no topic.", c.Place)))
	if c.Args == "" {
		return now
	}
	if why := notOperator(c); why != "" {
		return refuse(why)
	}
	text, place := OneLine(c.Args), c.Place
	if text == "-" {
		text = ""
	}
	if n := utf8.RuneCountInString(text); int64(n) > limit || len(text) > room.MaxTopic {
		return refuse(tooLong(c, lang.New("A topic"), n, int(limit)))
	}
	if text == r.Topic.Text {
		return now
	}
	return Outcome{Propose: fsm.SetTopic{Room: place, Text: text}.By}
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
		lines = append(lines, l.Text("%s is private and in slow mode: one message per user every %s.", r.Name, span(r.Slow)))
	case r.Private:
		lines = append(lines, l.Text("%s is private.", r.Name))
	case r.Slow > 0:
		lines = append(lines, l.Text("%s is in slow mode: one message per user every %s.", r.Name, span(r.Slow)))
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
	if c.Args == "" {
		return usage(c)
	}
	name := c.words[0]
	if len(c.words) > 1 {
		other := c.words[1]
		if strings.HasPrefix(name, "#") {
			name, other = other, name
		}
		place, why := ownRoom(c, other)
		if _, err := Owner(c.View, other); why != "" && err == nil {
			return c.refusef("/invite takes one name at a time.")
		} else if why != "" {
			return refuse(why)
		}
		c.Place, c.With = place, ""
	}
	if why := notARoom(c); why != "" {
		return refuse(why)
	}
	who, display, why := invitee(c, name)
	if why != "" {
		return refuse(why)
	}
	place := c.Place
	var in, invited, private, operator bool
	c.View(func(st *fsm.State) {
		r, _ := st.Rooms().Room(place)
		in = st.Rooms().In(place, who)
		private = r.Private
		operator = st.Runs(place, c.Who)
		_, invited = st.Rooms().Invitation(room.Participant{Place: place, Who: who})
	})
	switch {
	case private && !operator:
		return c.refusef("Only operators can invite while %s is private. %s", place, operatorsOf(c))
	case in:
		return c.refusef("%s is already in %s.", display, place)
	case invited:
		return c.refusef("%s is already invited to %s.", display, place)
	}
	return Outcome{
		Done:    func() string { return c.Lang.Text("%s is invited to %s.", display, place) },
		Propose: fsm.Invite{Room: place, Who: who}.By,
	}
}

// invitee is Person for a user who is invited. The last owner of a name does not count, because an
// invitation must not go to another user than the one who is meant.
func invitee(c Call, typed string) (who id.Identity, display, why string) {
	if n, err := typedName(typed); err == nil {
		owned := false
		c.View(func(st *fsm.State) { _, owned = ownerOf(st, n) })
		if !owned {
			return "", "", unreachable(c, n)
		}
	}
	return Person(c, typed)
}

// InvitationsIn returns what to show at login about invitations. Those by ignored users
// are left out.
func InvitationsIn(l lang.Lang, st *fsm.State, who id.Identity) (all []string) {
	own, more := st.Profiles().Of(who), 0
	for _, place := range st.Rooms().InvitedTo(who) {
		i, _ := st.Rooms().Invitation(room.Participant{Place: place, Who: who})
		switch {
		case own.Ignoring(i.By):
		case len(all) < invitesAtLogin:
			all = append(all, InvitedIn(l, i.Nick, place))
		default:
			more++
		}
	}
	if more > 0 {
		all = append(all, l.Text("You are invited to %s. /rooms lists them.", lang.Count(more, "more room")))
	}
	return all
}

// InvitedIn shows a user who has invited them to a room.
func InvitedIn(l lang.Lang, by, place string) string {
	return l.Text("%s invites you to %s: /join %s", by, place, place)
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
		return c.answerf("Nothing is hidden. To show only %s: /focus", c.title())
	case isSwitch:
		return Outcome{Focus: FocusOff, Answer: c.Lang.Text("Messages elsewhere are shown again.")}
	}
	place := c.Place
	with := c.With
	why := ""
	if name, ok := strings.CutPrefix(c.Args, "@"); ok {
		place, with, why = conversation(c, name)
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
	name, err := Room(typed)
	switch {
	case err != nil:
		return "", c.Lang.Error(err)
	case !isIn(c, name):
		return "", notIn(c, name)
	}
	return name, ""
}
