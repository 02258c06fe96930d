package irc

import (
	"slices"
	"strings"

	"moniker/sshfront/bot/client"
	"moniker/sshfront/record"
)

// The letters of channel modes that the bridge announces.
const (
	listModes = "bq"
	flagModes = "Rimnst"
)

// modeOf returns the change of modes that an event is, or "".
func modeOf(event string) string {
	return map[string]string{
		record.Private: "+i", record.Public: "-i", record.ReadOnly: "+m", record.Writable: "-m", record.Registered: "+R", record.ForAll: "-R",
	}[event]
}

// slashFor returns the slash command for a change of one mode without a parameter, or "". A private room
// is both for invited users and secret.
func slashFor(change string) string {
	return map[string]string{
		"+i": "/private", "+s": "/private", "-i": "/open",
		"+m": "/readonly", "-m": "/readonly off", "+R": "/registered", "-R": "/registered off",
	}[change]
}

// requestFor returns the request for a change of one mode of a user, or "".
func requestFor(change string) string {
	return map[string]string{"+o": "op", "-o": "deop", "+b": "ban", "-b": "unban", "+q": "mute", "-q": "unmute"}[change]
}

// modeChange is one letter of a MODE line.
type modeChange struct {
	mode  string // the sign and the letter
	param string
}

func (c modeChange) letter() string { return c.mode[1:] }

func (c modeChange) adds() bool { return c.mode[0] == '+' }

// String returns the change as a user types it.
func (c modeChange) String() string { return strings.TrimSpace(c.mode + " " + c.param) }

// isLacking reports whether moniker has no such change. +n and +t always hold.
func (c modeChange) isLacking() bool {
	return slashFor(c.mode) == "" && requestFor(c.mode) == "" && c.mode != "+n" && c.mode != "+t"
}

// replacesInvitations reports whether a user may expect the change to guard the room instead of +i, as in -i+k.
func (c modeChange) replacesInvitations() bool { return c.mode == "+s" || (c.adds() && c.isLacking()) }

// parseModes returns the changes of a MODE line, and the words that belong to none. It also knows the common letters
// that moniker lacks, so that a key is never taken for a nick. It stops after another letter, and after one whose
// parameter is missing, because irssi sends +k room as +kroom, and +vo bob tim as +votim bob.
func parseModes(letters string, params []string) (all []modeChange, extra []string) {
	letters = strings.Replace(letters, "+ki", "+ik", 1) // so that irssi's +ki KEY closes the room
	sign := "+"
	for i, r := range letters {
		c := modeChange{mode: sign + string(r)}
		switch {
		case r == '+' || r == '-':
			sign = string(r)
			continue
		case len(params) > 0 && (strings.ContainsRune("Ibehkoqv", r) || c.mode == "+l"):
			c.param, params = params[0], params[1:]
		case !strings.ContainsRune(listModes+flagModes+"op", r) && c.mode != "-l",
			requestFor(c.mode) != "" && slices.ContainsFunc(all, modeChange.isLacking):
			return append(all, c), append(strings.Fields(letters[i+len(c.letter()):]), params...)
		}
		all = slices.Compact(append(all, c))
	}
	return all, params
}

// whyLacking returns the reason for refusing a change, and what the user can do instead.
func whyLacking(c modeChange, channel string) string {
	closeIt := " To hide " + channel + " and let only invited users in: /mode " + channel + " +i"
	switch c.letter() {
	case "k":
		return "moniker has no channel keys." + closeIt
	case "s", "p":
		if c.adds() {
			return "only a private room is secret." + closeIt
		}
		return "a private room is always secret. To open it and its messages to everybody: /mode " + channel + " -i"
	case "v", "h":
		return "moniker has no rank below operator. Under +m only operators write. To mute one user: /mode " + channel + " +q NICK"
	case "t":
		return "only operators can set a topic in moniker."
	case "n":
		return "only members can write in a room."
	case "l":
		return "a room has no limit of its own."
	case "e", "I":
		return "moniker has no lists of exceptions."
	}
	return "moniker has no such mode."
}

func (s *session) mode(l line) {
	if !isChannel(l.param(0)) {
		s.userMode(l)
		return
	}
	p := s.placeOf(l.param(0))
	switch {
	case p.Room == "":
		s.reply("403", l.param(0), "No such channel")
	case l.param(1) == "":
		s.showModes(p)
	default:
		s.changeModes(l, p)
	}
}

// changeModes does or refuses each change of a MODE line.
func (s *session) changeModes(l line, p client.Place) {
	changes, extra := parseModes(l.param(1), l.Params[2:])
	has := func(mode string) bool { return slices.Contains(changes, modeChange{mode: mode}) }
	mayOpen := len(extra) == 0 && !slices.ContainsFunc(changes, modeChange.replacesInvitations)
	endsPrivate := has("+i") || (p.Private && !has("-i"))
	listed := map[string]bool{}
	for _, c := range changes {
		notDone := c.String() + " was not done, because "
		switch {
		case c.mode == "+s" && has("+i"), c.mode == "-s" && !endsPrivate: // i decides whether a room is secret
		case c.isLacking():
			if !strings.Contains(flagModes, c.letter()) {
				s.reply("472", c.letter(), "is an unknown mode")
			}
			s.notice(p.Room, c.mode+" was not done, because "+whyLacking(c, p.Room))
		case isAct(l) && s.consent.hasAsked(): // the rest of the line must not answer the question
			s.notice(p.Room, notDone+"of that question.")
		case c.mode == "-i" && !mayOpen:
			s.notice(p.Room, notDone+"it opens the room to everybody, and the rest of the line may be meant to prevent that.")
		case slashFor(c.mode) != "":
			s.changeRoom(l, p, c)
		case c.param != "":
			s.changeUser(l, p.Room, c)
		case c.letter() == "o":
			s.reply("461", "MODE", "Not enough parameters")
		case requestFor(c.mode) != "" && !listed[c.letter()]:
			listed[c.letter()] = true
			s.listBans(l, p.Room, c.letter() == "q")
		}
	}
	if len(extra) > 0 {
		s.notice(p.Room, "The rest of the line was not done, because its meaning is not clear: "+strings.Join(extra, " "))
	}
}

func (s *session) showModes(p client.Place) {
	modes := "+nt"
	for _, m := range []struct {
		letter string
		on     bool
	}{{"i", p.Private}, {"m", p.ReadOnly}, {"R", p.Registered}} {
		if m.on {
			modes += m.letter
		}
	}
	s.reply("324", p.Room, modes)
	if !p.Made.IsZero() {
		s.reply("329", p.Room, number(p.Made.Unix()))
	}
}

func (s *session) changeRoom(l line, p client.Place, c modeChange) {
	r := client.Request{Do: "command", Room: p.Room, Text: slashFor(c.mode)}
	answer, err := s.do(r)
	switch code, text := codeOf(err); {
	case err == nil:
		s.catchUp(answer.ID)
		if c.mode == "+s" && !p.Private {
			s.notice(p.Room, p.Room+" is now secret and also invite-only, because a private room is both. To let a user in: /invite NICK "+p.Room)
		}
	case code == "refused" && !s.roster.channels[p.Room][s.owner]: // a slash command has one code for all reasons
		s.reply("482", p.Room, text)
	default:
		s.refused(l, r, err)
	}
}
