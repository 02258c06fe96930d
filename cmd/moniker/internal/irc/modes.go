package irc

import (
	"cmp"
	"strings"

	"moniker/sshfront/bot/client"
	"moniker/sshfront/record"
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

func (s *session) mode(l line) {
	if !isChannel(l.param(0)) {
		s.userMode(l)
		return
	}
	p := s.placeOf(l.param(0))
	switch {
	case p.Room == "":
		s.reply("403", l.param(0), "No such channel")
		return
	case len(l.Params) == 1:
		s.showModes(p)
		return
	}
	sign := "+"
	args := l.Params[2:]
	listed := ""
	for _, r := range l.param(1) {
		switch letter := string(r); {
		case r == '+' || r == '-':
			sign = letter
		case requestFor(sign+letter) != "" && len(args) > 0:
			s.changeUser(l, p.Room, sign+letter, args[0])
			args = args[1:]
		case r == 'b' || r == 'q':
			if !strings.Contains(listed, letter) {
				listed += letter
				s.listBans(l, p.Room, r == 'q')
			}
		case r == 'o':
			s.reply("461", "MODE", "Not enough parameters")
		case slashFor(sign+letter) != "":
			s.changeRoom(l, p, slashFor(sign+letter))
		case r == 's': // in IRC, -s leaves a channel closed
			s.notice(p.Room, "-s changes nothing, because a private room is always secret. To open it and its messages to everybody: /mode "+p.Room+" -i")
		case sign == "+" && (r == 'n' || r == 't'): // they always hold
		default:
			s.reply("472", letter, "is no mode that can be changed here")
			return // it is not known which parameters belong to it
		}
		if isAct(l) && s.consent.hasAsked() { // the rest of the line must not answer the question
			return
		}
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

func (s *session) changeRoom(l line, p client.Place, command string) {
	r := client.Request{Do: "command", Room: p.Room, Text: command}
	answer, err := s.do(r)
	switch code, text := codeOf(err); {
	case err == nil:
		s.catchUp(answer.ID)
	case code == "", code == "not in room", code == codeConfirm:
		s.refused(l, r, err)
	default:
		s.reply("482", p.Room, text)
	}
}

// changeUser makes an operator, a ban or a mute, or ends that.
func (s *session) changeUser(l line, channel, change, mask string) {
	user, one := userInMask(mask)
	if !one {
		s.reply("696", channel, change[1:], mask, "Name one user, by their nick or their host. moniker has no patterns.")
		return
	}
	answer, ok := s.change(l, client.Request{Do: requestFor(change), Room: channel, Nick: user})
	if ok && change[1] != 'o' { // only the user whom it is about gets an event
		m := from(s.self(), "MODE", channel, change, mask)
		m.SetTag("msgid", answer.ID)
		s.send(m)
	}
}

func (s *session) listBans(l line, channel string, mutes bool) {
	found, ok := s.ask(l, client.Request{Do: "bans", Room: channel})
	for _, b := range found.Bans {
		entry := []string{toNick(b.Nick) + "!*@" + hostOf(b.Owner), cmp.Or(toNick(b.ByNick), serverName), number(b.Time.Unix())}
		if b.Mute && mutes {
			s.reply("728", append([]string{channel, "q"}, entry...)...)
		} else if !b.Mute && !mutes {
			s.reply("367", append([]string{channel}, entry...)...)
		}
	}
	if ok && mutes {
		s.reply("729", channel, "q", "End of channel quiet list")
	} else if ok {
		s.reply("368", channel, "End of channel ban list")
	}
}
