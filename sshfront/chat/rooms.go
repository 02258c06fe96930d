package chat

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/fsm/setting"
	"moniker/sshfront/amount"
	"moniker/sshfront/nick"
	"moniker/sshfront/render"
)

const (
	roomsListed    = 50 // by /rooms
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
				"left is deleted with its messages, except #lobby",
			Run:      part,
			Complete: completeOwnRoom,
			Also:     []string{"leave"},
			Synonyms: []string{"close"},
		},
		{
			Name:  "rooms",
			Reads: always,
			Help:  "list the rooms, with how many users are in each and how many of them are connected. The 50 largest are shown",
			Run:   listRooms,
			Also:  []string{"list", "channels", "ls"},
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
		return refuse("/join takes one word. The name of a room has no blanks, and a room has no key: a private one needs an /invite.")
	}
	name, err := Room(c.Args)
	if err != nil {
		return refuse(err.Error())
	}
	if name == c.Place && isIn(c, name) {
		return answerf("You are already in %s. /part leaves it.", name)
	}
	if why := roomLimit(c, name); why != "" {
		return refuse(why)
	}
	if why := similarRoom(c, name); why != "" {
		return refuse(why)
	}
	return Outcome{Go: name, Propose: JoinOrMake(c.View, name).By}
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
	return fmt.Sprintf("/%s takes one room at a time: /%[1]s %[2]s, then /%[1]s %[3]s", c.command.Name, a, b)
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
			why = LooksLike(name, other)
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
		in, own, all = slices.Contains(of, name), len(of), st.Rooms().Len()
		_, exists = st.Rooms().Room(name)
		limit, maxAllRooms = st.Settings().Get(setting.LimitRooms), st.Settings().Get(setting.LimitAllRooms)
	})
	switch {
	case in:
		return ""
	case int64(own) >= limit:
		return fmt.Sprintf("You are in %s, which is the limit. To leave one: /part #ROOM", plural(own, "room"))
	case !exists && int64(all) >= maxAllRooms:
		return fmt.Sprintf("%s does not exist and cannot be created: the cluster has %s, which is the limit. /rooms lists them.", name, plural(all, "room"))
	}
	return ""
}

func notIn(name string) string { return fmt.Sprintf("You are not in %s. /join %s", name, name) }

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
	case !strings.HasPrefix(word, "#") && (err != nil || parting != "" || name != c.Place && !isIn(c, name)):
		return refusef("%s is not a room of yours, and moniker shows no parting words. To leave %s: /part", shorten(c.Args), c.title())
	case err != nil:
		return refuse(err.Error())
	}
	return leave(c, name, parting)
}

func leave(c Call, name, parting string) Outcome {
	var of []string
	c.View(func(st *fsm.State) { of = slices.Clone(st.Rooms().Of(c.Who)) })
	at := slices.Index(of, name)
	switch {
	case at < 0 && name == c.Place:
		return leaveLostRoom(name, of)
	case at < 0 && len(of) == 0:
		return refusef("You are not in %s, and in no other room. To enter one: /join #ROOM", name)
	case at < 0:
		return refuse(flow(c.Width, 0, "You are not in "+name+". You are in ", atMost(roomsInAnswer, of), ", ") + ".")
	}
	of = slices.Delete(of, at, at+1)
	if len(of) == 0 {
		return refusef("%s is your only room. To go to another one: /join #ROOM. To leave moniker: /quit", name)
	}
	done := func() string { return strings.TrimSpace(leftRoom(c, name) + " " + unread(parting)) }
	out := Outcome{Done: done, Propose: fsm.Part{Room: name}.By}
	if name == c.Place {
		out.Go = nextRoom(of)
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
func leaveLostRoom(name string, of []string) Outcome {
	to := nextRoom(of)
	return Outcome{
		Go:      to,
		Done:    func() string { return fmt.Sprintf("You were no longer in %s.", name) },
		Propose: JoinRoom(to).By,
	}
}

// leftRoom says what cannot be seen after the user left a room.
func leftRoom(c Call, name string) string {
	exists := false
	c.View(func(st *fsm.State) { _, exists = st.Rooms().Room(name) })
	switch {
	case !exists:
		return fmt.Sprintf("Nobody was left in %s, so it was deleted with its messages.", name)
	case name != c.Place:
		return fmt.Sprintf("You have left %s.", name)
	}
	return ""
}

// roomRow is a room in the answer to /rooms.
type roomRow struct {
	name, topic          string
	members, connected   int
	private, in, invited bool // in and invited: the user is
	readOnly             bool
}

func listRooms(c Call) Outcome {
	var all []roomRow
	c.View(func(st *fsm.State) {
		for _, r := range st.Rooms().Rooms() {
			if !st.Sees(r.Name, c.Who) {
				continue
			}
			_, invited := st.Rooms().Invitation(room.Participant{Place: r.Name, Who: c.Who})
			all = append(all, roomRow{
				name: r.Name, topic: r.Topic.Text, private: r.Private, readOnly: r.ReadOnly, invited: invited,
				in: st.Rooms().In(r.Name, c.Who), members: st.Rooms().Size(r.Name),
			})
		}
	})
	slices.SortStableFunc(all, func(a, b roomRow) int {
		return cmp.Or(cmp.Compare(b.members, a.members), cmp.Compare(a.name, b.name))
	})
	shown := all[:min(len(all), roomsListed)]
	for i := range shown {
		var members []id.Identity
		c.View(func(st *fsm.State) { members = st.Rooms().Crowd(shown[i].name) })
		c.viewSome(members, func(st *fsm.State, some []id.Identity) {
			for _, who := range some {
				if len(st.Lease().Of(who)) > 0 {
					shown[i].connected++
				}
			}
		})
	}
	text := roomTable(c, shown)
	if more := len(all) - len(shown); more > 0 {
		text += fmt.Sprintf("\nand %s more", count(more))
	}
	return answer(c.staleNote() + text)
}

func roomTable(c Call, list []roomRow) string {
	var rows [][]string
	for _, r := range list {
		you := "-"
		switch {
		case r.name == c.Place:
			you = "here"
		case r.in:
			you = "in"
		case r.invited:
			you = "invited"
		}
		if r.private {
			you += ", private"
		}
		if r.readOnly {
			you += ", read-only"
		}
		rows = append(rows, []string{r.name, you, count(r.members), count(r.connected), r.topic})
	}
	columns := []render.Column{{Title: "ROOM"}, {Title: "YOU"}, {Title: "PEOPLE", Right: true}, {Title: "CONNECTED", Right: true}}
	if slices.ContainsFunc(list, func(r roomRow) bool { return r.topic != "" }) {
		columns = append(columns, render.Column{Title: "TOPIC", Cut: true})
	}
	return c.table(columns, rows)
}

func topicOfRoom(c Call) Outcome {
	if word, rest := cutWord(c.Args); startsWith(c.Args, "#") { // a room, as IRC has it, or a text such as "#1 is speed"
		name, err := Room(word)
		sees := false
		c.View(func(st *fsm.State) { _, exists := st.Rooms().Room(name); sees = exists && st.Sees(name, c.Who) })
		switch {
		case err != nil:
		case name == c.Place || rest == "" && isIn(c, name):
			c.Place, c.With, c.Args = name, "", rest
		case rest == "":
			return refuse(notIn(name))
		case sees && c.With == "":
			return refusef("%s\nFor a topic of this room that begins with %s: /topic %s %[2]s TEXT", otherRoom(c, name), name, c.Place)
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
			about = About(st, r)
		}
		limit = st.Settings().Get(setting.LimitTopic)
	})
	now := answer(c.staleNote() + cmp.Or(about, c.Place+" has no topic."))
	if c.Args == "" {
		return now
	}
	if why := notOperator(c); why != "" {
		return refuse(why)
	}
	text, place := oneLine(c.Args), c.Place
	if text == "-" {
		text = ""
	}
	if n := utf8.RuneCountInString(text); int64(n) > limit || len(text) > room.MaxTopic {
		return refuse(tooLong("A topic", n, int(limit)))
	}
	if text == r.Topic.Text {
		return now
	}
	return Outcome{Propose: fsm.SetTopic{Room: place, Text: text}.By}
}

// About returns what users see of a room when they enter it: its topic, and who may
// enter and write. It is empty if there is nothing to show.
func About(st *fsm.State, r room.Room) string {
	var lines []string
	if r.Topic.Text != "" {
		lines = append(lines, fmt.Sprintf("%s is about: %s (%s)", r.Name, r.Topic.Text, r.Topic.Nick))
	}
	switch {
	case r.Private && r.Slow > 0:
		lines = append(lines, fmt.Sprintf("%s is private and in slow mode: one message per user every %s.", r.Name, span(r.Slow)))
	case r.Private:
		lines = append(lines, fmt.Sprintf("%s is private.", r.Name))
	case r.Slow > 0:
		lines = append(lines, fmt.Sprintf("%s is in slow mode: one message per user every %s.", r.Name, span(r.Slow)))
	}
	if st.Rooms().Registered(r.Name) {
		lines = append(lines, fmt.Sprintf("Only registered users can write in %s: /register", r.Name))
	}
	if r.ReadOnly {
		lines = append(lines, fmt.Sprintf("%s is read-only: only its operators can write.", r.Name))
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
			return refuse("/invite takes one name at a time.")
		} else if why != "" {
			return refuse(why)
		}
		c.Place, c.With = place, ""
	}
	if why := notARoom(c); why != "" {
		return refuse(why)
	}
	who, display, why := person(c, name)
	if why != "" {
		return refuse(why)
	}
	place := c.Place
	var in, invited, private, operator bool
	c.View(func(st *fsm.State) {
		r, _ := st.Rooms().Room(place)
		in, private, operator = st.Rooms().In(place, who), r.Private, st.Runs(place, c.Who)
		_, invited = st.Rooms().Invitation(room.Participant{Place: place, Who: who})
	})
	switch {
	case private && !operator:
		return refusef("Only operators can invite while %s is private. %s", place, operatorsOf(c))
	case in:
		return refusef("%s is already in %s.", display, place)
	case invited:
		return refusef("%s is already invited to %s.", display, place)
	}
	return Outcome{
		Done:    func() string { return fmt.Sprintf("%s is invited to %s.", display, place) },
		Propose: fsm.Invite{Room: place, Who: who}.By,
	}
}

// Invitations returns what to show at login about invitations. Those by ignored users
// are left out.
func Invitations(st *fsm.State, who id.Identity) (all []string) {
	own, more := st.Profiles().Of(who), 0
	for _, place := range st.Rooms().InvitedTo(who) {
		i, _ := st.Rooms().Invitation(room.Participant{Place: place, Who: who})
		switch {
		case own.Ignoring(i.By):
		case len(all) < invitesAtLogin:
			all = append(all, Invited(i.Nick, place))
		default:
			more++
		}
	}
	if more > 0 {
		all = append(all, fmt.Sprintf("You are invited to %s. /rooms lists them.", plural(more, "more room")))
	}
	return all
}

// Invited shows a user who has invited them to a room.
func Invited(by, place string) string {
	return fmt.Sprintf("%s invites you to %s: /join %s", by, place, place)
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
		return answerf("Nothing is hidden. To show only %s: /focus", c.title())
	case isSwitch:
		return Outcome{Focus: FocusOff, Answer: "Messages elsewhere are shown again."}
	}
	place, with, why := c.Place, c.With, ""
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
		Answer: fmt.Sprintf("Only %s is shown now. Messages elsewhere are counted above the prompt. To show them: /focus off", title),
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
		return "", err.Error()
	case !isIn(c, name):
		return "", notIn(name)
	}
	return name, ""
}
