package chat

import (
	"slices"
	"strings"
	"time"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/sshfront/amount"
	"moniker/sshfront/fsmtime"
	"moniker/sshfront/internal/mention"
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/internal/texts"
	"moniker/sshfront/internal/words"
	"moniker/sshfront/render"
)

// addBan returns the function for /ban or /mute.
func addBan(kind ban.Kind) func(Call, ops.User, string) Outcome {
	return func(c Call, who ops.User, rest string) Outcome {
		d, reason, why := parseSentence(c, who, rest)
		if why != "" {
			return refuse(why)
		}
		return c.outcome(c.actor().Ban(kind, who, d, reason))
	}
}

func unban(c Call) Outcome {
	if c.Args == "" {
		return usage(c)
	}
	if err := c.actor().CheckOperator(); err != nil {
		return c.refused(err)
	}
	who, ok := c.actor().Banned(ban.Out, c.Args)
	if !ok {
		return c.refusef("%s is not banned from %s. /bans lists who is.", texts.Shorten(c.Args), c.Place)
	}
	return c.outcome(c.actor().Unban(ban.Out, who))
}

func unmute(c Call) Outcome {
	if c.Args == "" {
		return usage(c)
	}
	if err := c.actor().CheckOperator(); err != nil {
		return c.refused(err)
	}
	who, ok := c.actor().Banned(ban.Mute, c.Args)
	byCluster, everywhere := c.actor().MutedEverywhere(c.Args)
	switch {
	case !ok && everywhere:
		return c.refusef("%s is muted in all rooms. Only an operator of the cluster can end that: moniker admin mute remove %s", byCluster.Name, byCluster.Name)
	case !ok:
		return c.refusef("%s is not muted in %s. /bans lists who is.", texts.Shorten(c.Args), c.Place)
	}
	return c.outcome(c.actor().Unban(ban.Mute, who))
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

func listBans(c Call) Outcome {
	if err := c.actor().CheckInRoom(); err != nil {
		return c.refused(err)
	}
	all, now, allowed := c.actor().Bans()
	switch {
	case !allowed:
		return refuse(notIn(c, c.Place))
	case len(all) == 0:
		return answer(c.staleNote() + c.Lang.Text("Nobody is banned from %s or muted in it.", c.Place))
	}
	var names []string
	c.View(func(st *fsm.State) {
		for _, b := range all {
			names = append(names, ops.ToldApart(st, id.Identity(b.ID.Subject), b.Nick))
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
		rows = append(rows, []string{names[i], is, texts.TimeLeft(c.Lang, b, now), b.ByNick, b.Reason})
	}
	return answer(c.staleNote() + c.table([]render.Column{
		{Title: c.Lang.Text("NAME")}, {Title: c.Lang.Text("STATE")}, {Title: c.Lang.Text("LEFT")}, {Title: c.Lang.Text("BY")}, {Title: c.Lang.Text("REASON"), Cut: true},
	}, rows))
}

// parseSentence reads what follows the name in /ban and /mute: a time, which is 0 if there is no end,
// and a reason. Without a time, a reason that names one is refused, because that may be meant as the
// time or not.
func parseSentence(c Call, who ops.User, args string) (d id.Duration, reason, why string) {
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
			named, c.command.Name, who.Name)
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
	if d > fsmtime.ToDuration(limit) {
		return 0, c.Lang.Text("That is too long. The limit is %s.", texts.Span(limit))
	}
	return fsmtime.FromDuration(d), ""
}

// parseReason returns the reason that a user typed, or says why it cannot be one. A reason that is only
// the names of members, or another room of the user, was meant as more to act on.
func parseReason(c Call, typed string) (reason, why string) {
	reason = strings.TrimPrefix(words.OneLine(typed), "--reason ")
	if name, why := ownRoom(c, fold(reason)); startsWith(reason, "#") && why == "" && name != c.Place {
		return "", otherRoom(c, name)
	}
	names := slices.DeleteFunc(allWords(reason), func(w string) bool { return w == "and" })
	members := len(names) > 0
	c.View(func(st *fsm.State) {
		for _, name := range names {
			members = members && mention.Present(st, c.Place, strings.Trim(name, "@,"))
		}
	})
	if members {
		return "", c.Lang.Text("/%s takes one name at a time. If %s is the reason, add a word to it.", c.command.Name, texts.Shorten(reason))
	}
	return reason, ""
}
