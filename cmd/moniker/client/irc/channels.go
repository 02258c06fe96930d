package irc

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/ergochat/irc-go/ircmsg"

	"moniker/sshfront/bot/client"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/record"
)

// lookUpRoom fetches a room's details from the cluster. It returns the zero Place if the user can see no such room.
func (s *session) lookUpRoom(room string) client.Place {
	if !isChannel(room) {
		return client.Place{}
	}
	if found, _ := s.cluster.Do(s.ctx, client.Request{Do: "rooms", Room: room}); len(found.Places) > 0 {
		return found.Places[0]
	}
	return client.Place{}
}

func (s *session) roomExists(room string) bool { return s.lookUpRoom(room).Room != "" }

// syncChannels makes the client's channels, member lists, modes and topics match the user's rooms in the cluster. It
// returns all rooms that the user can see.
func (s *session) syncChannels() []client.Place {
	found, err := s.cluster.All(s.ctx, client.Request{Do: "rooms"})
	if err != nil {
		return nil
	}
	for _, channel := range slices.Sorted(maps.Keys(s.roster.channels)) {
		if !slices.ContainsFunc(found.Places, func(p client.Place) bool { return p.Joined && p.Room == channel }) {
			s.send(makeLine(s.ownSource(), "PART", channel))
			s.roster.removeChannel(channel)
		}
	}
	for _, p := range found.Places {
		if p.Joined && s.roster.channels[p.Room] == nil {
			s.showOwnJoin(makeLine(s.ownSource(), "JOIN", p.Room), p)
		} else if p.Joined {
			s.syncMembers(p.Room)
			s.syncModes(p)
		} else if p.Invited {
			s.sendNotice("", "You are invited to "+p.Room+".")
		}
		if p.Joined && p.Topic != s.roster.topics[p.Room] {
			s.roster.topics[p.Room] = p.Topic
			s.send(serverLine("TOPIC", p.Room, p.Topic))
		}
	}
	return found.Places
}

// syncMembers sends the lines that bring the client's member list for a channel up to date.
func (s *session) syncMembers(channel string) {
	found, err := s.cluster.All(s.ctx, client.Request{Do: "members", Room: channel})
	gone := maps.Clone(s.roster.channels[channel])
	s.syncNicks(found.Users)
	for _, u := range found.Users {
		delete(gone, u.Owner)
		e := client.Event{Event: "connected", Nick: u.Nick, Owner: u.Owner, Online: true, Rooms: []string{channel}}
		s.showArrival(e)
		s.showOperatorChange(client.Event{Room: channel, Owner: u.Owner}, u.Operator)
	}
	for _, owner := range slices.Sorted(maps.Keys(gone)) {
		if err == nil && owner != s.owner {
			s.showLeave(client.Event{Room: channel, Owner: owner})
		}
	}
}

// syncNicks sends a NICK line for each of the given users whom the client knows by an outdated nickname.
func (s *session) syncNicks(users []client.User) {
	isCurrent := map[string]bool{}
	for _, u := range users {
		isCurrent[u.Owner] = isCurrent[u.Owner] || u.Nick == s.roster.names[u.Owner]
	}
	for _, u := range users {
		if old := s.roster.names[u.Owner]; old != "" && !isCurrent[u.Owner] {
			s.showRename(client.Event{Owner: u.Owner, Old: old, Nick: u.Nick}, true)
			isCurrent[u.Owner] = true
		}
	}
}

// showOwnJoin sends the user's own JOIN line, followed by the channel's topic, read marker and member list.
func (s *session) showOwnJoin(joined ircmsg.Message, p client.Place) {
	channel := joined.Params[0]
	s.send(joined)
	s.roster.channels[channel], s.roster.topics[channel] = map[string]bool{}, p.Topic
	s.roster.flags[channel] = flagsOf(p)
	if p.Topic != "" {
		s.showTopic(p)
	}
	if s.caps[capMarker] {
		s.markers.fetchAndSend(s, channel)
	}
	readers := s.listNames(channel, p.Private)
	s.reply("366", channel, "End of /NAMES list")
	s.showAbsentReaders(channel, readers)
}

// showAbsentReaders sends a notice with the readers of a private room that a NAMES reply omits.
func (s *session) showAbsentReaders(channel string, readers []client.Reader) {
	slices.SortStableFunc(readers, func(a, b client.Reader) int { return cmp.Compare(foldName(a.Nick), foldName(b.Nick)) })
	var absent []string
	for _, r := range readers {
		if r.Status != record.ReaderConnected {
			absent = append(absent, r.Label+" ("+r.Status+")")
		}
	}
	if len(absent) > 0 {
		s.sendNotice(channel, channel+" is private. Other readers: "+strings.Join(absent, ", ")+".")
	}
}

// listNames sends a channel's connected members as a NAMES reply, and replaces the roster's member list with them.
// It returns the room's readers if the room is private.
func (s *session) listNames(channel string, private bool) []client.Reader {
	if s.roster.channels[channel] == nil {
		return nil
	}
	found, _ := s.cluster.All(s.ctx, client.Request{Do: "members", Room: channel})
	s.syncNicks(found.Users)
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
		s.evictPreviousNickOwner(client.Event{}, u.Nick, u.Owner)
		s.roster.add(channel, u.Owner, u.Nick, u.Operator)
		entry := s.hostmaskFromRoster(u.Owner)
		if !s.caps[capHosts] {
			entry = nickFromHostmask(entry)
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
	return found.Readers
}

func (s *session) showTopic(p client.Place) {
	s.reply("332", p.Room, p.Topic)
	s.reply("333", p.Room, cmp.Or(toIRCNick(p.TopicNick), serverName), formatInt(p.TopicTime.Unix()))
}

// forEachChannel calls f for each channel in a comma-separated list. It replies with an error to entries that are not
// channel names.
func (s *session) forEachChannel(list string, f func(channel string)) {
	for channel := range strings.SplitSeq(list, ",") {
		if isChannel(channel) {
			f(channel)
		} else {
			s.reply("403", channel, "No such channel. The name of one begins with #.")
		}
	}
}

func (s *session) handleJoin(l line) {
	if l.param(0) == "0" {
		for _, channel := range slices.Sorted(maps.Keys(s.roster.channels)) {
			s.leaveChannel(l, channel)
		}
		return
	}
	keys := strings.Split(l.param(1), ",")
	for i, word := range strings.Split(l.param(0), ",") {
		s.forEachChannel(word, func(channel string) { s.joinChannel(l, channel, i < len(keys) && keys[i] != "") })
	}
}

// joinChannel joins a room. It refuses to create the room if a channel key was given, because the user would wrongly
// believe that the key protects the room.
func (s *session) joinChannel(l line, channel string, hasKey bool) {
	delete(s.consent.bounced, foldName(channel))
	if s.roster.channels[foldName(channel)] != nil { // already joined; this is common, because IRC clients send JOIN for all their channels whenever they start
		return
	}
	isNew := !s.roomExists(channel)
	if hasKey && isNew {
		s.reply("475", channel, "Not joined, because moniker has no channel keys. A private room needs an invitation, and a new room is open to every user. "+
			"To create a private room: /join "+channel+" without a key, then /mode "+channel+" +i")
		return
	}
	_, joined := s.requestAndCatchUp(l, client.Request{Do: "join", Room: channel})
	if joined && isNew && !s.lookUpRoom(channel).Private { // clients rejoin by themselves, even in the window of a private room that has closed
		s.sendNotice(foldName(channel), foldName(channel)+" is a new room, open to all.")
	}
	if joined && hasKey && !s.lookUpRoom(channel).Private {
		s.sendNotice(foldName(channel), "Every user can join and read "+channel+", because moniker has no channel keys.")
	}
}

// partReasonNotSent is the prefix of the notice that a PART or QUIT reason was dropped.
const partReasonNotSent = "Your part message was not sent, because moniker shows none: "

// handlePart handles PART. It warns the user that the parting message is not forwarded. It warns only once per
// distinct text, because many clients add a default message to every PART.
func (s *session) handlePart(l line) {
	before := len(s.roster.channels)
	s.forEachChannel(l.param(0), func(channel string) { s.leaveChannel(l, channel) })
	hasLeft := len(s.roster.channels) < before
	words := l.param(1)
	if hasLeft && words != "" && !slices.Contains(s.partReasons, words) {
		s.partReasons = append(s.partReasons, words)
		s.sendNotice("", partReasonNotSent+words)
	}
}

// leaveChannel leaves a room. If a PART is refused, it rejoins the client to the channel, because the client may have
// closed the window without waiting for the reply.
func (s *session) leaveChannel(l line, channel string) {
	if room, err := chat.ParseRoom(channel); err == nil {
		channel = room
	}
	r, typed := client.Request{Do: "leave", Room: channel}, l.Command == "MONIKER"
	answer, err := s.doLeave(r, typed)
	if err == nil {
		s.catchUp(answer.ID)
		if answer.ID == "" {
			s.reportRefusal(l, r, &client.Error{Code: "not in room"})
		}
		return
	}
	if p := s.lookUpRoom(channel); p.Joined && !typed {
		s.rejoinAfterRefusedPart(p)
	}
	s.reportRefusal(l, r, err)
}

// rejoinAfterRefusedPart puts the client back into a channel after the cluster has refused to let the user leave. It
// echoes the PART before sending the JOIN. Without the echo, weechat would keep a /cycle command pending and rejoin
// the channel when the user really leaves later. The echo is omitted on every second refusal to prevent a loop,
// because a client may respond to a PART with another PART.
func (s *session) rejoinAfterRefusedPart(p client.Place) {
	s.consent.bounced[p.Room] = !s.consent.bounced[p.Room]
	if s.consent.bounced[p.Room] {
		s.send(makeLine(s.ownSource(), "PART", p.Room))
	}
	s.roster.removeChannel(p.Room)
	s.showOwnJoin(makeLine(s.ownSource(), "JOIN", p.Room), p)
}

func (s *session) handleTopic(l line) {
	if len(l.Params) > 1 {
		text, _, _ := parseMessageBody(l.param(1))
		s.forEachChannel(l.param(0), func(channel string) { s.requestAndCatchUp(l, client.Request{Do: "topic", Room: channel, Text: text}) })
		return
	}
	switch p := s.lookUpRoom(l.param(0)); {
	case p.Room == "":
		s.reply("403", l.param(0), "No such channel")
	case p.Topic == "":
		s.reply("331", p.Room, "No topic is set")
	default:
		s.showTopic(p)
	}
}

func (s *session) handleNames(l line) {
	for channel := range strings.SplitSeq(l.param(0), ",") {
		p := s.lookUpRoom(channel)
		readers := s.listNames(p.Room, p.Private)
		defer s.showAbsentReaders(p.Room, readers) // clients print the names at the end of the list
		if p.Room != "" && !p.Joined {
			s.sendNotice("", "Only members see who is in "+p.Room+".")
		}
	}
	s.reply("366", l.param(0), "End of /NAMES list")
}

func (s *session) handleList(l line) {
	found, _ := s.cluster.All(s.ctx, client.Request{Do: "rooms"})
	wanted := strings.Split(cmp.Or(l.param(0), "*"), ",")
	if len(l.Params) > 1 || strings.ContainsAny(l.param(0), "<>!") {
		s.sendNotice("", "LIST has no filters here, only names and masks such as #dev*.")
	}
	s.reply("321", "Channel", "Users  Name")
	for _, p := range found.Places {
		if slices.ContainsFunc(wanted, func(mask string) bool { return matchesMask(mask, p.Room) }) {
			s.reply("322", p.Room, formatInt(p.Connected), p.Topic)
		}
	}
	s.reply("323", "End of /LIST")
}

func (s *session) handleInvite(l line) {
	s.forEachChannel(l.param(1), func(channel string) { s.inviteUser(l, channel, l.param(0)) })
}

// inviteUser invites a user to a room. It resolves the nick to the same identity that a direct message would go to,
// because an invitation grants access to the room's messages.
func (s *session) inviteUser(l line, channel, nick string) {
	recipient := s.requestForTarget("invite", nick)
	byName := client.Request{Do: "invite", Room: channel, Nick: nameFromTarget(nick)}
	r := byName
	if recipient.ToOwner != "" {
		r.Nick, r.Owner = "", recipient.ToOwner
	}
	if recipient.ToOwner != "" && recipient.To != "" {
		found, ok := s.tryRequest(l, client.Request{Do: "whois", Nick: recipient.To})
		if !ok {
			return
		}
		if len(found.Users) == 0 || found.Users[0].Owner != recipient.ToOwner {
			s.reportRefusal(l, recipient, &client.Error{Code: "other owner"})
			return
		}
	}
	answer, err := s.cluster.Do(s.ctx, r)
	if err != nil {
		s.reportRefusal(l, byName, err)
		return
	}
	s.reply("341", nick, channel)
	s.showCommandOutput(foldName(channel), answer)
}
