package chat

import (
	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/sshfront/amount"
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/internal/texts"
	"moniker/sshfront/lang"
)

// moderationCommands are the commands for the operators of a room.
func moderationCommands() []Command {
	return []Command{
		{
			Name: "kick", Usage: "NAME [REASON]", FreeText: true,
			Help: "remove NAME from this room. They can come back, unless the room is private. To keep them out, use /ban. /kick also withdraws " +
				"an invitation",
			Run:      onPerson(kick),
			Complete: completeNick,
			Synonyms: []string{"boot"},
		},
		{
			Name: "ban", Usage: "NAME [TIME] [REASON]", FreeText: true,
			Help:     "keep NAME out of this room for a TIME such as 10m, 2h or 1 week, or until /unban. At most {limit.room.bans} bans and mutes",
			Run:      onPerson(addBan(ban.Out)),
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
			Run:      onPerson(addBan(ban.Mute)),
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
			Run:      onPerson(func(c Call, who ops.User, _ string) Outcome { return c.outcome(c.actor().SetOperator(who, false)) }),
			Complete: completeNick,
		},
		{
			Name: "private", Usage: "[#ROOM]", NeedsPlace: namesNoRoom,
			Help: "hide this room from everybody outside, who can then enter only by /invite. Operators of the cluster still see it and can " +
				"enter, which their audit records. With a new ROOM, create it as a private room and go there",
			Run:      private,
			Synonyms: []string{"hide", "lock"},
		},
		{
			Name: "open",
			Help: "let everybody see and enter this room, and read what was said while it was private. You are asked first",
			Run:  func(c Call) Outcome { return c.outcome(c.actor().SetPrivate(false)) },
		},
	}
}

// onPerson returns the Run function of a command for operators whose first argument is a user. run gets what follows
// the name.
func onPerson(run func(c Call, who ops.User, rest string) Outcome) func(Call) Outcome {
	return func(c Call) Outcome {
		name, rest := cutWord(c.Args)
		if name == "" {
			return usage(c)
		}
		if err := c.actor().CheckOperator(); err != nil {
			return c.refused(err)
		}
		who, err := c.actor().Member(name)
		if err != nil {
			return c.refused(err)
		}
		return run(c, who, rest)
	}
}

func kick(c Call, who ops.User, rest string) Outcome {
	reason, why := parseReason(c, rest)
	if why != "" {
		return refuse(why)
	}
	return c.outcome(c.actor().Kick(who, reason))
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
			text = l.Text("%s for %s more", text, texts.TimeLeft(l, b, st.Time()))
		}
		if !st.Profiles().Of(who).Ignoring(n.By) {
			text += texts.ReasonIn(l, n.Reason)
		}
		all = append(all, text)
	}
	return all
}

// op lists the operators of the room, or makes a user one.
func op(c Call) Outcome {
	if c.Args != "" {
		return onPerson(func(c Call, who ops.User, _ string) Outcome { return c.outcome(c.actor().SetOperator(who, true)) })(c)
	}
	if err := c.actor().CheckInRoom(); err != nil {
		return c.refused(err)
	}
	return answer(c.staleNote() + c.actor().Operators())
}

// private hides the room that the user looks at, or creates a private one.
func private(c Call) Outcome {
	name, err := ops.ParseRoom(c.Args)
	switch {
	case c.Args != "" && namesNoRoom(c.Args): // such as "off"
		return usage(c)
	case c.Args == "", err == nil && name == c.Place:
		return c.outcome(c.actor().SetPrivate(true))
	case err != nil:
		return c.refused(err)
	case c.actor().In(name).RoomRow().Name != "" && !c.actor().In(name).IsAlone():
		return refuse(joinSentences(c.Lang.Text("%s exists already.", name), otherRoom(c, name)))
	}
	out := c.outcome(c.actor().CreatePrivate(name))
	if !out.Refused {
		out.Go = name
	}
	return out
}

// setRegistered limits the room to registered users, or ends that.
func setRegistered(c Call) Outcome {
	on, why := onOrOff(c)
	if why != "" {
		return refuse(why)
	}
	return c.outcome(c.actor().SetRegistered(on))
}

// setReadOnly lets only the operators of the room write in it, or ends that.
func setReadOnly(c Call) Outcome {
	on, why := onOrOff(c)
	if why != "" {
		return refuse(why)
	}
	return c.outcome(c.actor().SetReadOnly(on))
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
	return c.outcome(c.actor().SetSlow(d))
}
