package irc

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"moniker/sshfront/bot/client"
	"moniker/sshfront/slash"
)

// commandNamePattern matches the command names that the bridge and a node parse identically. Other names may be
// parsed differently, because a node strips quotes and invisible characters.
var commandNamePattern = regexp.MustCompile(`^[\w?-]+$`)

// cutWord returns the first word of text and the remainder, with surrounding white space removed.
func cutWord(text string) (word, rest string) {
	text = strings.TrimSpace(text)
	if i := strings.IndexFunc(text, unicode.IsSpace); i >= 0 {
		return text[:i], strings.TrimSpace(text[i:])
	}
	return text, ""
}

// canonicalCommandName resolves a command alias to the name that /help lists.
func canonicalCommandName(typed string) string {
	name := strings.ToLower(typed)
	for _, c := range slash.Commands() {
		if slices.Contains(c.Also, name) {
			return c.Name
		}
	}
	return name
}

// handleMonikerCommand handles MONIKER [#ROOM|@NICK] COMMAND, which runs a moniker slash command. Commands that
// message or invite a user, or leave a room, use the code path of the equivalent IRC command, so that the same checks
// apply.
func (s *session) handleMonikerCommand(l line) {
	place, text := "", stripFormatting(l.rawParams)
	if isChannel(text) || strings.HasPrefix(text, "@") {
		place, text = cutWord(text)
	}
	typed, args := cutWord(strings.TrimPrefix(cmp.Or(text, "help"), "/"))
	name := canonicalCommandName(typed)
	first, rest := cutWord(args)
	command := strings.TrimSpace("/" + name + " " + args)
	switch {
	case !commandNamePattern.MatchString(name), place != "" && nameFromTarget(place) == "":
		s.sendNotice(foldName(place), "Not done. The form is /quote MONIKER [#ROOM|@NICK] COMMAND. To list the commands: /quote MONIKER help")
	case name == "msg" && rest != "" && !isChannel(first):
		s.postMessage(l, first, rest)
	case name == "call" && rest != "" && !isChannel(first):
		s.callUser(l, first, rest)
	case name == "call":
		s.sendNotice(foldName(place), "Not sent, because a call needs a nickname and a text: /quote MONIKER call NICK TEXT. "+
			"To call a room, write @all in it.")
	case name == "reply" && args != "" && strings.HasPrefix(place, "@"):
		s.postMessage(l, place[1:], args)
	case name == "msg", name == "reply":
		s.sendNotice(foldName(place), "Not sent, because a direct message needs a nickname and a text: /msg NICK TEXT")
	case name == "query", name == "next", name == "focus", name == "join" && strings.ContainsAny(args, "@＠"):
		s.sendNotice(foldName(place), "Not done, because your IRC client chooses the window. To open a DM: /query NICK. "+
			"To run a command in one: /quote MONIKER @NICK COMMAND")
	case name == "mentions" && args == "":
		if !s.showMentions() {
			s.runSlashCommand(l, place, command)
		}
	case place != "" && (name == "edit" || name == "me"):
		s.runSlashCommand(l, place, s.roster.translateNicks(command))
	case name == "part":
		s.runSlashPart(l, place, first, rest)
	case name == "invite":
		s.runSlashInvite(l, place, strings.Fields(args))
	case name == "quit": // pass the name as typed, because a node treats the aliases of /quit more strictly
		s.runSlashCommand(l, place, "/"+typed+" "+args)
	case place == "" && slash.Parse(command).NeedsPlace():
		s.reportMissingPlace(command)
	default:
		s.runSlashCommand(l, place, command)
	}
}

func (s *session) reportMissingPlace(command string) {
	s.sendNotice("", "Not done, because IRC does not say in which window you have typed. Name the room or DM: /quote MONIKER #ROOM|@NICK "+command[1:])
}

func (s *session) runSlashPart(l line, place, room, parting string) {
	switch {
	case room == "" && isChannel(place):
		s.leaveChannel(l, place)
	case room != "" && parting == "":
		s.leaveChannel(l, room)
	case isChannel(room):
		s.sendNotice("", partReasonNotSent+parting)
		s.leaveChannel(l, room)
	default:
		s.sendNotice(foldName(place), "Not done. To leave a room: /quote MONIKER #ROOM part")
	}
}

func (s *session) runSlashInvite(l line, place string, words []string) {
	nicks, rooms := slash.Invitees(words, func(word string) bool { return !isChannel(place) || s.roomExists("#"+word) })
	if len(rooms) == 0 && isChannel(place) {
		rooms = []string{place}
	}
	if len(nicks) == 0 || len(rooms) != 1 {
		s.sendNotice(foldName(place), "Not done. Name the users and one room: /quote MONIKER #ROOM invite NICK...")
		return
	}
	// check the nicks before inviting anyone; an unknown nick may be a mistyped room name, and the invitations would
	// then go to the wrong room
	for _, nick := range nicks[1:] {
		if name := s.requestForTarget("whois", nick).To; name != "" {
			if _, ok := s.tryRequest(l, client.Request{Do: "whois", Nick: name}); !ok {
				return
			}
		}
	}
	for _, nick := range nicks {
		s.inviteUser(l, "#"+strings.TrimPrefix(rooms[0], "#"), nick)
	}
}

// runSlashCommand runs a slash command on the node and shows the output as notices. The place may be "".
func (s *session) runSlashCommand(l line, place, command string) {
	r := s.requestForTarget("command", place)
	r.Text = command
	if r.ToOwner != "" && !slash.Parse(command).Plain() { // address by identity, so that reading and editing still work after the partner has lost the nickname
		r.To = ""
	}
	answer, err := s.doRequest(r)
	switch code, reason := refusalCodeAndText(err); {
	case err == nil:
		if !slash.Parse(command).Reads() { // skip catching up after a read-only command, because the sync request would count as a second read against the rate limit
			s.catchUp(answer.ID)
		}
		s.showCommandOutput(foldName(r.Room), answer)
	case code == "no place":
		s.reportMissingPlace(command)
	case code == "", code == "not in room", code == "other owner", code == codeConfirm:
		s.reportRefusal(l, r, err)
	default:
		s.countUnsentIfDisconnected()
		s.sendNotice(foldName(r.Room), reason)
	}
}

func (s *session) showCommandOutput(channel string, answer client.Event) {
	for _, m := range answer.Messages {
		if !m.Deleted {
			s.sendNotice(channel, m.At().Local().Format("2006-01-02 15:04Z07:00 ")+cmp.Or(m.Room, "private")+" <"+nickFromHostmask(s.userHostmask(m.Nick, m.Owner))+"> "+strings.ReplaceAll(m.Text, "\n", "\n    "))
		}
	}
	if answer.Text != "" {
		s.sendNotice(channel, answer.Text)
	}
}
