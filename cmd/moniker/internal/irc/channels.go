package irc

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/ergochat/irc-go/ircmsg"

	"moniker/sshfront/bot/client"
	"moniker/sshfront/chat"
)

// placeOf returns a room. Its Room is "" if the user knows of no such room.
func (s *session) placeOf(room string) client.Place {
	if !isChannel(room) {
		return client.Place{}
	}
	if found, _ := s.cluster.Do(s.ctx, client.Request{Do: "rooms", Room: room}); len(found.Places) > 0 {
		return found.Places[0]
	}
	return client.Place{}
}

func (s *session) exists(room string) bool { return s.placeOf(room).Room != "" }

// matchChannels puts the client into exactly the user's rooms, with fresh lists. It returns all rooms.
func (s *session) matchChannels() []client.Place {
	found, err := s.cluster.All(s.ctx, client.Request{Do: "rooms"})
	if err != nil {
		return nil
	}
	for _, channel := range slices.Sorted(maps.Keys(s.roster.channels)) {
		if !slices.ContainsFunc(found.Places, func(p client.Place) bool { return p.Joined && p.Room == channel }) {
			s.send(from(s.self(), "PART", channel))
			s.roster.drop(channel)
		}
	}
	for _, p := range found.Places {
		if p.Joined && s.roster.channels[p.Room] == nil {
			s.enter(from(s.self(), "JOIN", p.Room), p)
		} else if p.Joined {
			s.matchMembers(p.Room)
		} else if p.Invited {
			s.notice("", "You are invited to "+p.Room+".")
		}
		if p.Joined && p.Topic != s.roster.topics[p.Room] {
			s.roster.topics[p.Room] = p.Topic
			s.send(fromServer("TOPIC", p.Room, p.Topic))
		}
	}
	return found.Places
}

// matchMembers sends the lines that make the client's list of a channel right.
func (s *session) matchMembers(channel string) {
	found, err := s.cluster.All(s.ctx, client.Request{Do: "members", Room: channel})
	gone := maps.Clone(s.roster.channels[channel])
	s.matchNames(found.Users)
	for _, u := range found.Users {
		delete(gone, u.Owner)
		e := client.Event{Event: "connected", Nick: u.Nick, Owner: u.Owner, Online: true, Rooms: []string{channel}}
		s.showArrival(e)
		s.showOperator(client.Event{Room: channel, Owner: u.Owner}, u.Operator)
	}
	for _, owner := range slices.Sorted(maps.Keys(gone)) {
		if err == nil && owner != s.owner {
			s.showLeave(client.Event{Room: channel, Owner: owner})
		}
	}
}

// matchNames renames the users of a fresh list whom the client knows by a name that they do not use any more.
func (s *session) matchNames(users []client.User) {
	right := map[string]bool{}
	for _, u := range users {
		right[u.Owner] = right[u.Owner] || u.Nick == s.roster.names[u.Owner]
	}
	for _, u := range users {
		if old := s.roster.names[u.Owner]; old != "" && !right[u.Owner] {
			s.showRename(client.Event{Owner: u.Owner, Old: old, Nick: u.Nick}, true)
			right[u.Owner] = true
		}
	}
}

// enter shows the client that it is in a channel.
func (s *session) enter(joined ircmsg.Message, p client.Place) {
	channel := joined.Params[0]
	s.send(joined)
	s.roster.channels[channel], s.roster.topics[channel] = map[string]bool{}, p.Topic
	if p.Topic != "" {
		s.showTopic(p)
	}
	if s.caps[capMarker] {
		s.markers.show(s, channel)
	}
	s.listNames(channel, p.Private)
	s.reply("366", channel, "End of /NAMES list")
}

// listNames sends the connected members of a channel, which replace those that the client knows.
func (s *session) listNames(channel string, private bool) {
	if s.roster.channels[channel] == nil {
		return
	}
	found, _ := s.cluster.All(s.ctx, client.Request{Do: "members", Room: channel})
	s.matchNames(found.Users)
	users := append(found.Users, client.User{Nick: s.name, Owner: s.owner})
	listed := map[string]bool{}
	kind := "="
	row := ""
	if private {
		kind = "@"
	}
	for _, u := range users {
		if listed[u.Owner] {
			continue
		}
		listed[u.Owner] = true
		s.evict(client.Event{}, u.Nick, u.Owner)
		s.roster.add(channel, u.Owner, u.Nick, u.Operator)
		entry := s.listedAs(u.Owner)
		if !s.caps[capHosts] {
			entry = nickIn(entry)
		}
		if u.Operator {
			entry = "@" + entry
		}
		if row != "" && len(":"+serverName+" 353 "+s.nick()+" = "+channel+" :"+row+entry+"\r\n") > maxBody {
			s.reply("353", kind, channel, strings.TrimSpace(row))
			row = ""
		}
		row += entry + " "
	}
	s.reply("353", kind, channel, strings.TrimSpace(row))
	for owner := range s.roster.channels[channel] {
		if !listed[owner] {
			s.roster.remove(channel, owner)
		}
	}
}

func (s *session) showTopic(p client.Place) {
	s.reply("332", p.Room, p.Topic)
	s.reply("333", p.Room, cmp.Or(toNick(p.TopicNick), serverName), number(p.TopicTime.Unix()))
}

// eachChannel calls f for the channels of a list, and answers for other words.
func (s *session) eachChannel(list string, f func(channel string)) {
	for channel := range strings.SplitSeq(list, ",") {
		if isChannel(channel) {
			f(channel)
		} else {
			s.reply("403", channel, "No such channel. The name of one begins with #.")
		}
	}
}

func (s *session) join(l line) {
	if l.param(0) == "0" {
		for _, channel := range slices.Sorted(maps.Keys(s.roster.channels)) {
			s.leave(l, channel)
		}
		return
	}
	keys := strings.Split(l.param(1), ",")
	for i, word := range strings.Split(l.param(0), ",") {
		s.eachChannel(word, func(channel string) { s.joinChannel(l, channel, i < len(keys) && keys[i] != "") })
	}
}

// joinChannel joins a room. A user who gives a key believes that the room is locked, so a key creates none.
func (s *session) joinChannel(l line, channel string, hasKey bool) {
	delete(s.consent.bounced, fold(channel))
	if s.roster.channels[fold(channel)] != nil { // a client joins all its channels again at each start
		return
	}
	if hasKey && !s.exists(channel) {
		s.reply("475", channel, "Not joined, because moniker has no channel keys. A private room needs an invitation, and a new room is open to every user. "+
			"To make a private room: /join "+channel+" without a key, then /mode "+channel+" +i")
		return
	}
	_, joined := s.change(l, client.Request{Do: "join", Room: channel})
	if joined && hasKey && !s.placeOf(channel).Private {
		s.notice(fold(channel), "Every user can join and read "+channel+", because moniker has no channel keys.")
	}
}

// noPartingWords begins the text about the words of a PART or a QUIT.
const noPartingWords = "Your parting words were not sent, because moniker shows none: "

// part reports the same parting words only once, because many clients add their own to each PART.
func (s *session) part(l line) {
	before := len(s.roster.channels)
	s.eachChannel(l.param(0), func(channel string) { s.leave(l, channel) })
	hasLeft := len(s.roster.channels) < before
	words := l.param(1)
	if hasLeft && words != "" && !slices.Contains(s.partings, words) {
		s.partings = append(s.partings, words)
		s.notice("", noPartingWords+words)
	}
}

// leave leaves a room. If that is refused, it puts the client into the channel again, because a client may have
// closed the window without waiting for the answer.
func (s *session) leave(l line, channel string) {
	if room, err := chat.Room(channel); err == nil {
		channel = room
	}
	r, typed := client.Request{Do: "leave", Room: channel}, l.Command == "MONIKER"
	answer, err := s.doLeave(r, typed)
	if err == nil {
		s.catchUp(answer.ID)
		if answer.ID == "" {
			s.refused(l, r, &client.Error{Code: "not in room"})
		}
		return
	}
	if p := s.placeOf(channel); p.Joined && !typed {
		s.enterAgain(p)
	}
	s.refused(l, r, err)
}

// enterAgain answers a refused PART. It completes the PART first, because weechat would otherwise finish a /cycle after
// the user has really left. It does not do that twice in a row, because a client may answer a PART with a PART.
func (s *session) enterAgain(p client.Place) {
	s.consent.bounced[p.Room] = !s.consent.bounced[p.Room]
	if s.consent.bounced[p.Room] {
		s.send(from(s.self(), "PART", p.Room))
	}
	s.roster.drop(p.Room)
	s.enter(from(s.self(), "JOIN", p.Room), p)
}

func (s *session) topic(l line) {
	if len(l.Params) > 1 {
		text, _, _ := toText(l.param(1))
		s.eachChannel(l.param(0), func(channel string) { s.change(l, client.Request{Do: "topic", Room: channel, Text: text}) })
		return
	}
	switch p := s.placeOf(l.param(0)); {
	case p.Room == "":
		s.reply("403", l.param(0), "No such channel")
	case p.Topic == "":
		s.reply("331", p.Room, "No topic is set")
	default:
		s.showTopic(p)
	}
}

func (s *session) names(l line) {
	for channel := range strings.SplitSeq(l.param(0), ",") {
		p := s.placeOf(channel)
		s.listNames(p.Room, p.Private)
		if p.Room != "" && !p.Joined {
			s.notice("", "Only members see who is in "+p.Room+".")
		}
	}
	s.reply("366", l.param(0), "End of /NAMES list")
}

func (s *session) list(l line) {
	found, _ := s.cluster.All(s.ctx, client.Request{Do: "rooms"})
	wanted := strings.Split(cmp.Or(l.param(0), "*"), ",")
	if len(l.Params) > 1 || strings.ContainsAny(l.param(0), "<>!") {
		s.notice("", "LIST has no filters here, only names and masks such as #dev*.")
	}
	s.reply("321", "Channel", "Users  Name")
	for _, p := range found.Places {
		if slices.ContainsFunc(wanted, func(mask string) bool { return matches(mask, p.Room) }) {
			s.reply("322", p.Room, number(p.Connected), p.Topic)
		}
	}
	s.reply("323", "End of /LIST")
}

func (s *session) invite(l line) {
	s.eachChannel(l.param(1), func(channel string) { s.inviteTo(l, channel, l.param(0)) })
}

// inviteTo invites the user who would get a private message to the nick, because an invitation opens a room's messages.
func (s *session) inviteTo(l line, channel, nick string) {
	meant := s.requestIn("invite", nick)
	byName := client.Request{Do: "invite", Room: channel, Nick: nameIn(nick)}
	r := byName
	if meant.ToOwner != "" {
		r.Nick, r.Owner = "", meant.ToOwner
	}
	if meant.ToOwner != "" && meant.To != "" {
		found, ok := s.ask(l, client.Request{Do: "whois", Nick: meant.To})
		if !ok {
			return
		}
		if len(found.Users) == 0 || found.Users[0].Owner != meant.ToOwner {
			s.refused(l, meant, &client.Error{Code: "other owner"})
			return
		}
	}
	answer, err := s.cluster.Do(s.ctx, r)
	if err != nil {
		s.refused(l, byName, err)
		return
	}
	s.reply("341", nick, channel)
	s.showAnswer(fold(channel), answer)
}
