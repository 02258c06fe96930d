package chat

import (
	"cmp"
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/fsm/room"
	"moniker/sshfront/amount"
	"moniker/sshfront/lang"
	"moniker/sshfront/nick"
)

// moderationCommands are the commands for the operators of a room.
func moderationCommands() []Command {
	return []Command{
		{
			Name: "kick", Usage: "NAME [REASON]", FreeText: true,
			Help: "remove NAME from this room. They can come back, unless the room is private. To keep them out, use /ban. /kick also withdraws " +
				"an invitation",
			Run:      onPerson(lang.New("That is you. To leave: /part"), kick),
			Complete: completeNick,
			Synonyms: []string{"boot"},
		},
		{
			Name: "ban", Usage: "NAME [TIME] [REASON]", FreeText: true,
			Help:     "keep NAME out of this room for a TIME such as 10m, 2h or 1 week, or until /unban. At most {limit.room.bans} bans and mutes",
			Run:      onPerson(lang.New("That is you. To leave: /part"), banFromRoom),
			Complete: completeNick,
			Synonyms: []string{"kickban"},
		},
		{
			Name: "unban", Usage: "NAME",
			Help:     "let NAME enter this room again",
			Run:      unban,
			Complete: func(c Call, before, word string) []string { return completeBanned(c, ban.Out, before, word) },
		},
		{
			Name: "mute", Usage: "NAME [TIME] [REASON]", FreeText: true,
			Help:     "let NAME read this room but not write in it, for a TIME such as 10m, 2h or 1 week, or until /unmute",
			Run:      onPerson(lang.New("That is you. You cannot mute yourself."), mute),
			Complete: completeNick,
			Synonyms: []string{"quiet", "gag", "devoice"},
		},
		{
			Name: "unmute", Usage: "NAME",
			Help:     "let NAME write in this room again",
			Run:      unmute,
			Complete: func(c Call, before, word string) []string { return completeBanned(c, ban.Mute, before, word) },
			Synonyms: []string{"voice"},
		},
		{
			Name:     "bans",
			Reads:    always,
			Help:     "list who is banned from this room or muted in it, by whom, why and for how long",
			Run:      listBans,
			Synonyms: []string{"banlist"},
		},
		{
			Name: "slow", Usage: "SPAN | off", MaxWords: anyWords,
			Help: "allow each user one message per SPAN in this room, such as 30s or 5m. Users who enter have to wait as long. Operators and " +
				"/edit are not limited",
			Run:  slow,
			Also: []string{"slowmode"},
		},
		{
			Name: "keep", Usage: "[SPAN|nothing|default]", MaxWords: anyWords,
			Reads: bare,
			Help: "erase the messages of this room when they are older than SPAN, such as 1h or 30d, and when its last member leaves. With " +
				"/keep nothing, only those who are connected see them. /keep alone shows how long they are kept",
			Run:      keep,
			Synonyms: []string{"retention"},
		},
		{
			Name: "registered", Usage: "[off]",
			Help: "let only users with a registered name enter this room and write in it. /registered off ends that",
			Run:  setRegistered,
		},
		{
			Name: "readonly", Usage: "[off]",
			Help:     "make this a room for announcements, in which only its operators write and react. /readonly off ends that",
			Run:      setReadOnly,
			Synonyms: []string{"announce", "moderated"},
		},
		{
			Name: "op", Usage: "[NAME]",
			Reads: bare,
			Help: "make NAME an operator of this room. Without NAME, list the operators. The user who creates a room is its operator. When no " +
				"operator is left, the member who has been there longest and is not muted becomes one",
			Run:      op,
			Complete: completeNick,
			Synonyms: []string{"operator"},
		},
		{
			Name: "deop", Usage: "NAME",
			Help:     "make NAME an ordinary member of this room again. The last operator stays one",
			Run:      onPerson(nil, func(c Call, who user, _ string) Outcome { return setOperator(c, who, false) }),
			Complete: completeNick,
		},
		{
			Name: "private",
			Help: "hide this room from everybody outside, who can then enter only by /invite. Operators of the cluster still see it and can " +
				"enter",
			Run:      func(c Call) Outcome { return setPrivate(c, true) },
			Synonyms: []string{"hide", "lock"},
		},
		{
			Name: "open",
			Help: "let everybody see and enter this room",
			Run:  func(c Call) Outcome { return setPrivate(c, false) },
		},
	}
}

// user is an identity and the name by which the user who typed a command knows it.
type user struct {
	id   id.Identity
	name string
}

// onPerson returns the Run function of a command whose first argument is a user of the room
// and which only operators may use. self refuses users who name themselves; if it is nil,
// they may. run gets what follows the name.
func onPerson(self *lang.Phrase, run func(c Call, who user, rest string) Outcome) func(Call) Outcome {
	return func(c Call) Outcome {
		name, rest := cutWord(c.Args)
		if name == "" {
			return usage(c)
		}
		if why := notOperator(c); why != "" {
			return refuse(why)
		}
		who, display, why := Person(c, name)
		switch {
		case why != "":
			return refuse(why)
		case who == c.Who && self != nil:
			return refuse(self.In(c.Lang))
		}
		return run(c, user{who, display}, rest)
	}
}

// Person returns the identity that a name means in the user's place, and that name; or why
// there is none. It is the owner of the name. Without an owner, it is the member who had it last,
// else the last one who wrote under it in the room. A name that only looks like an owned one is
// refused. Members can also be named by the beginning of their key.
func Person(c Call, typed string) (who id.Identity, display, why string) {
	if strings.HasPrefix(typed, keyPrefix) {
		all := membersByKey(c, typed)
		if len(all) == 0 {
			return "", "", c.Lang.Text("The key of no member begins with %s.", shorten(typed))
		}
		return onlyOne(c, all, lang.New("%s begins with %s.", lang.Count(len(all), "member"), shorten(typed)))
	}
	n, err := typedName(typed)
	if err != nil {
		return "", "", c.Lang.Error(err)
	}
	c.View(func(st *fsm.State) {
		if owned := st.Lease().Name(n.Key); owned.State != lease.Free {
			who, display = owned.Owner, owned.Display
		}
	})
	if who != "" {
		return who, display, ""
	}
	if had := formerMembers(c, n.Display, ""); len(had) > 0 {
		return onlyOne(c, had, lang.New("%s had the name %s.", lang.Count(len(had), "member"), n.Display))
	}
	similar := ""
	c.View(func(st *fsm.State) {
		said := st.History().Last(c.Place, fsm.AmendBack)
		for i := len(said) - 1; i >= 0 && c.With == ""; i-- {
			if strings.EqualFold(said[i].Nick, n.Display) {
				who, display = said[i].From, said[i].Nick
				return
			}
		}
		if rival, is := st.Lease().Rival(n, ""); is {
			similar = rival.Display
		}
	})
	switch {
	case who != "":
		return who, display, ""
	case similar != "":
		return "", "", c.Lang.Text("Nobody has the name %s, but %s%s looks like it.", n.Display, similar, UnlikeIn(c.Lang, n.Display, similar))
	}
	return "", "", noSuchName(c, n)
}

// onlyOne returns the only one of some members, or why it is not known who is meant. several
// says what they have in common.
func onlyOne(c Call, all []user, several *lang.Phrase) (who id.Identity, display, why string) {
	if len(all) == 1 {
		return all[0].id, all[0].name, ""
	}
	return "", "", c.Lang.Text("%s Type the key of the one you mean: %s", several, c.oneOf(c.atMost(roomsInAnswer, keysOf(all))))
}

func keysOf(all []user) (keys []string) {
	for _, u := range all {
		keys = append(keys, shortKey(u.id))
	}
	return keys
}

// membersByKey returns the members of the user's room whose key begins with prefix.
func membersByKey(c Call, prefix string) []user {
	var members []id.Identity
	c.View(func(st *fsm.State) { members = st.Rooms().Crowd(c.Place) })
	members = slices.DeleteFunc(members, func(who id.Identity) bool { return !strings.HasPrefix(string(who), prefix) })
	return withLastNames(c, members, func(string) bool { return true })
}

// formerMembers returns the members of the user's room whose last name this is, except its present
// owner. In a room that is too large to visit, it finds only those who are in the log of the name.
func formerMembers(c Call, name string, owner id.Identity) []user {
	var members []id.Identity
	n, _ := nick.Parse(name)
	c.View(func(st *fsm.State) {
		if st.Rooms().Size(c.Place) <= maxVisited {
			members = st.Rooms().Crowd(c.Place)
			return
		}
		for _, en := range st.OwnerLog().Of(n.Key) {
			if st.Rooms().In(c.Place, en.Identity) && !slices.Contains(members, en.Identity) {
				members = append(members, en.Identity)
			}
		}
	})
	members = slices.DeleteFunc(members, func(who id.Identity) bool { return who == owner })
	return withLastNames(c, members, func(last string) bool { return strings.EqualFold(last, name) })
}

// withLastNames returns the users for whose last name match is true, in the order of their keys.
func withLastNames(c Call, all []id.Identity, match func(last string) bool) (found []user) {
	viewSome(c, all, func(st *fsm.State, some []id.Identity) {
		for _, who := range some {
			if p, _ := st.People().Get(who); match(p.Nick) {
				found = append(found, user{who, ToldApart(st, who, p.Nick)})
			}
		}
	})
	slices.SortFunc(found, func(a, b user) int { return cmp.Compare(a.id, b.id) })
	return found
}

// formerNote says that a name does not mean the members who had it before, and how to name them.
// It is empty if there are none, or if the owner of the name is a member.
func formerNote(c Call, who user) string {
	in := false
	c.View(func(st *fsm.State) { in = st.Rooms().In(c.Place, who.id) })
	if in {
		return ""
	}
	had := formerMembers(c, who.name, who.id)
	if len(had) == 0 {
		return ""
	}
	return c.Lang.Text(" A member who was %s before has the key %s, which you can type instead of the name.", who.name, c.oneOf(c.atMost(roomsInAnswer, keysOf(had))))
}

// notARoom says that a command is for rooms and the user is in a conversation; it is empty in
// a room.
func notARoom(c Call) string {
	if c.With == "" {
		return ""
	}
	return c.Lang.Text("That works only in rooms, and this is a private conversation. /query goes back to %s.", c.Room)
}

// notOperator says why the user cannot change the room; it is empty for its operators. The
// state machine decides.
func notOperator(c Call) string {
	if why := notARoom(c); why != "" {
		return why
	}
	operator := false
	c.View(func(st *fsm.State) { operator = st.Runs(c.Place, c.Who) })
	if operator {
		return ""
	}
	return c.Lang.Text("Only operators can do that. %s", operatorsOf(c))
}

// operatorsOf says who are the operators of the user's room.
func operatorsOf(c Call) string {
	var operators []string
	awaited := ""
	c.View(func(st *fsm.State) {
		r, _ := st.Rooms().Room(c.Place)
		if p, known := st.People().Get(r.Awaits); known {
			awaited = ToldApart(st, r.Awaits, p.Nick)
		}
		for _, who := range st.Rooms().Operators(c.Place) {
			p, _ := st.People().Get(who)
			operators = append(operators, ToldApart(st, who, p.Nick))
		}
	})
	switch {
	case inLobby(c):
		return c.Lang.Text("%s is run by the operators of the cluster.", c.Place)
	case awaited != "":
		return c.Lang.Text("%s has no operator until %s comes back, or an operator of the cluster names one.", c.Place, awaited)
	case len(operators) == 0:
		return c.Lang.Text("%s has no operator. An operator of the cluster can name one.", c.Place)
	}
	return c.Lang.Text("%s is run by %s.", c.Place, c.allOf(c.atMost(roomsInAnswer, operators)))
}

func inLobby(c Call) bool { return c.Place == room.Lobby }

// LobbyIsOpen refuses to remove a user from the lobby.
func LobbyIsOpen(c Call) Outcome {
	return c.refusef("Nobody can be kept out of %s. To keep a user from writing there: /mute NAME", c.Place)
}

func kick(c Call, who user, rest string) Outcome {
	place := c.Place
	var in, invited bool
	c.View(func(st *fsm.State) {
		in = st.Rooms().In(place, who.id)
		_, invited = st.Rooms().Invitation(room.Participant{Place: place, Who: who.id})
	})
	reason, why := parseReason(c, rest)
	switch {
	case inLobby(c):
		return LobbyIsOpen(c)
	case !in && !invited:
		return c.refusef("%s is not in %s.%s", who.name, place, formerNote(c, who))
	case why != "":
		return refuse(why)
	}
	done := ""
	if invited {
		done = c.Lang.Text("%s is no longer invited to %s.", who.name, place)
	}
	return Outcome{Done: func() string { return done }, Propose: fsm.RoomKick{Room: place, Who: who.id, Reason: reason}.By}
}

// ReasonIn returns a reason as it follows what was done, or nothing if none was given.
func ReasonIn(l lang.Lang, why string) string {
	if why == "" {
		return ""
	}
	return l.Text(": %s", why)
}

// NewsIn returns what to show at login about kicks and bans that happened while the user
// was away. Reasons given by ignored users are left out.
func NewsIn(l lang.Lang, st *fsm.State, who id.Identity) (all []string) {
	for _, n := range st.News(who) {
		var text string
		switch {
		case n.Deleted:
			text = l.Text("An operator has deleted %s, with all its messages", n.Place)
		case n.Barred && n.ByNick != "":
			text = l.Text("You were banned from %s by %s", n.Place, n.ByNick)
		case n.Barred:
			text = l.Text("You were banned from %s", n.Place)
		case n.ByNick != "":
			text = l.Text("You were kicked from %s by %s", n.Place, n.ByNick)
		default:
			text = l.Text("You were kicked from %s", n.Place)
		}
		switch b, holds := st.Barred(n.Place, ban.Out, who); {
		case !n.Barred:
		case !holds:
			text = l.Text("%s, and can join it again", text)
		case b.Until == 0:
			text = l.Text("%s without an end", text)
		default:
			text = l.Text("%s for %s more", text, timeLeft(l, b, st.Time()))
		}
		if !st.Profiles().Of(who).Ignoring(n.By) {
			text += ReasonIn(l, n.Reason)
		}
		all = append(all, text)
	}
	return all
}

// op lists the operators of the room, or makes a user one.
func op(c Call) Outcome {
	if c.Args != "" {
		return onPerson(nil, func(c Call, who user, _ string) Outcome { return setOperator(c, who, true) })(c)
	}
	if why := notARoom(c); why != "" {
		return refuse(why)
	}
	return answer(c.staleNote() + operatorsOf(c))
}

func setOperator(c Call, who user, on bool) Outcome {
	place := c.Place
	var in, is bool
	var operators int
	c.View(func(st *fsm.State) {
		in, is = st.Rooms().In(place, who.id), st.Rooms().Runs(room.Participant{Place: place, Who: who.id})
		operators = len(st.Rooms().Operators(place))
	})
	switch {
	case inLobby(c):
		return c.refusef("%s To add one: moniker admin operator add KEY", operatorsOf(c))
	case !in:
		return c.refusef("%s is not in %s.%s", who.name, place, formerNote(c, who))
	case on && is:
		return c.answerf("%s is already an operator of %s.", who.name, place)
	case !on && !is:
		return c.answerf("%s is not an operator of %s.", who.name, place)
	case !on && operators == 1:
		return c.refusef("%s is the only operator of %s. Add another one first: /op NAME", who.name, place)
	}
	return Outcome{Propose: fsm.RoomOperator{Room: place, Who: who.id, On: on}.By}
}

// setPrivate hides the room from users outside of it, or opens it.
func setPrivate(c Call, on bool) Outcome {
	if why := notOperator(c); why != "" {
		return refuse(why)
	}
	if inLobby(c) {
		return c.refusef("%s is open to everybody and cannot be private.", c.Place)
	}
	place := c.Place
	var private bool
	c.View(func(st *fsm.State) {
		r, _ := st.Rooms().Room(place)
		private = r.Private
	})
	switch {
	case on && private:
		return c.answerf("%s is already private.", place)
	case !on && !private:
		return c.answerf("%s is already open to everybody.", place)
	}
	return Outcome{Propose: fsm.SetPrivate{Room: place, On: on}.By}
}

// setRegistered limits the room to registered users, or ends that.
func setRegistered(c Call) Outcome {
	on, why := onOrOff(c)
	if why != "" {
		return refuse(why)
	}
	if why := notOperator(c); why != "" {
		return refuse(why)
	}
	place, is := c.Place, false
	c.View(func(st *fsm.State) { is = st.Rooms().Registered(place) })
	switch {
	case on && is:
		return c.answerf("%s is already limited to registered users.", place)
	case !on && !is:
		return c.answerf("%s is not limited to registered users.", place)
	}
	return Outcome{Propose: fsm.SetRegistered{Room: place, On: on}.By}
}

// setReadOnly lets only the operators of the room write in it, or ends that.
func setReadOnly(c Call) Outcome {
	on, why := onOrOff(c)
	if why != "" {
		return refuse(why)
	}
	if why := notOperator(c); why != "" {
		return refuse(why)
	}
	var r room.Room
	c.View(func(st *fsm.State) { r, _ = st.Rooms().Room(c.Place) })
	switch {
	case on && r.ReadOnly:
		return c.answerf("%s is already read-only.", c.Place)
	case !on && !r.ReadOnly:
		return c.answerf("%s is not read-only.", c.Place)
	}
	return Outcome{Propose: fsm.SetReadOnly{Room: c.Place, On: on}.By}
}

// slow sets how long each user has to wait between two messages in the room.
func slow(c Call) Outcome {
	if c.Args == "" {
		return usage(c)
	}
	long, err := amount.Span(c.Args)
	if on, notSwitch := amount.Switch(c.Args); err != nil && (on || notSwitch != nil) {
		return c.refusef("%v. To end slow mode: /slow off", err)
	}
	d, why := limitSpan(c, long, fsm.MaxSlow)
	if why != "" {
		return refuse(why)
	}
	if why := notOperator(c); why != "" {
		return refuse(why)
	}
	place := c.Place
	var now id.Duration
	c.View(func(st *fsm.State) {
		r, _ := st.Rooms().Room(place)
		now = r.Slow
	})
	switch {
	case d == now && d == 0:
		return c.answerf("%s is not in slow mode.", place)
	case d == now:
		return c.answerf("%s is already in slow mode: one message per user every %s.", place, span(d))
	}
	return Outcome{Propose: fsm.SetSlow{Room: place, Span: d}.By}
}
