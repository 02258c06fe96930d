package chat

import (
	"cmp"
	"slices"
	"strings"

	"moniker/fsm"
	"moniker/fsm/ban"
	"moniker/fsm/bot"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/internal/online"
	"moniker/sshfront/internal/ops"
	"moniker/sshfront/internal/words"
)

// offer is a slash command of a bot that is in the place where the user is.
type offer struct {
	bot.Command
	from  id.Identity
	nick  string   // the name of the bot
	here  bool     // the bot is connected
	since id.Index // since when the bot offers the command in this place
}

// offers returns the commands of bots in the place where the user is, in the order of their names.
// If several bots offer the same name, the one that has offered it here for longest comes first, so
// that no bot takes a command over. Bots that are muted here, or that the user ignores, offer nothing.
func offers(c Call) []offer {
	return offersOf(c, func(st *fsm.State, who id.Identity) bool { return !st.Muted(c.Place, who) })
}

// offersOf is offers for the bots that pass a test, muted or not.
func offersOf(c Call, passes func(*fsm.State, id.Identity) bool) (all []offer) {
	c.View(func(st *fsm.State) {
		partner, private := ops.Partner(c.Place, c.Who)
		own := st.Profiles().Of(c.Who)
		heard := func(who id.Identity) bool {
			in := (private && who == partner) || (!private && st.Rooms().In(c.Place, who))
			return in && !own.Ignoring(who) && passes(st, who)
		}
		for _, b := range st.Bots().Offering(heard) {
			p, _ := st.People().Get(b.ID)
			name, _ := ops.NameOf(st, b.ID, p.Nick)
			member, _ := st.Rooms().Member(room.Participant{Place: c.Place, Who: b.ID})
			here := online.Connected(st, b.ID)
			for _, cmd := range b.Commands {
				since, _ := b.OfferedSince(cmd.Name)
				all = append(all, offer{cmd, b.ID, name.Display, here, max(since, member.Since.Index)})
			}
		}
	})
	slices.SortStableFunc(all, func(a, b offer) int { return cmp.Or(strings.Compare(a.Name, b.Name), cmp.Compare(a.since, b.since)) })
	return all
}

// offered returns the command of a bot that a user has typed as NAME or NAME@BOT, in upper or lower
// case. The state may hold offers that OfferRefusal refuses, so it asks that again.
func offered(c Call, typed string) (offer, bool) {
	name, nick, addressed := strings.Cut(typed, "@")
	for _, o := range offers(c) {
		if strings.EqualFold(o.Name, name) && (!addressed || strings.EqualFold(fold(o.nick), nick)) {
			return o, OfferRefusal(o.Name) == ""
		}
	}
	return offer{}, false
}

// withheld says why a bot's command is not offered, if the bot is not muted and still may not write
// in the place. Otherwise it returns "".
func withheld(c Call, typed string) string {
	name, _, _ := strings.Cut(typed, "@")
	for _, o := range offersOf(c, func(st *fsm.State, who id.Identity) bool {
		_, muted := st.Barred(c.Place, ban.Mute, who)
		return !muted && st.Muted(c.Place, who)
	}) {
		switch {
		case !strings.EqualFold(o.Name, name):
		case c.With != "":
			return c.Lang.Text("/%s is a command of the bot %s, which your /set private keeps from answering. Write to it once.", o.Name, o.nick)
		default:
			return c.Lang.Text("/%s is a command of the bot %s, which may not write here until it gets /op.", o.Name, o.nick)
		}
	}
	return ""
}

// OfferRefusal returns why no bot may offer a command with a name, or "" if one may. A bot gets no
// name of a built-in command, except those of sharedNames, and none that would catch private text after a typo.
func OfferRefusal(name string) string { return offerRefusal(name, privateNames()) }

func offerRefusal(name string, private []string) string {
	if BuiltIn(name) && !slices.Contains(sharedNames, name) {
		return "/" + name + " is a command of moniker."
	}
	if meant, near := words.TypoOf(name, private); near {
		return "/" + name + " is one typo from /" + meant + ", which takes private text. Choose another name."
	}
	return ""
}

// sharedNames are built in, and were free in release 0.2.0. So bots may offer them, and users reach such a
// bot by /NAME@BOT. The name of each new command belongs here.
var sharedNames = []string{
	"announce", "context", "forget", "grep", "highlight", "highlights", "hilight", "hostkey", "inbox", "keep", "keywords", "mentions",
	"moderated", "next", "notifications", "notify", "pick", "pings", "raw", "readonly", "retention",
}

// privateNames returns all names of the commands that take private text or a secret.
func privateNames() (all []string) {
	for _, cmd := range Commands() {
		if cmd.Private {
			all = slices.Concat(all, []string{cmd.Name}, cmd.Also, cmd.Synonyms)
		}
	}
	return all
}

// workingNames returns all names by which built-in commands run.
func workingNames() (all []string) {
	for _, cmd := range Commands() {
		all = append(append(all, cmd.Name), cmd.Also...)
	}
	return all
}

// BuiltIn reports whether a command has a name, or other chat programs have that name for one.
func BuiltIn(name string) bool {
	_, is := find(name)
	_, alias := synonym(name)
	return is || alias
}

// call sends a command to its bot, and shows the user which bot got it. typed is the name as the
// user typed it. One that may be a mistyped built-in command must name the bot.
func (o offer) call(c Call, typed, args string) Outcome {
	if meant, near := words.TypoOf(o.Name, workingNames()); near && !strings.Contains(typed, "@") {
		return c.refusef("Not sent: /%s is a command of the bot %s. Do you mean /%s? To send it to the bot: /%s", o.Name, o.nick, meant, o.addressed())
	}
	if !o.here {
		return c.refusef("/%s is a command of %s, who is not connected.", o.Name, o.nick)
	}
	return c.outcome(c.actor().CallBot(ops.User{ID: o.from, Name: o.nick}, o.Name, args))
}

// addressed returns the name of the command together with that of its bot.
func (o offer) addressed() string { return o.Name + "@" + o.nick }

// entry returns the command as /help explains it.
func (o offer) entry(c Call) Command {
	help := o.Help
	if help != "" {
		help += ". "
	}
	return Command{Name: o.Name, Usage: o.Usage, Help: strings.ReplaceAll(help, "{", "(") + c.Lang.Text("A command of the bot %s", o.nick)}
}

// offeredNames completes the names of bots' commands, written with the slash, and with the bot where
// a call needs that.
func offeredNames(c Call, word string) (found []string) {
	prefix := strings.ToLower(strings.TrimPrefix(word, "/"))
	private, working := privateNames(), workingNames()
	for _, o := range slices.CompactFunc(offers(c), func(a, b offer) bool { return a.Name == b.Name }) {
		if !strings.HasPrefix(o.Name, prefix) || offerRefusal(o.Name, private) != "" {
			continue
		}
		name := o.Name
		if _, near := words.TypoOf(name, working); near {
			name = o.addressed()
		}
		found = append(found, "/"+name)
	}
	return found
}
