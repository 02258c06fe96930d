package slash

import (
	"cmp"
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/bot"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/lookup"
	"moniker/sshfront/text/words"
)

// botCommand is a slash command offered by a bot in the user's current place.
type botCommand struct {
	bot.Command
	from      id.Identity
	nick      string   // the bot's nickname
	connected bool     // the bot is connected
	since     id.Index // log index at which the command became available in this place
}

// listBotCommands returns the bot commands available in the user's current place, sorted by name. If several bots
// offer the same name, the bot that has offered it longest comes first, so that another bot cannot hijack the
// command. Muted and ignored bots are excluded.
func listBotCommands(c Call) []botCommand {
	return filterBotCommands(c, func(st *fsm.State, who id.Identity) bool { return !st.CannotPost(c.Place, who) })
}

// filterBotCommands returns the sorted commands of the bots in the current place for which include returns true. It
// excludes ignored bots, but does not check for mutes.
func filterBotCommands(c Call, include func(*fsm.State, id.Identity) bool) (all []botCommand) {
	c.View(func(st *fsm.State) {
		partner, private := chat.Partner(c.Place, c.Who)
		own := st.Profiles().OfUser(c.Who)
		eligible := func(who id.Identity) bool {
			in := (private && who == partner) || (!private && st.Rooms().In(c.Place, who))
			return in && !own.Ignoring(who) && include(st, who)
		}
		for _, b := range st.Bots().Offering(eligible) {
			p, _ := st.Users().Get(b.ID)
			name, _ := chat.ReachableNick(st, b.ID, p.Nick)
			member, _ := st.Rooms().Member(room.Participant{Place: c.Place, Who: b.ID})
			here := lookup.Connected(st, b.ID)
			for _, cmd := range b.Commands {
				since, _ := b.OfferedSince(cmd.Name)
				all = append(all, botCommand{cmd, b.ID, name.Display, here, max(since, member.Since.Index)})
			}
		}
	})
	slices.SortStableFunc(all, func(a, b botCommand) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), cmp.Compare(a.since, b.since))
	})
	return all
}

// findBotCommand looks up a bot command typed as NAME or NAME@BOT, ignoring case. It rejects names that OfferRefusal
// forbids, because the state may contain commands with such names.
func findBotCommand(c Call, typed string) (botCommand, bool) {
	name, nick, addressed := strings.Cut(typed, "@")
	for _, o := range listBotCommands(c) {
		if strings.EqualFold(o.Name, name) && (!addressed || strings.EqualFold(foldWidth(o.nick), nick)) {
			return o, OfferRefusal(o.Name) == ""
		}
	}
	return botCommand{}, false
}

// isTakenByBot reports whether a built-in command yields to a bot in the user's current place.
func isTakenByBot(c Call, cmd Command) bool {
	if !cmd.yieldsToBots {
		return false
	}
	_, offered := findBotCommand(c, cmd.Name)
	return offered
}

// explainUnavailableBotCommand explains that the typed command is unavailable because its bot cannot post in the
// current place. It returns "" if no such bot offers the command, or if the bot is muted.
func explainUnavailableBotCommand(c Call, typed string) string {
	name, _, _ := strings.Cut(typed, "@")
	for _, o := range filterBotCommands(c, func(st *fsm.State, who id.Identity) bool {
		_, muted := st.ApplicableBan(c.Place, ban.Mute, who)
		return !muted && st.CannotPost(c.Place, who)
	}) {
		switch {
		case !strings.EqualFold(o.Name, name):
		case c.PartnerNick != "":
			return c.Lang.Text("/%s is a command of the bot %s, which cannot answer because of your /set private. Write to it once.", o.Name, o.nick)
		default:
			return c.Lang.Text("/%s is a command of the bot %s, which may not write here until it gets /op.", o.Name, o.nick)
		}
	}
	return ""
}

// runnableCommandNames returns the names and aliases of built-in commands that are checked for typos.
func runnableCommandNames() (all []string) {
	for _, cmd := range commandTable {
		if !cmd.yieldsToBots {
			all = append(append(all, cmd.Name), cmd.Also...)
		}
	}
	return slices.DeleteFunc(all, func(name string) bool { return name == "q" }) // bots may offer commands such as /qa
}

// invoke sends the command to its bot and shows the user which bot received it. typed is the command name as the user
// entered it. If the name could be a mistyped built-in command, the user must write NAME@BOT.
func (b botCommand) invoke(c Call, typed, args string) Outcome {
	if intended, near := words.CorrectTypo(b.Name, runnableCommandNames()); near && !strings.Contains(typed, "@") {
		return c.refusef("Not sent: /%s is a command of the bot %s. Do you mean /%s? To send it to the bot: /%s", b.Name, b.nick, intended, b.qualifiedName())
	}
	if !b.connected {
		return c.refusef("/%s is a command of %s, who is offline.", b.Name, b.nick)
	}
	return c.toOutcome(c.CallBot(chat.User{ID: b.from, Nick: b.nick}, b.Name, args), nil)
}

// qualifiedName returns the command's name in the form NAME@BOT.
func (b botCommand) qualifiedName() string { return b.Name + "@" + b.nick }

// nameToType returns the command's name, with an @BOT suffix if invoking it requires one.
func (b botCommand) nameToType() string {
	if _, near := words.CorrectTypo(b.Name, runnableCommandNames()); near {
		return b.qualifiedName()
	}
	return b.Name
}

// helpEntry returns a Command that describes the bot command in /help.
func (b botCommand) helpEntry(c Call) Command {
	help := b.Help
	if help != "" {
		help += ". "
	}
	return Command{Name: b.nameToType(), Usage: b.Usage, Help: strings.ReplaceAll(help, "{", "(") + c.Lang.Text("A command of the bot %s", b.nick)}
}

// completeBotCommand returns the bot commands that start with word. Each result has a leading slash, and an @BOT
// suffix if invoking it requires one.
func completeBotCommand(c Call, word string) (found []string) {
	prefix := strings.ToLower(strings.TrimPrefix(word, "/"))
	for _, o := range slices.CompactFunc(listBotCommands(c), func(a, b botCommand) bool { return a.Name == b.Name }) {
		if strings.HasPrefix(o.Name, prefix) && OfferRefusal(o.Name) == "" {
			found = append(found, "/"+o.nameToType())
		}
	}
	return found
}
