package slash

import (
	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/text/amount"
)

// moderationCommands returns the commands for room operators.
func moderationCommands() []Command {
	return []Command{
		{
			Name: "kick", Usage: "NAME [REASON]", FreeText: true,
			Help: "remove NAME from this room. They can come back, unless the room is private. To keep them out, use /ban. /kick also withdraws " +
				"an invitation",
			Run:      withTargetUser(runKick),
			Complete: completeNick,
			Synonyms: []string{"boot"},
		},
		{
			Name: "ban", Usage: "NAME [TIME] [REASON]", FreeText: true,
			Help:     "keep NAME out of this room for a TIME such as 10m, 2h or 1 week, or until /unban. At most {limit.room.bans} bans and mutes",
			Run:      withTargetUser(banHandler(ban.Out)),
			Complete: completeNick,
			Synonyms: []string{"kickban"},
		},
		{
			Name: "unban", Usage: "NAME",
			Help:     "let NAME enter this room again",
			Run:      runUnban,
			Complete: func(c Call, before, word string) []string { return completeBanned(c, ban.Out, before, word) },
		},
		{
			Name: "mute", Usage: "NAME [TIME] [REASON]", FreeText: true,
			Help:     "let NAME read this room but not write in it, for a TIME such as 10m, 2h or 1 week, or until /unmute",
			Run:      withTargetUser(banHandler(ban.Mute)),
			Complete: completeNick,
			Synonyms: []string{"quiet", "gag", "devoice"},
		},
		{
			Name: "unmute", Usage: "NAME",
			Help:     "let NAME write in this room again",
			Run:      runUnmute,
			Complete: func(c Call, before, word string) []string { return completeBanned(c, ban.Mute, before, word) },
			Synonyms: []string{"voice"},
		},
		{
			Name:     "bans",
			Reads:    alwaysTrue,
			Help:     "list who is banned from this room or muted in it, by whom, why and for how long",
			Run:      listBans,
			Synonyms: []string{"banlist"},
		},
		{
			Name: "slow", Usage: "DURATION | off", MaxWords: unlimitedWords,
			Help: "allow each user one message per DURATION in this room, such as 30s or 5m. Users who enter have to wait as long. " +
				"Moderators and /edit are not limited",
			Run:  runSlowModeCommand,
			Also: []string{"slowmode"},
		},
		{
			Name: "keep", Usage: "[DURATION|nothing|default]", MaxWords: unlimitedWords,
			Reads: hasNoArgs,
			Help: "erase the messages of this room when they are older than DURATION, such as 1h or 30d, and when its last member " +
				"leaves. With /keep nothing, they reach only users whose current room it is, and online members whom they mention. " +
				"/keep alone shows how long they are kept",
			Run:      runRetentionCommand,
			Synonyms: []string{"retention"},
		},
		{
			Name: "registered", Usage: "[off]", isUseless: isOnTeamServer,
			Help: "let only users with a registered nickname enter this room and write in it. /registered off ends that",
			Run:  setRegisteredOnly,
		},
		{
			Name: "readonly", Usage: "[off]",
			Help:     "make this a room for announcements, in which only its moderators write and react. /readonly off ends that",
			Run:      setReadOnly,
			Synonyms: []string{"announce", "moderated"},
		},
		{
			Name: "op", Usage: "[NAME]",
			Reads: hasNoArgs,
			Help: "make NAME a moderator of this room. Without NAME, list the moderators. The user who creates a room is its " +
				"moderator. When no moderator is left, the member who has been there longest and is not muted becomes one",
			Run:      runSlashOp,
			Complete: completeNick,
			Synonyms: []string{"operator"},
		},
		{
			Name: "deop", Usage: "NAME",
			Help:     "make NAME an ordinary member of this room again. The last moderator stays one",
			Run:      withTargetUser(func(c Call, who chat.User, _ string) Outcome { return c.toOutcome(c.SetOperator(who, false)) }),
			Complete: completeNick,
		},
		{
			Name: "private", Usage: "[#ROOM]", NeedsPlace: hasNoRoomArg, narrowsAudience: true,
			moves: func(args string) bool { return !hasNoRoomArg(args) },
			Help: "hide this room from everybody outside, who can then enter only by /invite. Operators of the cluster still see it and can " +
				"enter, which their audit records. With a new ROOM, create it as a private room and go there",
			Run:      runSlashPrivate,
			Synonyms: []string{"hide", "lock"},
		},
		{
			Name: "open",
			Help: "let everybody see and enter this room, and read what was sent while it was private. You are asked first",
			Run:  func(c Call) Outcome { return c.toOutcome(c.SetPrivate(false)) },
		},
	}
}

// withTargetUser builds the Run function for an operator command whose first argument is a nickname. It checks that
// the caller is an operator, resolves the nickname, and calls run with that user and the remaining arguments.
func withTargetUser(run func(c Call, who chat.User, rest string) Outcome) func(Call) Outcome {
	return func(c Call) Outcome {
		name, rest := cutWord(c.Args)
		if name == "" {
			return refuseWithUsage(c)
		}
		if err := c.CheckOperator(); err != nil {
			return c.errorOutcome(err)
		}
		who, err := c.ResolveMember(name)
		if err != nil {
			return c.errorOutcome(err)
		}
		return run(c, who, rest)
	}
}

func runKick(c Call, who chat.User, rest string) Outcome {
	reason, errText := parseReason(c, rest)
	if errText != "" {
		return refuse(errText)
	}
	return c.toOutcome(c.Kick(who, reason))
}

// runSlashOp implements /op, which lists the room's operators or makes a user an operator.
func runSlashOp(c Call) Outcome {
	if c.Args != "" {
		return withTargetUser(func(c Call, who chat.User, _ string) Outcome { return c.toOutcome(c.SetOperator(who, true)) })(c)
	}
	if err := c.CheckPlaceIsRoom(); err != nil {
		return c.errorOutcome(err)
	}
	return answer(c.staleStateWarning() + c.DescribeOperators())
}

// makeCurrentRoomPrivate also lists the room's readers, because its members and invitations remain.
func makeCurrentRoomPrivate(c Call) Outcome {
	readers := func() string { return describeReaders(c, c.PrivateRoomReaders(c.Place)) }
	out := c.toOutcome(c.SetPrivate(true))
	switch {
	case out.Refused || !c.Kind.CanConfirm():
	case out.Command != nil:
		out.Note = readers
	default:
		out.Answer = texts.JoinSentences(out.Answer, readers())
	}
	return out
}

// runSlashPrivate implements /private, which makes the current room private or creates a new private room.
func runSlashPrivate(c Call) Outcome {
	name, err := chat.ParseRoom(c.Args)
	switch {
	case c.Args != "" && hasNoRoomArg(c.Args): // for example, "/private off"
		return refuseWithUsage(c)
	case c.Args == "", err == nil && name == c.Place:
		return makeCurrentRoomPrivate(c)
	case err != nil:
		return c.errorOutcome(err)
	case c.WithPlace(name).RoomProperties().Name != "" && !c.WithPlace(name).IsOnlyMember():
		return refuse(texts.JoinSentences(c.Lang.Text("%s exists already.", name), wrongRoomText(c, name)))
	}
	out := c.toOutcome(c.CreatePrivate(name))
	if !out.Refused {
		out.Go = name
	}
	return out
}

// setRegisteredOnly sets whether the room is restricted to registered users.
func setRegisteredOnly(c Call) Outcome {
	on, errText := parseOnOff(c)
	if errText != "" {
		return refuse(errText)
	}
	return c.toOutcome(c.SetRegisteredOnly(on))
}

// setReadOnly sets whether only operators may post in the room.
func setReadOnly(c Call) Outcome {
	on, errText := parseOnOff(c)
	if errText != "" {
		return refuse(errText)
	}
	return c.toOutcome(c.SetReadOnly(on))
}

// runSlowModeCommand sets how long each user has to wait between two messages in the room.
func runSlowModeCommand(c Call) Outcome {
	if c.Args == "" {
		return refuseWithUsage(c)
	}
	duration, err := amount.Span(c.Args)
	if on, notSwitch := amount.Switch(c.Args); err != nil && (on || notSwitch != nil) {
		return c.refusef("%v. To end slow mode: /slow off", err)
	}
	d, errText := toBoundedDuration(c, duration, fsm.MaxSlow)
	if errText != "" {
		return refuse(errText)
	}
	return c.toOutcome(c.SetSlowMode(d))
}
