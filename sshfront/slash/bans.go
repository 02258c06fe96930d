package slash

import (
	"slices"
	"strings"
	"time"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/id"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/mention"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/text/amount"
	"moniker/sshfront/text/fsmtime"
	"moniker/sshfront/text/render"
	"moniker/sshfront/text/words"
)

// banHandler returns the handler for /ban or /mute.
func banHandler(kind ban.Kind) func(Call, chat.User, string) Outcome {
	return func(c Call, who chat.User, rest string) Outcome {
		d, reason, errText := parseBanArgs(c, who, rest)
		if errText != "" {
			return refuse(errText)
		}
		return c.toOutcome(c.Ban(kind, who, d, reason))
	}
}

func runUnban(c Call) Outcome {
	if c.Args == "" {
		return refuseWithUsage(c)
	}
	if err := c.CheckOperator(); err != nil {
		return c.errorOutcome(err)
	}
	who, ok := c.ResolveBannedUser(ban.Out, c.Args)
	if !ok {
		return c.refusef("%s is not banned from %s. /bans lists who is.", texts.Shorten(c.Args), c.Place)
	}
	return c.toOutcome(c.Unban(ban.Out, who))
}

func runUnmute(c Call) Outcome {
	if c.Args == "" {
		return refuseWithUsage(c)
	}
	if err := c.CheckOperator(); err != nil {
		return c.errorOutcome(err)
	}
	who, ok := c.ResolveBannedUser(ban.Mute, c.Args)
	byCluster, everywhere := c.ResolveGloballyMutedUser(c.Args)
	switch {
	case !ok && everywhere:
		return c.refusef("%s is muted in all rooms. Only an operator of the cluster can end that: moniker admin mute remove %s", byCluster.Nick, byCluster.Nick)
	case !ok:
		return c.refusef("%s is not muted in %s. /bans lists who is.", texts.Shorten(c.Args), c.Place)
	}
	return c.toOutcome(c.Unban(ban.Mute, who))
}

// completeBanned returns the tab completions among the nicknames that are banned or muted in the current room.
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
	return filterByPrefix(names, word)
}

func listBans(c Call) Outcome {
	if err := c.CheckPlaceIsRoom(); err != nil {
		return c.errorOutcome(err)
	}
	all, now, allowed := c.Bans()
	switch {
	case !allowed:
		return refuse(notInRoomText(c, c.Place))
	case len(all) == 0:
		return answer(c.staleStateWarning() + c.Lang.Text("Nobody is banned from %s or muted in it.", c.Place))
	}
	var names []string
	c.View(func(st *fsm.State) {
		for _, b := range all {
			names = append(names, chat.DisambiguateNick(st, id.Identity(b.ID.Subject), b.Nick))
		}
	})
	var rows [][]string
	for i, b := range all {
		status := c.Lang.Text("banned")
		switch {
		case b.ID.Place == "":
			status = c.Lang.Text("muted in all rooms")
		case b.ID.Kind == ban.Mute:
			status = c.Lang.Text("muted")
		}
		rows = append(rows, []string{names[i], status, texts.BanTimeLeft(c.Lang, b, now), b.ByNick, b.Reason})
	}
	return answer(c.staleStateWarning() + c.formatTable([]render.Column{
		{Title: c.Lang.Text("NAME")}, {Title: c.Lang.Text("STATE")}, {Title: c.Lang.Text("LEFT")},
		{Title: c.Lang.Text("BY")}, {Title: c.Lang.Text("REASON"), Cut: true},
	}, rows))
}

// parseBanArgs parses the duration and the reason that follow the nickname in /ban and /mute. A duration of 0 means
// permanent. If a duration appears only inside the reason, the arguments are refused as ambiguous.
func parseBanArgs(c Call, who chat.User, args string) (d id.Duration, reason, errText string) {
	duration, rest, errText := cutDuration(c, args)
	if errText == "" && duration > 0 && duration != amount.Forever {
		d, errText = toBoundedDuration(c, duration, fsm.MaxBan)
	}
	if errText != "" {
		return 0, "", errText
	}
	reason, errText = parseReason(c, rest)
	if errText != "" {
		return 0, "", errText
	}
	if named := amount.Mention(reason); duration == 0 && named != "" {
		return 0, "", c.Lang.Text("The reason names a time: %s. Put the time of the %s first: /%[2]s %[3]s TIME REASON. Without an end: /%[2]s %[3]s forever REASON",
			named, c.command.Name, who.Nick)
	}
	return d, reason, ""
}

// cutDuration splits off the longest run of leading words that forms a duration. The duration may follow "for", or
// "--for" as in the admin CLI. d is 0 if there is no duration. A leading number that is not a valid duration is an
// error instead of the start of a reason.
func cutDuration(c Call, args string) (d time.Duration, rest, errText string) {
	const maxWords = 8
	after, option := args, false
	if value, ok := strings.CutPrefix(args, "--for="); ok {
		after, option = value, true
	} else if word, tail := cutWord(args); strings.EqualFold(strings.TrimLeft(word, "-"), "for") {
		after, option = tail, word[0] == '-'
	}
	first, _ := cutWord(after)
	afterFor := after != args
	typed := ""
	for n := 1; n <= maxWords && after != ""; n++ {
		var word string
		word, after = cutWord(after)
		typed += " " + word
		next, _ := cutWord(after)
		switch duration, err := amount.Span(strings.TrimRight(typed, ",:;.。")); {
		case err != nil, n > 1 && (next == "of" || next == "ago"), strings.EqualFold(word, "ever") && n == 1 && !afterFor: // not durations: "2 hours of spam", "ever so rude"
		case duration < time.Microsecond:
			return 0, "", c.Lang.Text("The time is 0. Type one such as 30s, 10m, 2h or 7d, or forever.")
		default:
			d, rest = duration, after
		}
	}
	if d > 0 {
		return d, rest, ""
	}
	if duration, _ := amount.Span(args); duration == amount.Forever { // a phrase such as "for good"
		return duration, "", ""
	}
	looksLikeDuration := option || (startsWithAny(strings.TrimLeft(first, "+-−"), digits) && !strings.HasPrefix(amount.Mention(args), first+" "))
	if _, err := amount.Span(first); err != nil && looksLikeDuration {
		return 0, "", c.Lang.Text("%s.", err)
	}
	return 0, args, ""
}

// toBoundedDuration converts d to a cluster time duration. It returns an error text if d exceeds limit.
func toBoundedDuration(c Call, d time.Duration, limit id.Duration) (id.Duration, string) {
	if d > fsmtime.ToDuration(limit) {
		return 0, c.Lang.Text("That is too long. The limit is %s.", texts.DurationAsTyped(limit))
	}
	return fsmtime.FromDuration(d), ""
}

// parseReason returns the reason that the user typed for a moderation command, or an error text. It refuses a reason
// that contains nothing but members' nicknames, or nothing but the name of another of the user's rooms. The user
// probably meant those words as further targets of the command.
func parseReason(c Call, typed string) (reason, errText string) {
	reason = strings.TrimPrefix(words.CollapseWhitespace(typed), "--reason ")
	if name, errText := resolveJoinedRoom(c, foldWidth(reason)); startsWithAny(reason, "#") && errText == "" && name != c.Place {
		return "", wrongRoomText(c, name)
	}
	names := slices.DeleteFunc(splitWords(reason), func(w string) bool { return w == "and" })
	members := len(names) > 0
	c.View(func(st *fsm.State) {
		for _, name := range names {
			members = members && mention.IsMemberNick(st, c.Place, strings.Trim(name, "@,"))
		}
	})
	if members {
		return "", c.Lang.Text("/%s takes one nickname at a time. If %s is the reason, add a word to it.", c.command.Name, texts.Shorten(reason))
	}
	return reason, ""
}
