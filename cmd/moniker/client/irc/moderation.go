package irc

import (
	"cmp"
	"slices"
	"strings"

	"moniker/sshfront/bot/client"
)

// recentBan is a ban that was just set with +b. A following KICK can still supply its reason.
type recentBan struct{ channel, host string }

// clearRecentBansUnlessKickban forgets the recently set bans if l is a user action that cannot be part of a /kickban
// (a ban followed by a KICK). The bans stay in force, but a later KICK can no longer add a reason to them.
func (s *session) clearRecentBansUnlessKickban(l line) {
	if isUserAction(l) && l.Command != "MODE" && l.Command != "KICK" {
		s.recentBans = nil
	}
}

// changeMemberMode sets or removes a user's operator status, ban or mute in a channel.
func (s *session) changeMemberMode(l line, channel string, c modeChange) {
	r := client.Request{Do: requestForMode(c.mode), Room: channel}
	refuse := func(reason string) {
		s.reply("696", channel, c.letter(), c.param, reason)
		s.sendNotice(channel, c.String()+" was not done. "+reason) // also send a notice, because clients show numeric 696 in another window
	}
	name, host, isSingleUser := parseBanMask(c.param)
	if !isSingleUser {
		refuse("Name one user, by their nickname or their host. moniker has no patterns and no addresses.")
		return
	}
	r.Nick = name
	if host != "" { // the host takes precedence, because the nick in a saved mask may have passed to another user
		r.Nick = ""
		r.Owner = s.findOwnerByHost(channel, host, s.ownerOfName(name))
		if r.Owner == "" { // let the node resolve the key, because it also knows offline members
			r.Nick = fingerprintPrefixFromHost(host)
		}
	}
	answer, err := s.doRequest(r)
	switch code, reason := refusalCodeAndText(err); {
	case err == nil:
		s.catchUp(answer.ID)
		s.showMemberModeChange(channel, c, cmp.Or(r.Owner, s.roster.identityForNick(name)), answer.ID)
		s.showCommandOutput(channel, answer)
		if r.Do == "ban" {
			s.recentBans = append(s.recentBans, recentBan{channel, cmp.Or(host, hostForIdentity(s.ownerOfName(name)))})
		}
	case c.letter() == "o":
		r.Nick = cmp.Or(name, host) // set the nickname only so that the error reply can show it
		s.reportRefusal(l, r, err)
	case code == "no such name" && host != "":
		refuse("No user is known by that host. Try their nickname.")
	case code == "no such name" && c.isAdd():
		refuse(reason + " A ban or a mute applies to a user, so it cannot be set for a nickname in advance.")
	default:
		s.reportRefusal(l, r, err)
	}
}

// showMemberModeChange shows the client that a change of a member's mode succeeded, unless an event has already shown
// the change.
func (s *session) showMemberModeChange(channel string, c modeChange, owner, event string) {
	switch {
	case c.letter() != "o": // generate the MODE line here, because the node reports a ban or mute only to the affected user
		m := makeLine(s.ownSource(), "MODE", channel, c.mode, c.param)
		m.SetTag("msgid", event)
		s.send(m)
	case !s.roster.hasMember(channel, owner):
		s.sendNotice(channel, "Done in "+channel+": "+c.String())
	}
}

// ownerOfName returns the identity that owns a nickname, or "".
func (s *session) ownerOfName(name string) string {
	if owner := s.roster.aliasOwner(name); owner != "" || name == "" {
		return owner
	}
	u, _ := s.lookUpUser(name)
	return u.Owner
}

// findOwnerByHost returns the identity whose IRC host is host, or "". It searches the users known to the client, the
// given candidate, the users banned or muted in the channel, and all connected users.
func (s *session) findOwnerByHost(channel, host, candidate string) string {
	for _, owner := range append(s.roster.knownIdentities(), candidate) {
		if hostForIdentity(owner) == host {
			return owner
		}
	}
	found, _ := s.cluster.Do(s.ctx, client.Request{Do: "bans", Room: channel})
	for _, b := range found.Bans {
		if hostForIdentity(b.Owner) == host {
			return b.Owner
		}
	}
	found, _ = s.cluster.All(s.ctx, client.Request{Do: "who"})
	for _, u := range found.Users {
		if hostForIdentity(u.Owner) == host {
			return u.Owner
		}
	}
	return ""
}

func (s *session) listBans(l line, channel string, mutes bool) {
	found, ok := s.tryRequest(l, client.Request{Do: "bans", Room: channel})
	if !ok {
		return
	}
	for _, b := range found.Bans {
		entry := []string{toIRCNick(b.Nick) + "!*@" + hostForIdentity(b.Owner), cmp.Or(toIRCNick(b.ByNick), serverName), formatInt(b.Time.Unix())}
		if b.Mute && mutes {
			s.reply("728", append([]string{channel, "q"}, entry...)...)
		} else if !b.Mute && !mutes {
			s.reply("367", append([]string{channel}, entry...)...)
		}
	}
	if mutes {
		s.reply("729", channel, "q", "End of channel quiet list")
	} else {
		s.reply("368", channel, "End of channel ban list")
	}
}

// handleKick handles KICK, which names either a single channel or one channel per user.
func (s *session) handleKick(l line) {
	channels, users := strings.Split(l.param(0), ","), strings.Split(l.param(1), ",")
	if len(channels) > 1 && len(channels) != len(users) {
		s.reply("461", "KICK", "Name one channel, or one for each user")
		return
	}
	reason, _, _ := parseMessageBody(l.param(2))
	for i, user := range users {
		if user == "" {
			s.reply("461", "KICK", "The nickname of a user is missing")
			continue
		}
		s.forEachChannel(channels[min(i, len(channels)-1)], func(channel string) {
			s.kickUser(l, client.Request{Do: "kick", Room: foldName(channel), Nick: fromIRCNick(user), Reason: reason})
		})
	}
}

func (s *session) kickUser(l line, r client.Request) {
	listed := s.roster.hasMember(r.Room, s.roster.identityForNick(r.Nick))
	answer, err := s.doRequest(r)
	switch code, _ := refusalCodeAndText(err); {
	case err == nil:
		s.catchUp(answer.ID)
		s.syncMembers(r.Room) // refresh the member list, because no event arrives if the kicked user is on this user's ignore list
		if !listed {          // confirm with a notice, because no event arrives if the kick only withdrew an invitation
			s.sendNotice(r.Room, toIRCNick(r.Nick)+" is now neither in "+r.Room+" nor invited.")
		}
	case code != "not there" || !s.addKickReasonToBan(l, r):
		s.reportRefusal(l, r, err)
	}
}

// addKickReasonToBan copies the reason of a kick to the ban that preceded the kick. A client's /kickban sends the ban
// first. The ban removes the target from the room, so the kick fails and its reason would be lost. The function
// returns false unless this client has just banned the target with +b and the ban has not been changed since.
func (s *session) addKickReasonToBan(l line, kick client.Request) bool {
	owner := s.ownerOfName(kick.Nick)
	found, _ := s.cluster.Do(s.ctx, client.Request{Do: "bans", Room: kick.Room})
	isBare := func(b client.Ban) bool {
		return b.Owner == owner && !b.Mute && b.ByNick == s.name && b.Reason == "" && b.ForMS == 0
	}
	if !slices.Contains(s.recentBans, recentBan{kick.Room, hostForIdentity(owner)}) || !slices.ContainsFunc(found.Bans, isBare) {
		return false
	}
	text := "Your ban has already removed " + toIRCNick(kick.Nick) + " from " + kick.Room + "."
	if kick.Reason != "" {
		ban := client.Request{Do: "ban", Room: kick.Room, Owner: owner, Reason: kick.Reason}
		if _, err := s.cluster.Do(s.ctx, ban); err != nil { // updating the ban removes no member, so it needs no confirmation
			s.reportRefusal(l, kick, err)
			return true
		}
		text += " The ban now has your reason: " + kick.Reason
	}
	s.sendNotice(kick.Room, text)
	return true
}
