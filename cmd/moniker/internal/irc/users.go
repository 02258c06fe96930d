package irc

import (
	"cmp"
	"path"
	"slices"
	"strings"
	"time"

	"moniker/sshfront/bot/client"
)

func (s *session) changeNick(l line) {
	switch wanted := l.param(0); {
	case wanted == "":
		s.reply("431", "No nickname given")
	case s.cluster == nil:
		s.registration.nick = wanted
	default:
		_, err := s.cluster.Do(s.ctx, client.Request{Do: "nick", Nick: toName(wanted)})
		if code, why := codeOf(err); code != "" {
			s.reply(cmp.Or(nickNumeric(code), "432"), wanted, why)
		} else {
			s.catchUp("")
		}
	}
}

func (s *session) away(l line) {
	r := client.Request{Do: "back"}
	numeric := "305"
	text := "You are no longer marked as being away"
	if l.param(0) != "" {
		r.Do = "away"
		numeric = "306"
		text = "You have been marked as being away"
		r.Text, _, _ = toText(l.param(0))
	}
	if _, ok := s.ask(l, r); ok {
		s.reply(numeric, text)
	}
}

// lookUp returns the owner of a name.
func (s *session) lookUp(name string) (client.User, bool) {
	if found, _ := s.cluster.Do(s.ctx, client.Request{Do: "whois", Nick: name}); len(found.Users) > 0 {
		return found.Users[0], true
	}
	return client.User{}, false
}

// showAway reports whether the owner of a name is away, and shows it.
func (s *session) showAway(name string) bool {
	u, _ := s.lookUp(name)
	away := u.AwayMS != nil && !u.NoAccess
	if away {
		s.reply("301", toNick(u.Nick), cmp.Or(u.Away, "away"))
	}
	return away
}

// whois does not change where private messages go, because clients send it by themselves.
func (s *session) whois(l line) {
	if len(l.Params) == 0 {
		s.reply("431", "No nickname given")
		return
	}
	asked := l.Params[len(l.Params)-1]
	defer s.reply("318", asked, "End of /WHOIS list")
	if r := s.requestIn("whois", asked); r.To == "" && r.ToOwner != "" {
		s.reply("311", asked, userName, hostOf(r.ToOwner), "*", "is known by the key "+r.ToOwner)
		return
	}
	found, ok := s.ask(l, client.Request{Do: "whois", Nick: toName(asked)})
	if !ok || len(found.Users) == 0 {
		return
	}
	u := found.Users[0]
	nick := toNick(u.Nick)
	s.reply("311", nick, userName, hostOf(u.Owner), "*", cmp.Or(u.Bio, u.Nick))
	for i, room := range u.Rooms {
		if s.roster.channels[room][u.Owner] {
			u.Rooms[i] = "@" + room
		}
	}
	for _, p := range pieces(strings.Join(u.Rooms, " "), noticeSize) {
		if p.text != "" {
			s.reply("319", nick, strings.TrimSpace(p.text))
		}
	}
	switch {
	case u.NoAccess:
		s.reply("301", nick, "has no access to this server")
	case len(u.Sessions) == 0:
		s.reply("301", nick, "not connected, and reads private messages at the next login")
	case u.AwayMS != nil:
		s.reply("301", nick, cmp.Or(u.Away, "away"))
		fallthrough
	default:
		s.reply("312", nick, serverName, "the node "+u.Sessions[0].Node+", since "+u.Sessions[0].Since.Format(time.DateTime)+" UTC")
	}
	if u.Bot {
		s.reply("335", nick, "is a bot")
	}
	if u.Pronouns != "" {
		s.reply("320", nick, "is called "+u.Pronouns)
	}
	s.reply("320", nick, "is known by the key "+cmp.Or(u.Key, u.Owner))
}

// matches reports whether a name fits a mask with * and ?.
func matches(mask, name string) bool {
	is, _ := path.Match(strings.NewReplacer(`\`, `\\`, "[", `\[`).Replace(fold(mask)), fold(name))
	return is
}

func (s *session) who(l line) {
	mask := cmp.Or(l.param(0), "*")
	channel := "*"
	r := client.Request{Do: "who"}
	if isChannel(mask) {
		channel = fold(mask)
		r = client.Request{Do: "members", Room: mask}
		mask = "*"
	}
	found, _ := s.cluster.All(s.ctx, r)
	for _, u := range found.Users {
		flags := "H"
		if u.AwayMS != nil {
			flags = "G"
		}
		if u.Bot {
			flags += "B"
		}
		if u.Operator {
			flags += "@"
		}
		nick := toNick(u.Nick)
		if u.Owner != s.owner {
			nick = toNick(s.shownName(u.Nick, u.Owner))
		}
		if matches(mask, toNick(u.Nick)) || matches(mask, nick) {
			s.reply("352", channel, userName, hostOf(u.Owner), serverName, nick, flags, "0 "+u.Nick)
		}
	}
	s.reply("315", cmp.Or(l.param(0), "*"), "End of /WHO list")
}

// isOn answers ISON and USERHOST.
func (s *session) isOn(l line) {
	found, _ := s.cluster.All(s.ctx, client.Request{Do: "who"})
	asked, numeric := strings.Fields(fold(strings.Join(l.Params, " "))), "303"
	var entries []string
	for _, u := range found.Users {
		entry := toNick(u.Nick)
		if !slices.Contains(asked, fold(entry)) {
			continue
		}
		if l.Command == "USERHOST" && u.AwayMS == nil {
			entry += "=+" + userName + "@" + hostOf(u.Owner)
		} else if l.Command == "USERHOST" {
			entry += "=-" + userName + "@" + hostOf(u.Owner)
		}
		entries = append(entries, entry)
	}
	if l.Command == "USERHOST" {
		numeric = "302"
	}
	s.reply(numeric, strings.Join(entries, " "))
}
