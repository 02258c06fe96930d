package chat

import (
	"slices"
	"strings"
	"time"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/sshfront/amount"
	"moniker/sshfront/lang"
	"moniker/sshfront/render"
)

func banFromRoom(c Call, who user, rest string) Outcome {
	d, reason, why := parseSentence(c, who, rest)
	switch {
	case why != "":
		return refuse(why)
	case who.id.Guest():
		return c.refusef("%s is a guest, and a ban would not keep them out. Use /kick or /mute.", who.name)
	case inLobby(c):
		return LobbyIsOpen(c)
	}
	return addBan(c, ban.Out, who, d, reason, c.Lang.Text("%s is banned from %s %s.", who.name, c.Place, howLong(d)))
}

func mute(c Call, who user, rest string) Outcome {
	d, reason, why := parseSentence(c, who, rest)
	if why != "" {
		return refuse(why)
	}
	return addBan(c, ban.Mute, who, d, reason, c.Lang.Text("%s is muted in %s %s.", who.name, c.Place, howLong(d)))
}

// howLong repeats the time of a ban or mute, which is 0 if it has no end.
func howLong(d id.Duration) *lang.Phrase {
	if d == 0 {
		return lang.New("without an end")
	}
	return lang.New("for %s", span(d))
}

// addBan bans or mutes a user. done is the answer, to which it adds what it replaces.
func addBan(c Call, kind ban.Kind, who user, d id.Duration, reason, done string) Outcome {
	place := c.Place
	done += formerNote(c, who)
	c.View(func(st *fsm.State) {
		if old, exists := st.Bans().Get(ban.Key{Place: place, Kind: kind, Subject: string(who.id)}); exists {
			done += replaced(c, old, kind, st.Time())
		}
	})
	return Outcome{
		Done:    func() string { return done },
		Propose: fsm.RoomBan{Room: place, What: kind, Who: who.id, For: d, Reason: reason}.By,
	}
}

// replaced describes a ban or mute that a new one replaces.
func replaced(c Call, b ban.Ban, kind ban.Kind, now id.Time) string {
	switch terms := BecauseIn(c.Lang, b, now); {
	case kind == ban.Mute && b.Until == 0:
		return c.Lang.Text(" This replaces the mute without an end%s.", terms)
	case kind == ban.Mute:
		return c.Lang.Text(" This replaces the mute%s.", terms)
	case b.Until == 0:
		return c.Lang.Text(" This replaces the ban without an end%s.", terms)
	default:
		return c.Lang.Text(" This replaces the ban%s.", terms)
	}
}

func unban(c Call) Outcome {
	if c.Args == "" {
		return usage(c)
	}
	if why := notOperator(c); why != "" {
		return refuse(why)
	}
	who, ok := findBanned(c, ban.Out, bansOfRoom)
	if !ok {
		return c.refusef("%s is not banned from %s. /bans lists who is.", shorten(c.Args), c.Place)
	}
	return removeBan(c, ban.Out, who, c.Lang.Text("%s is no longer banned from %s.", who.name, c.Place))
}

func unmute(c Call) Outcome {
	if c.Args == "" {
		return usage(c)
	}
	if why := notOperator(c); why != "" {
		return refuse(why)
	}
	who, ok := findBanned(c, ban.Mute, bansOfRoom)
	byCluster, everywhere := findBanned(c, ban.Mute, mutedEverywhere)
	switch {
	case !ok && everywhere:
		return c.refusef("%s is muted in all rooms. Only an operator of the cluster can end that: moniker admin mute remove %s", byCluster.name, byCluster.name)
	case !ok:
		return c.refusef("%s is not muted in %s. /bans lists who is.", shorten(c.Args), c.Place)
	}
	done := c.Lang.Text("%s is no longer muted in %s.", who.name, c.Place)
	if everywhere {
		done = c.Lang.Text("%s is no longer muted in %s, but still in all rooms. Only an operator of the cluster can end that: moniker admin mute remove %s",
			who.name, c.Place, byCluster.name)
	}
	return removeBan(c, ban.Mute, who, done)
}

func removeBan(c Call, kind ban.Kind, who user, done string) Outcome {
	place := c.Place
	return Outcome{
		Done:    func() string { return done },
		Propose: fsm.RoomUnban{Room: place, What: kind, Who: who.id}.By,
	}
}

// bansOfRoom returns the bans and mutes of a room.
func bansOfRoom(st *fsm.State, place string) []ban.Ban { return st.Bans().In(place) }

// mutedEverywhere returns the mutes of the whole cluster that concern members of a room.
func mutedEverywhere(st *fsm.State, place string) (some []ban.Ban) {
	for _, b := range st.Bans().In("") {
		if b.ID.Kind == ban.Mute && st.Rooms().In(place, id.Identity(b.ID.Subject)) {
			some = append(some, b)
		}
	}
	return some
}

// findBanned returns the user whom the arguments name, if one of the bans is theirs: the owner
// of the name, or else the one who was banned last under it. The beginning of a key is possible,
// too.
func findBanned(c Call, kind ban.Kind, bans func(*fsm.State, string) []ban.Ban) (who user, ok bool) {
	typed := strings.TrimPrefix(c.Args, "@")
	now, _, unknown := Person(c, c.Args)
	c.View(func(st *fsm.State) {
		var since id.Wall
		for _, b := range bans(st, c.Place) {
			owner := unknown == "" && b.ID.Subject == string(now)
			named := strings.EqualFold(b.Nick, typed) || (strings.HasPrefix(typed, keyPrefix) && strings.HasPrefix(b.ID.Subject, typed))
			if b.ID.Kind != kind || (!owner && (!named || (ok && b.Wall < since))) {
				continue
			}
			who = user{id.Identity(b.ID.Subject), ToldApart(st, id.Identity(b.ID.Subject), b.Nick)}
			ok = true
			since = b.Wall
			if owner {
				return
			}
		}
	})
	return who, ok
}

// completeBanned completes the name of a user who is banned from the room, or muted in it.
func completeBanned(c Call, kind ban.Kind, before, word string) []string {
	if before != "" {
		return nil
	}
	var names []string
	c.View(func(st *fsm.State) {
		for _, b := range st.Bans().In(c.Place) {
			if b.ID.Kind == kind {
				names = append(names, b.Nick)
			}
		}
	})
	return withPrefix(names, word)
}

// Inside reports whether a user may learn who is in a room and who is kept out: as a member, or as an operator.
func Inside(st *fsm.State, room string, who id.Identity) bool {
	return st.Rooms().In(room, who) || st.Runs(room, who)
}

// Bans returns the bans and mutes that hold in the user's room, and the cluster time. It reports false if the
// user may not list them.
func Bans(c Call) (all []ban.Ban, now id.Time, allowed bool) {
	c.View(func(st *fsm.State) {
		allowed = Inside(st, c.Place, c.Who)
		if allowed {
			all, now = slices.Concat(bansOfRoom(st, c.Place), mutedEverywhere(st, c.Place)), st.Time()
		}
	})
	return all, now, allowed
}

// Banned returns the user whom a name means among the bans or the mutes of the user's room.
func Banned(c Call, kind ban.Kind, typed string) (id.Identity, bool) {
	c.Args = typed
	who, ok := findBanned(c, kind, bansOfRoom)
	return who.id, ok
}

func listBans(c Call) Outcome {
	if why := notARoom(c); why != "" {
		return refuse(why)
	}
	all, now, allowed := Bans(c)
	switch {
	case !allowed:
		return refuse(notIn(c, c.Place))
	case len(all) == 0:
		return answer(c.staleNote() + c.Lang.Text("Nobody is banned from %s or muted in it.", c.Place))
	}
	var names []string
	c.View(func(st *fsm.State) {
		for _, b := range all {
			names = append(names, ToldApart(st, id.Identity(b.ID.Subject), b.Nick))
		}
	})
	var rows [][]string
	for i, b := range all {
		is := c.Lang.Text("banned")
		switch {
		case b.ID.Place == "":
			is = c.Lang.Text("muted in all rooms")
		case b.ID.Kind == ban.Mute:
			is = c.Lang.Text("muted")
		}
		rows = append(rows, []string{names[i], is, timeLeft(c.Lang, b, now), b.ByNick, b.Reason})
	}
	return answer(c.staleNote() + c.table([]render.Column{
		{Title: c.Lang.Text("NAME")}, {Title: c.Lang.Text("STATE")}, {Title: c.Lang.Text("LEFT")}, {Title: c.Lang.Text("BY")}, {Title: c.Lang.Text("REASON"), Cut: true},
	}, rows))
}

// timeLeft returns how much longer a ban lasts.
func timeLeft(l lang.Lang, b ban.Ban, now id.Time) string {
	if b.Until == 0 {
		return l.Text("for good")
	}
	return lang.Span(render.Left(micro(b.Until.Sub(now)))).In(l)
}

// BecauseIn returns by whom a ban was made, for how much longer it lasts, and why. It follows
// what the ban does: " by alice for 2 h more: too loud".
func BecauseIn(l lang.Lang, b ban.Ban, now id.Time) string {
	text := ""
	switch {
	case b.ByNick != "" && b.Until > 0:
		text = l.Text(" by %s for %s more", b.ByNick, timeLeft(l, b, now))
	case b.ByNick != "":
		text = l.Text(" by %s", b.ByNick)
	case b.Until > 0:
		text = l.Text(" for %s more", timeLeft(l, b, now))
	}
	return text + ReasonIn(l, b.Reason)
}

// parseSentence reads what follows the name in /ban and /mute: a time, which is 0 if there is no end,
// and a reason. Without a time, a reason that names one is refused, because that may be meant as the
// time or not.
func parseSentence(c Call, who user, args string) (d id.Duration, reason, why string) {
	long, rest, why := cutSpan(c, args)
	if why == "" && long > 0 && long != amount.Forever {
		d, why = limitSpan(c, long, fsm.MaxBan)
	}
	if why != "" {
		return 0, "", why
	}
	reason, why = parseReason(c, rest)
	if why != "" {
		return 0, "", why
	}
	if named := amount.Mention(reason); long == 0 && named != "" {
		return 0, "", c.Lang.Text("The reason names a time: %s. Put the time of the %s first: /%[2]s %[3]s TIME REASON. Without an end: /%[2]s %[3]s forever REASON",
			named, c.command.Name, who.name)
	}
	return d, reason, ""
}

// cutSpan splits off the most words at the beginning that are a span of time, after "for" or admin's
// --for. d is 0 if there are none. A number that is no span is an error, and does not begin a reason.
func cutSpan(c Call, args string) (d time.Duration, rest, why string) {
	const maxWords = 8
	after, option := args, false
	if value, is := strings.CutPrefix(args, "--for="); is {
		after, option = value, true
	} else if word, behind := cutWord(args); strings.EqualFold(strings.TrimLeft(word, "-"), "for") {
		after, option = behind, word[0] == '-'
	}
	first, _ := cutWord(after)
	afterFor := after != args
	typed := ""
	for n := 1; n <= maxWords && after != ""; n++ {
		var word string
		word, after = cutWord(after)
		typed += " " + word
		next, _ := cutWord(after)
		switch long, err := amount.Span(strings.TrimRight(typed, ",:;.。")); {
		case err != nil, n > 1 && (next == "of" || next == "ago"), strings.EqualFold(word, "ever") && n == 1 && !afterFor: // "2 hours of spam", "ever so rude"
		case long < time.Microsecond:
			return 0, "", c.Lang.Text("The time is 0. Type one such as 30s, 10m, 2h or 7d, or forever.")
		default:
			d, rest = long, after
		}
	}
	if d > 0 {
		return d, rest, ""
	}
	if long, _ := amount.Span(args); long == amount.Forever { // "for good"
		return long, "", ""
	}
	meant := option || (startsWith(strings.TrimLeft(first, "+-−"), digits) && !strings.HasPrefix(amount.Mention(args), first+" "))
	if _, err := amount.Span(first); err != nil && meant {
		return 0, "", c.Lang.Text("%s.", err)
	}
	return 0, args, ""
}

// limitSpan returns a span as cluster time, or says that it is too long.
func limitSpan(c Call, d time.Duration, limit id.Duration) (id.Duration, string) {
	if d > micro(limit) {
		return 0, c.Lang.Text("That is too long. The limit is %s.", span(limit))
	}
	return id.Duration(d.Microseconds()), ""
}

// parseReason returns the reason that a user typed, or says why it cannot be one. A reason that is only
// the names of members, or another room of the user, was meant as more to act on.
func parseReason(c Call, typed string) (reason, why string) {
	reason = strings.TrimPrefix(OneLine(typed), "--reason ")
	if len(reason) > ban.MaxReason {
		return "", c.Lang.Text("A reason can have at most %d bytes.", ban.MaxReason)
	}
	if name, why := ownRoom(c, fold(reason)); startsWith(reason, "#") && why == "" && name != c.Place {
		return "", otherRoom(c, name)
	}
	names := slices.DeleteFunc(allWords(reason), func(w string) bool { return w == "and" })
	members := len(names) > 0
	c.View(func(st *fsm.State) {
		for _, name := range names {
			members = members && Present(st, c.Place, strings.Trim(name, "@,"))
		}
	})
	if members {
		return "", c.Lang.Text("/%s takes one name at a time. If %s is the reason, add a word to it.", c.command.Name, shorten(reason))
	}
	return reason, ""
}
