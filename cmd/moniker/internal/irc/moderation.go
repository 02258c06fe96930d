package irc

import (
	"cmp"
	"slices"
	"strings"

	"moniker/sshfront/bot/client"
)

// newBan is a ban by +b that a KICK may still give a reason to.
type newBan struct{ channel, host string }

// endKickban forgets the new bans at an act that is no part of a /kickban.
func (s *session) endKickban(l line) {
	if isAct(l) && l.Command != "MODE" && l.Command != "KICK" {
		s.newBans = nil
	}
}

// changeUser makes an operator, a ban or a mute, or ends that.
func (s *session) changeUser(l line, channel string, c modeChange) {
	r := client.Request{Do: requestFor(c.mode), Room: channel}
	refuse := func(why string) {
		s.reply("696", channel, c.letter(), c.param, why)
		s.notice(channel, c.String()+" was not done. "+why) // clients show 696 in another window
	}
	name, host, one := userInMask(c.param)
	if !one {
		refuse("Name one user, by their nick or their host. moniker has no patterns and no addresses.")
		return
	}
	r.Nick = name
	if host != "" { // the host decides, because the nick in a saved mask may be another user's by now
		r.Nick = ""
		r.Owner = s.ownerWithHost(channel, host, s.ownerOf(name))
		if r.Owner == "" { // the node knows the members who are offline
			r.Nick = keyIn(host)
		}
	}
	answer, err := s.do(r)
	switch code, why := codeOf(err); {
	case err == nil:
		s.catchUp(answer.ID)
		s.confirmChange(channel, c, cmp.Or(r.Owner, s.roster.meant(name)), answer.ID)
		s.showAnswer(channel, answer)
		if r.Do == "ban" {
			s.newBans = append(s.newBans, newBan{channel, cmp.Or(host, hostOf(s.ownerOf(name)))})
		}
	case c.letter() == "o":
		r.Nick = cmp.Or(name, host) // for the numeric
		s.refused(l, r, err)
	case code == "no such name" && host != "":
		refuse("No user is known by that host. Try their nick.")
	case code == "no such name" && c.adds():
		refuse(why + " A ban or a mute holds for a user, so there is none for a name in advance.")
	default:
		s.refused(l, r, err)
	}
}

// confirmChange shows an accepted change of a user's mode, unless its event has shown it.
func (s *session) confirmChange(channel string, c modeChange, owner, event string) {
	switch {
	case c.letter() != "o": // only the user whom it is about gets an event
		m := from(s.self(), "MODE", channel, c.mode, c.param)
		m.SetTag("msgid", event)
		s.send(m)
	case !s.roster.has(channel, owner):
		s.notice(channel, "Done in "+channel+": "+c.String())
	}
}

// ownerOf returns the owner of a name, or "".
func (s *session) ownerOf(name string) string {
	if owner := s.roster.ownerApart(name); owner != "" || name == "" {
		return owner
	}
	u, _ := s.lookUp(name)
	return u.Owner
}

// ownerWithHost returns the user who has a host, or "". It tries a likely owner, the users whom the client knows,
// those with a ban or a mute in the channel, and those who are connected.
func (s *session) ownerWithHost(channel, host, likely string) string {
	for _, owner := range append(s.roster.seen(), likely) {
		if hostOf(owner) == host {
			return owner
		}
	}
	found, _ := s.cluster.Do(s.ctx, client.Request{Do: "bans", Room: channel})
	for _, b := range found.Bans {
		if hostOf(b.Owner) == host {
			return b.Owner
		}
	}
	found, _ = s.cluster.All(s.ctx, client.Request{Do: "who"})
	for _, u := range found.Users {
		if hostOf(u.Owner) == host {
			return u.Owner
		}
	}
	return ""
}

func (s *session) listBans(l line, channel string, mutes bool) {
	found, ok := s.ask(l, client.Request{Do: "bans", Room: channel})
	if !ok {
		return
	}
	for _, b := range found.Bans {
		entry := []string{toNick(b.Nick) + "!*@" + hostOf(b.Owner), cmp.Or(toNick(b.ByNick), serverName), number(b.Time.Unix())}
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

// kick takes one channel, or one for each user.
func (s *session) kick(l line) {
	channels, users := strings.Split(l.param(0), ","), strings.Split(l.param(1), ",")
	if len(channels) > 1 && len(channels) != len(users) {
		s.reply("461", "KICK", "Name one channel, or one for each user")
		return
	}
	reason, _, _ := toText(l.param(2))
	for i, user := range users {
		if user == "" {
			s.reply("461", "KICK", "The nick of a user is missing")
			continue
		}
		s.eachChannel(channels[min(i, len(channels)-1)], func(channel string) {
			s.kickUser(l, client.Request{Do: "kick", Room: fold(channel), Nick: toName(user), Reason: reason})
		})
	}
}

func (s *session) kickUser(l line, r client.Request) {
	listed := s.roster.has(r.Room, s.roster.meant(r.Nick))
	answer, err := s.do(r)
	switch code, _ := codeOf(err); {
	case err == nil:
		s.catchUp(answer.ID)
		s.matchMembers(r.Room) // no event comes of a user who is ignored
		if !listed {           // nor of an invitation that is withdrawn
			s.notice(r.Room, toNick(r.Nick)+" is now neither in "+r.Room+" nor invited.")
		}
	case code != "not there" || !s.completeBan(l, r):
		s.refused(l, r, err)
	}
}

// completeBan gives the reason of a kick to a ban, because /kickban sends the ban first, which removes its target.
// It reports false unless this client has just banned the target, and the ban is still as +b has made it.
func (s *session) completeBan(l line, kick client.Request) bool {
	owner := s.ownerOf(kick.Nick)
	found, _ := s.cluster.Do(s.ctx, client.Request{Do: "bans", Room: kick.Room})
	isBare := func(b client.Ban) bool {
		return b.Owner == owner && !b.Mute && b.ByNick == s.name && b.Reason == "" && b.ForMS == 0
	}
	if !slices.Contains(s.newBans, newBan{kick.Room, hostOf(owner)}) || !slices.ContainsFunc(found.Bans, isBare) {
		return false
	}
	text := "Your ban has already removed " + toNick(kick.Nick) + " from " + kick.Room + "."
	if kick.Reason != "" {
		ban := client.Request{Do: "ban", Room: kick.Room, Owner: owner, Reason: kick.Reason}
		if _, err := s.cluster.Do(s.ctx, ban); err != nil { // it removes no member, so it needs no consent
			s.refused(l, kick, err)
			return true
		}
		text += " The ban now has your reason: " + kick.Reason
	}
	s.notice(kick.Room, text)
	return true
}
