package irc

import (
	"cmp"
	"path"
	"strings"
	"time"

	"moniker/sshfront/bot/client"
)

func (s *session) handleNick(l line) {
	switch wanted := l.param(0); {
	case wanted == "":
		s.reply("431", "No nickname given")
	case s.cluster == nil:
		s.registration.nick = wanted
	default:
		if _, ok := s.tryRequest(l, client.Request{Do: "nick", Nick: fromIRCNick(wanted)}); ok {
			s.catchUp("")
		}
	}
}

func (s *session) handleAway(l line) {
	r := client.Request{Do: "back"}
	numeric := "305"
	text := "You are no longer marked as being away"
	if l.param(0) != "" {
		r.Do = "away"
		numeric = "306"
		text = "You have been marked as being away"
		r.Text, _, _ = parseMessageBody(l.param(0))
	}
	if _, ok := s.tryRequest(l, r); ok {
		s.reply(numeric, text)
	}
}

// lookUpUser fetches the user who owns a nickname, and reports whether one was found.
func (s *session) lookUpUser(name string) (client.User, bool) {
	if found, _ := s.cluster.Do(s.ctx, client.Request{Do: "whois", Nick: name}); len(found.Users) > 0 {
		return found.Users[0], true
	}
	return client.User{}, false
}

// showAway sends a user's away message if the user is away, and reports whether it did.
func (s *session) showAway(name string) bool {
	u, _ := s.lookUpUser(name)
	away := u.AwayMS != nil && !u.NoAccess
	if away {
		s.reply("301", toIRCNick(u.Nick), cmp.Or(u.Away, "away"))
	}
	return away
}

// displayNick returns the IRC nick under which the client sees u.
func (s *session) displayNick(u client.User) string {
	if u.Owner == s.owner {
		return toIRCNick(u.Nick)
	}
	return toIRCNick(s.displayName(u.Nick, u.Owner))
}

// handleWhois handles WHOIS. It never changes which identity a nickname is pinned to, because clients send WHOIS
// automatically.
func (s *session) handleWhois(l line) {
	asked := cmp.Or(l.param(1), l.param(0)) // with two parameters, the first is a server name
	if asked == "" {
		s.reply("431", "No nickname given")
		return
	}
	for nick := range strings.SplitSeq(asked, ",") {
		s.whoisNick(l, nick)
	}
	s.reply("318", asked, "End of /WHOIS list")
}

func (s *session) whoisNick(l line, nick string) {
	if owner := s.roster.aliasOwner(fromIRCNick(nick)); owner != "" {
		name, _, _ := strings.Cut(fromIRCNick(nick), "[")
		if u, _ := s.lookUpUser(name); u.Owner == owner {
			s.sendWhoisReply(nick, u)
		} else {
			s.reply("311", nick, userName, hostForIdentity(owner), "*", "is known by the key "+owner)
		}
		return
	}
	found, _ := s.tryRequest(l, client.Request{Do: "whois", Nick: fromIRCNick(nick)})
	for _, u := range found.Users {
		s.sendWhoisReply(toIRCNick(u.Nick), u)
		if shown := s.displayNick(u); shown != toIRCNick(u.Nick) {
			s.reply("320", toIRCNick(u.Nick), "is another user than the one whom you know by this nickname, and is shown as "+shown)
		}
	}
}

// sendWhoisReply sends the WHOIS numerics for one user.
func (s *session) sendWhoisReply(nick string, u client.User) {
	s.reply("311", nick, userName, hostForIdentity(u.Owner), "*", cmp.Or(u.Bio, u.Nick))
	for i, room := range u.Rooms {
		if s.roster.channels[room][u.Owner] {
			u.Rooms[i] = "@" + room
		}
	}
	for _, p := range splitText(strings.Join(u.Rooms, " "), noticeSize) {
		if p.text != "" {
			s.reply("319", nick, strings.TrimSpace(p.text))
		}
	}
	switch {
	case u.NoAccess:
		s.reply("301", nick, "has no access to this server")
	case len(u.Sessions) == 0:
		s.reply("301", nick, "offline, and reads direct messages at the next login")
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

// handleWhowas shows offline users who still own their nickname. irssi sends WHOWAS automatically after a WHOIS that
// finds no user.
func (s *session) handleWhowas(l line) {
	if l.param(0) == "" {
		s.reply("431", "No nickname given")
		return
	}
	for nick := range strings.SplitSeq(l.param(0), ",") {
		if u, found := s.lookUpUser(fromIRCNick(nick)); found && len(u.Sessions) == 0 {
			s.reply("314", toIRCNick(u.Nick), userName, hostForIdentity(u.Owner), "*", cmp.Or(u.Bio, u.Nick))
		} else {
			s.reply("406", nick, "No offline user owns this nickname")
		}
	}
	s.reply("369", l.param(0), "End of WHOWAS")
}

// matchesMask reports whether name matches a mask with the wildcards * and ?.
func matchesMask(mask, name string) bool {
	is, _ := path.Match(strings.NewReplacer(`\`, `\\`, "[", `\[`).Replace(foldName(mask)), foldName(name))
	return is
}

func (s *session) handleWho(l line) {
	mask := cmp.Or(l.param(0), "*")
	defer s.reply("315", mask, "End of /WHO list")
	if l.param(1) == "o" { // the "o" flag selects IRC operators, and there are none
		return
	}
	channel := "*"
	r := client.Request{Do: "who"}
	if isChannel(mask) {
		channel = foldName(mask)
		r = client.Request{Do: "members", Room: mask}
		mask = "*"
	}
	found, err := s.cluster.All(s.ctx, r)
	if err != nil && s.roomExists(r.Room) { // report the error, because an empty reply alone would suggest that the room has no members
		s.reportRefusal(l, r, err)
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
		nick, host := s.displayNick(u), hostForIdentity(u.Owner)
		if matchesMask(mask, toIRCNick(u.Nick)) || matchesMask(mask, nick) || mask == host {
			s.reply("352", channel, userName, host, serverName, nick, flags, "0 "+u.Nick)
		}
	}
}

func (s *session) handleIson(l line) { s.listConnected(l, "303", s.displayNick) }

func (s *session) handleUserhost(l line) {
	s.listConnected(l, "302", func(u client.User) string {
		sign := "+"
		if u.AwayMS != nil {
			sign = "-"
		}
		return s.displayNick(u) + "=" + sign + userName + "@" + hostForIdentity(u.Owner)
	})
}

// listConnected replies with one entry for each connected user whose nick is among the parameters of l.
func (s *session) listConnected(l line, numeric string, entry func(client.User) string) {
	asked := map[string]bool{}
	for nick := range strings.FieldsSeq(strings.Join(l.Params, " ")) {
		asked[foldName(fromIRCNick(nick))] = true
	}
	found, _ := s.cluster.All(s.ctx, client.Request{Do: "who"})
	var entries []string
	for _, u := range found.Users {
		if asked[foldName(fromIRCNick(s.displayNick(u)))] {
			entries = append(entries, entry(u))
		}
	}
	for _, p := range splitText(strings.Join(entries, " "), maxBody-len(encodeLine(serverLine(numeric, s.nick(), "")))) {
		s.reply(numeric, strings.TrimSpace(p.text))
	}
}

// handleUserMode shows or changes the user's own modes. The only supported mode is B, which marks a bot.
func (s *session) handleUserMode(l line) {
	name := fromIRCNick(l.param(0))
	u, found := s.lookUpUser(name)
	switch {
	case !found && s.roster.aliasOwner(name) == "":
		s.reply("401", l.param(0), "No user has the nickname "+name+".")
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
	if strings.Trim(l.param(1), "+-Biw") != "" { // the unsupported modes i and w are ignored without an error, because clients request them automatically
		s.reply("501", "The only mode of a user is B, for bots")
	}
	switch {
	case change != "":
		if _, ok := s.tryRequest(l, client.Request{Do: "offer", Bot: new(change == "+B")}); ok {
			s.bot = change == "+B"
			s.send(makeLine(s.ownSource(), "MODE", s.nick(), change))
		}
	case u.Bot:
		s.reply("221", "+B")
	default:
		s.reply("221", "+")
	}
}
