package irc

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"moniker/sshfront/bot/client"
	"moniker/sshfront/chat"
)

// commandName matches the names that a node reads as the bridge does. A node also removes quotes and invisible characters.
var commandName = regexp.MustCompile(`^[\w?-]+$`)

// cutWord returns the first word of a text, and the rest without blanks around it.
func cutWord(text string) (word, rest string) {
	text = strings.TrimSpace(text)
	if i := strings.IndexFunc(text, unicode.IsSpace); i >= 0 {
		return text[:i], strings.TrimSpace(text[i:])
	}
	return text, ""
}

// mainName returns the name under which /help lists a command.
func mainName(typed string) string {
	name := strings.ToLower(typed)
	for _, c := range chat.Commands() {
		if slices.Contains(c.Also, name) {
			return c.Name
		}
	}
	return name
}

// slash runs MONIKER [#ROOM|@NICK] COMMAND, which is a slash command of moniker. Commands that pick a reader or leave a
// room take the path of their IRC command, so that its checks hold.
func (s *session) slash(l line) {
	place, text := "", unformatted(l.rest)
	if isChannel(text) || strings.HasPrefix(text, "@") {
		place, text = cutWord(text)
	}
	typed, args := cutWord(strings.TrimPrefix(cmp.Or(text, "help"), "/"))
	name := mainName(typed)
	first, rest := cutWord(args)
	command := strings.TrimSpace("/" + name + " " + args)
	switch {
	case !commandName.MatchString(name), place != "" && nameIn(place) == "":
		s.notice(fold(place), "Not done. The form is /quote MONIKER [#ROOM|@NICK] COMMAND. To list the commands: /quote MONIKER help")
	case name == "msg" && rest != "" && !isChannel(first):
		s.say(l, first, rest)
	case name == "reply" && args != "" && strings.HasPrefix(place, "@"):
		s.say(l, place[1:], args)
	case name == "msg", name == "reply":
		s.notice(fold(place), "Not sent, because a private message needs a nick and a text: /msg NICK TEXT")
	case name == "query", name == "next", name == "focus", name == "join" && strings.ContainsAny(args, "@＠"):
		s.notice(fold(place), "Not done, because your IRC client chooses the window. To open a conversation: /query NICK. "+
			"To run a command in one: /quote MONIKER @NICK COMMAND")
	case name == "mentions" && args == "":
		if !s.showMentions() {
			s.runCommand(l, place, command)
		}
	case place != "" && (name == "edit" || name == "me"):
		s.runCommand(l, place, s.roster.withNames(command))
	case name == "part":
		s.slashPart(l, place, first, rest)
	case name == "invite":
		s.slashInvite(l, place, strings.Fields(args))
	case name == "quit": // a node treats its other names more strictly
		s.runCommand(l, place, "/"+typed+" "+args)
	case place == "" && chat.Parse(command).NeedsPlace():
		s.askForPlace(command)
	default:
		s.runCommand(l, place, command)
	}
}

func (s *session) askForPlace(command string) {
	s.notice("", "Not done, because IRC does not say in which window you have typed. Name the place as #ROOM or @NICK: /quote MONIKER PLACE "+command[1:])
}

func (s *session) slashPart(l line, place, room, parting string) {
	switch {
	case room == "" && isChannel(place):
		s.leave(l, place)
	case room != "" && parting == "":
		s.leave(l, room)
	case isChannel(room):
		s.notice("", noPartingWords+parting)
		s.leave(l, room)
	default:
		s.notice(fold(place), "Not done. To leave a room: /quote MONIKER #ROOM part")
	}
}

func (s *session) slashInvite(l line, place string, words []string) {
	nicks, rooms := chat.Invitees(words, func(word string) bool { return !isChannel(place) || s.exists("#"+word) })
	if len(rooms) == 0 && isChannel(place) {
		rooms = []string{place}
	}
	if len(nicks) == 0 || len(rooms) != 1 {
		s.notice(fold(place), "Not done. Name the users and one room: /quote MONIKER #ROOM invite NICK...")
		return
	}
	for _, nick := range nicks[1:] { // it may be a mistyped room, for which the other invitations are meant
		if name := s.requestIn("whois", nick).To; name != "" {
			if _, ok := s.ask(l, client.Request{Do: "whois", Nick: name}); !ok {
				return
			}
		}
	}
	for _, nick := range nicks {
		s.inviteTo(l, "#"+strings.TrimPrefix(rooms[0], "#"), nick)
	}
}

// runCommand lets the node run a slash command, and shows the answer as notices. place may be "".
func (s *session) runCommand(l line, place, command string) {
	r := s.requestIn("command", place)
	r.Text = command
	if r.ToOwner != "" && !chat.Parse(command).Plain() { // a conversation can be read and corrected after its partner has lost the name
		r.To = ""
	}
	answer, err := s.do(r)
	switch code, why := codeOf(err); {
	case err == nil:
		if !chat.Parse(command).Reads() { // it would count as a second read
			s.catchUp(answer.ID)
		}
		s.showAnswer(fold(r.Room), answer)
	case code == "no place":
		s.askForPlace(command)
	case code == "", code == "not in room", code == "other owner", code == codeConfirm:
		s.refused(l, r, err)
	default:
		s.countIfUnseen()
		s.notice(fold(r.Room), why)
	}
}

func (s *session) showAnswer(channel string, answer client.Event) {
	for _, m := range answer.Messages {
		if !m.Deleted {
			s.notice(channel, m.At().Local().Format("2006-01-02 15:04Z07:00 ")+cmp.Or(m.Room, "private")+" <"+nickIn(s.sourceOf(m.Nick, m.Owner))+"> "+strings.ReplaceAll(m.Text, "\n", "\n    "))
		}
	}
	if answer.Text != "" {
		s.notice(channel, answer.Text)
	}
}
