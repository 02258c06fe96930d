package irc

import (
	"slices"
	"strings"

	"moniker/sshfront/bot/client"
	"moniker/sshfront/chat/record"
)

// The channel mode letters that the bridge advertises.
const (
	listModes = "bq"
	flagModes = "Rimnst"
)

// modeForEvent returns the channel mode change that corresponds to an event type, or "".
func modeForEvent(event string) string {
	return map[string]string{
		record.Private: "+i", record.Public: "-i", record.ReadOnly: "+m", record.Writable: "-m", record.Registered: "+R", record.ForAll: "-R",
	}[event]
}

// slashCommandForMode returns the slash command for a mode change without a parameter, or "". Both +i and +s map to
// /private, because a private room is both invite-only and secret.
func slashCommandForMode(change string) string {
	return map[string]string{
		"+i": "/private", "+s": "/private", "-i": "/open",
		"+m": "/readonly", "-m": "/readonly off", "+R": "/registered", "-R": "/registered off",
	}[change]
}

// requestForMode returns the request type for a mode change that targets a user, such as "ban" for +b, or "".
func requestForMode(change string) string {
	return map[string]string{"+o": "op", "-o": "deop", "+b": "ban", "-b": "unban", "+q": "mute", "-q": "unmute"}[change]
}

// modeChange is a single change in a MODE line, such as "+o bob".
type modeChange struct {
	mode  string // the sign and the mode letter, such as "+o"
	param string
}

func (c modeChange) letter() string { return c.mode[1:] }

func (c modeChange) isAdd() bool { return c.mode[0] == '+' }

// String returns the change as a user types it.
func (c modeChange) String() string { return strings.TrimSpace(c.mode + " " + c.param) }

// isUnsupported reports whether moniker has no equivalent of the change. +n and +t count as supported, because they
// are always set.
func (c modeChange) isUnsupported() bool {
	return slashCommandForMode(c.mode) == "" && requestForMode(c.mode) == "" && c.mode != "+n" && c.mode != "+t"
}

// mayReplaceInviteOnly reports whether a user might set this mode as a substitute for invite-only mode. For example,
// "-i+k" is meant to replace invite-only access with a channel key.
func (c modeChange) mayReplaceInviteOnly() bool {
	return c.mode == "+s" || (c.isAdd() && c.isUnsupported())
}

// parseModes returns the changes in a MODE line and any leftover words. It also recognizes common modes that moniker
// does not support, so that a channel key is never mistaken for a nick. Parsing stops after an unknown letter or a
// letter whose parameter is missing, because the remaining letters may really be a parameter. For example, irssi
// sends "+k room" as "+kroom".
func parseModes(letters string, params []string) (all []modeChange, extra []string) {
	letters = strings.Replace(letters, "+ki", "+ik", 1) // reorder so that irssi's "+ki KEY" still makes the room private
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
			requestForMode(c.mode) != "" && slices.ContainsFunc(all, modeChange.isUnsupported):
			return append(all, c), append(strings.Fields(letters[i+len(c.letter()):]), params...)
		}
		all = slices.Compact(append(all, c))
	}
	return all, params
}

// unsupportedModeReason explains why a mode change is not supported and what the user can do instead.
func unsupportedModeReason(c modeChange, channel string) string {
	privateHint := " To hide " + channel + " and let only invited users in: /mode " + channel + " +i"
	switch c.letter() {
	case "k":
		return "moniker has no channel keys." + privateHint
	case "s", "p":
		if c.isAdd() {
			return "only a private room is secret." + privateHint
		}
		return "a private room is always secret. To open it and its messages to all users: /mode " + channel + " -i"
	case "v", "h":
		return "moniker has no rank below moderator. Under +m only moderators write. To mute one user: /mode " + channel + " +q NICK"
	case "t":
		return "only moderators can set a topic in moniker."
	case "n":
		return "only members can write in a room."
	case "l":
		return "a room has no limit of its own."
	case "e", "I":
		return "moniker has no lists of exceptions."
	}
	return "moniker has no such mode."
}

func (s *session) handleMode(l line) {
	if !isChannel(l.param(0)) {
		s.handleUserMode(l)
		return
	}
	p := s.lookUpRoom(l.param(0))
	switch {
	case p.Room == "":
		s.reply("403", l.param(0), "No such channel")
	case l.param(1) == "":
		s.showModes(p)
	default:
		s.changeModes(l, p)
	}
}

// changeModes applies or refuses each change in a MODE line.
func (s *session) changeModes(l line, p client.Place) {
	changes, extra := parseModes(l.param(1), l.Params[2:])
	has := func(mode string) bool { return slices.Contains(changes, modeChange{mode: mode}) }
	mayOpen := len(extra) == 0 && !slices.ContainsFunc(changes, modeChange.mayReplaceInviteOnly)
	endsPrivate := has("+i") || (p.Private && !has("-i"))
	listed := map[string]bool{}
	for _, c := range changes {
		notDone := c.String() + " was not done, because "
		switch {
		case c.mode == "+s" && has("+i"), c.mode == "-s" && !endsPrivate: // nothing to do, because mode i determines whether a room is secret
		case c.isUnsupported():
			if !strings.Contains(flagModes, c.letter()) {
				s.reply("472", c.letter(), "is an unknown mode")
			}
			s.sendNotice(p.Room, c.mode+" was not done, because "+unsupportedModeReason(c, p.Room))
		case isUserAction(l) && s.consent.hasPrompted(): // skip the remaining mode changes, so that the node cannot mistake them for the answer to its confirmation prompt
			s.sendNotice(p.Room, notDone+"an earlier change needs your confirmation.")
		case c.mode == "-i" && !mayOpen:
			s.sendNotice(p.Room, notDone+"it opens the room to all users, and the rest of the line may be meant to prevent that.")
		case slashCommandForMode(c.mode) != "":
			s.changeRoomMode(l, p, c)
		case c.param != "":
			s.changeMemberMode(l, p.Room, c)
		case c.letter() == "o":
			s.reply("461", "MODE", "Not enough parameters")
		case requestForMode(c.mode) != "" && !listed[c.letter()]:
			listed[c.letter()] = true
			s.listBans(l, p.Room, c.letter() == "q")
		}
	}
	if len(extra) > 0 {
		s.sendNotice(p.Room, "The rest of the line was not done, because its meaning is not clear: "+strings.Join(extra, " "))
	}
}

// roomFlags lists the mode letters that a moderator can change.
const roomFlags = "imR"

// flagsOf returns whether each of the roomFlags is set in a room.
func flagsOf(p client.Place) map[string]bool {
	return map[string]bool{"i": p.Private, "m": p.ReadOnly, "R": p.Registered}
}

// showModeChange shows a mode change from an event.
func (s *session) showModeChange(e client.Event, c modeChange) {
	if shown := s.roster.flags[e.Room]; shown != nil {
		shown[c.letter()] = c.isAdd()
	}
	s.send(eventLine(e, s.actorHostmask(e), "MODE", e.Room, c.mode))
}

// syncModes sends the mode changes that the client has missed in a joined channel.
func (s *session) syncModes(p client.Place) {
	shown, current := s.roster.flags[p.Room], flagsOf(p)
	for letter := range strings.SplitSeq(roomFlags, "") {
		switch {
		case current[letter] == shown[letter]:
		case current[letter]:
			s.send(serverLine("MODE", p.Room, "+"+letter))
		default:
			s.send(serverLine("MODE", p.Room, "-"+letter))
		}
	}
	s.roster.flags[p.Room] = current
}

func (s *session) showModes(p client.Place) {
	modes, flags := "+nt", flagsOf(p)
	for letter := range strings.SplitSeq(roomFlags, "") {
		if flags[letter] {
			modes += letter
		}
	}
	s.reply("324", p.Room, modes)
	if !p.Made.IsZero() {
		s.reply("329", p.Room, formatInt(p.Made.Unix()))
	}
}

func (s *session) changeRoomMode(l line, p client.Place, c modeChange) {
	r := client.Request{Do: "command", Room: p.Room, Text: slashCommandForMode(c.mode)}
	answer, err := s.doRequest(r)
	switch code, text := refusalCodeAndText(err); {
	case err == nil:
		s.catchUp(answer.ID)
		if c.mode == "+s" && !p.Private {
			s.sendNotice(p.Room, p.Room+" is now secret and also invite-only, because a private room is both. To let a user in: /invite NICK "+p.Room)
		}
		// all refused slash commands have the same error code, so check the roster to see whether the user lacks operator
		// status
	case code == "refused" && !s.roster.channels[p.Room][s.owner]:
		s.reply("482", p.Room, text)
	default:
		s.reportRefusal(l, r, err)
	}
}
