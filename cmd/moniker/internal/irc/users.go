package irc

import (
	"cmp"
	"path"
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
		if _, ok := s.ask(l, client.Request{Do: "nick", Nick: toName(wanted)}); ok {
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

// nickOf returns the nick by which the client knows the owner of a name.
func (s *session) nickOf(u client.User) string {
	if u.Owner == s.owner {
		return toNick(u.Nick)
	}
	return toNick(s.shownName(u.Nick, u.Owner))
}

// whois does not change where private messages go, because clients send it by themselves.
func (s *session) whois(l line) {
	asked := cmp.Or(l.param(1), l.param(0)) // the first of two is a server
	if asked == "" {
		s.reply("431", "No nickname given")
		return
	}
	for nick := range strings.SplitSeq(asked, ",") {
		s.whoisOne(l, nick)
	}
	s.reply("318", asked, "End of /WHOIS list")
}

func (s *session) whoisOne(l line, nick string) {
	if owner := s.roster.ownerApart(toName(nick)); owner != "" {
		name, _, _ := strings.Cut(toName(nick), "[")
		if u, _ := s.lookUp(name); u.Owner == owner {
			s.showUser(nick, u)
		} else {
			s.reply("311", nick, userName, hostOf(owner), "*", "is known by the key "+owner)
		}
		return
	}
	found, _ := s.ask(l, client.Request{Do: "whois", Nick: toName(nick)})
	for _, u := range found.Users {
		s.showUser(toNick(u.Nick), u)
		if shown := s.nickOf(u); shown != toNick(u.Nick) {
			s.reply("320", toNick(u.Nick), "is another user than the one whom you know by this nick, and is shown as "+shown)
		}
	}
}

// showUser sends the lines of WHOIS about a user.
func (s *session) showUser(nick string, u client.User) {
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

// whoWas shows users who have left and still own their name. irssi sends it by itself after a WHOIS that finds no user.
func (s *session) whoWas(l line) {
	if l.param(0) == "" {
		s.reply("431", "No nickname given")
		return
	}
	for nick := range strings.SplitSeq(l.param(0), ",") {
		if u, found := s.lookUp(toName(nick)); found && len(u.Sessions) == 0 {
			s.reply("314", toNick(u.Nick), userName, hostOf(u.Owner), "*", cmp.Or(u.Bio, u.Nick))
		} else {
			s.reply("406", nick, "No user who has left owns this name")
		}
	}
	s.reply("369", l.param(0), "End of WHOWAS")
}

// matches reports whether a name fits a mask with * and ?.
func matches(mask, name string) bool {
	is, _ := path.Match(strings.NewReplacer(`\`, `\\`, "[", `\[`).Replace(fold(mask)), fold(name))
	return is
}

func (s *session) who(l line) {
	mask := cmp.Or(l.param(0), "*")
	defer s.reply("315", mask, "End of /WHO list")
	if l.param(1) == "o" { // it asks for IRC operators
		return
	}
	channel := "*"
	r := client.Request{Do: "who"}
	if isChannel(mask) {
		channel = fold(mask)
		r = client.Request{Do: "members", Room: mask}
		mask = "*"
	}
	found, err := s.cluster.All(s.ctx, r)
	if err != nil && s.exists(r.Room) { // an empty list would say that it has no members
		s.refused(l, r, err)
	}
	for _, u := range found.Users {
		flags := "H"
		if u.AwayMS != nil {
			flags = "G"
		}
		if u.Operator {
			flags += "@"
		}
		if u.Bot {
			flags += "B"
		}
		nick, host := s.nickOf(u), hostOf(u.Owner)
		if matches(mask, toNick(u.Nick)) || matches(mask, nick) || mask == host {
			s.reply("352", channel, userName, host, serverName, nick, flags, "0 "+u.Nick)
		}
	}
}

func (s *session) isOn(l line) { s.listConnected(l, "303", s.nickOf) }

func (s *session) userHost(l line) {
	s.listConnected(l, "302", func(u client.User) string {
		sign := "+"
		if u.AwayMS != nil {
			sign = "-"
		}
		return s.nickOf(u) + "=" + sign + userName + "@" + hostOf(u.Owner)
	})
}

// listConnected answers with an entry for each connected user whose nick is in a line.
func (s *session) listConnected(l line, numeric string, entry func(client.User) string) {
	asked := map[string]bool{}
	for nick := range strings.FieldsSeq(strings.Join(l.Params, " ")) {
		asked[fold(toName(nick))] = true
	}
	found, _ := s.cluster.All(s.ctx, client.Request{Do: "who"})
	var entries []string
	for _, u := range found.Users {
		if asked[fold(toName(s.nickOf(u)))] {
			entries = append(entries, entry(u))
		}
	}
	for _, p := range pieces(strings.Join(entries, " "), maxBody-len(encode(fromServer(numeric, s.nick(), "")))) {
		s.reply(numeric, strings.TrimSpace(p.text))
	}
}

// userMode shows or changes the modes of the user. The only one is B, for bots.
func (s *session) userMode(l line) {
	name := toName(l.param(0))
	u, found := s.lookUp(name)
	switch {
	case !found && s.roster.ownerApart(name) == "":
		s.reply("401", l.param(0), "Nobody has the name "+name+".")
		return
	case u.Owner != s.owner:
		s.reply("502", "Cannot see or change the modes of other users")
		return
	}
	sign, change := "+", ""
	for _, r := range l.param(1) {
		switch r {
		case '+', '-':
			sign = string(r)
		case 'B':
			change = sign + "B"
		}
	}
	if strings.Trim(l.param(1), "+-Biw") != "" { // clients ask for i and w by themselves, and the answer shows that they are not set
		s.reply("501", "The only mode of a user is B, for bots")
	}
	switch {
	case change != "":
		if _, ok := s.ask(l, client.Request{Do: "offer", Bot: new(change == "+B")}); ok {
			s.bot = change == "+B"
			s.send(from(s.self(), "MODE", s.nick(), change))
		}
	case u.Bot:
		s.reply("221", "+B")
	default:
		s.reply("221", "+")
	}
}
