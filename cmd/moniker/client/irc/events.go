package irc

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/ergochat/irc-go/ircmsg"

	"moniker/sshfront/bot/client"
	"moniker/sshfront/chat/record"
)

// showEvent translates a cluster event to IRC lines and sends them. Some events produce no lines.
func (s *session) showEvent(e client.Event) {
	switch e.Event {
	case record.Message:
		s.showNewMessage(e)
	case record.Edited:
		s.showEdit(e)
	case record.Deleted:
		s.showDeletion(e)
	case record.Reacted, record.Unreacted:
		s.showReaction(e)
	case record.Joined, record.Connected:
		s.showArrival(e)
	case record.Left:
		s.showLeave(e)
	case record.Disconnected:
		if !e.Online && e.Owner != s.owner {
			s.showQuit(e, e.Owner, e.Why)
		}
	case record.Renamed:
		s.showRename(e, len(e.Rooms) > 0)
	case record.Topic:
		s.roster.topics[e.Room] = e.Text
		s.send(eventLine(e, s.actorHostmask(e), "TOPIC", e.Room, e.Text))
	case record.Invited:
		if e.ToOwner == s.owner {
			s.send(eventLine(e, s.actorHostmask(e), "INVITE", s.nick(), e.Room))
		}
	case record.RoomOperatorAdded, record.RoomOperatorRemoved:
		s.showOperatorChange(e, e.Event == record.RoomOperatorAdded)
	case "hello", "named":
		s.node = cmp.Or(e.Node, s.node)
		if e.Nick != s.name {
			s.showOwnRename(e)
		}
		if e.Event == "hello" {
			s.resendReadPositions()
		}
	case "read":
		for _, p := range e.Positions {
			s.markers.applyRemoteUpdate(s, p)
		}
	case record.Skipped:
		s.reportLostEvents(e)
	default:
		if change := modeForEvent(e.Event); change != "" {
			s.showModeChange(e, modeChange{mode: change})
		} else if text := s.describeEvent(e); text != "" {
			s.sendNotice(e.Room, text)
		}
	}
}

// eventLine returns an IRC line tagged with the time and ID of e.
func eventLine(e client.Event, source, command string, params ...string) ircmsg.Message {
	m := makeLine(source, command, params...)
	if e.ID != "" {
		m.UpdateTags(map[string]string{"time": formatServerTime(e.At()), "msgid": e.ID})
	}
	return m
}

// displayName returns the nickname under which the IRC client sees another user. If the client already associates
// that nickname with a different user, displayName appends the start of the key fingerprint. The suffix is needed
// even in channels. Without the suffix, a NICK line from this user would make the client rename its query window for
// the other user.
func (s *session) displayName(name, owner string) string {
	known := s.roster.identityForNick(name)
	if foldName(name) == foldName(s.name) || (known != "" && known != owner && known != s.owner) {
		return s.roster.makeAlias(name, owner)
	}
	return name
}

// userHostmask returns the IRC source (nick!user@host) for a user, or the server name if there is no user.
func (s *session) userHostmask(name, owner string) string {
	switch {
	case owner == s.owner:
		return s.ownSource()
	case name == "":
		return serverName
	}
	return hostmask(s.displayName(name, owner), owner)
}

// bindNickToDMPartner records that a nickname refers to the given direct message partner, so that replies cannot go
// to a later owner of the nickname. It returns the partner's IRC source (nick!user@host).
func (s *session) bindNickToDMPartner(name, owner string) string {
	if owner != s.owner && name != "" {
		s.roster.bindNickToIdentity(s.displayName(name, owner), owner)
	}
	return s.userHostmask(name, owner)
}

// authorHostmask returns the IRC source (nick!user@host) for the author of a message. For a direct message, it also
// binds the author's nickname to the author's identity, so that replies reach the same user.
func (s *session) authorHostmask(e client.Event) string {
	if e.Private {
		return s.bindNickToDMPartner(e.Nick, e.Owner)
	}
	return s.userHostmask(e.Nick, e.Owner)
}

// hostmaskFromRoster returns the IRC source for an identity, using the nickname stored in the roster.
func (s *session) hostmaskFromRoster(owner string) string {
	return s.userHostmask(s.roster.names[owner], owner)
}

func nickFromHostmask(source string) string {
	nick, _, _ := strings.Cut(source, "!")
	return nick
}

// actorHostmask returns the IRC source for the user who caused e.
func (s *session) actorHostmask(e client.Event) string {
	if e.By != "" || e.ByNick != "" {
		return s.userHostmask(e.ByNick, e.By)
	}
	return s.userHostmask(e.Nick, e.Owner)
}

// evictPreviousNickOwner removes the previous owner of a nickname from the client's member lists. The stale entry can
// exist because the node does not announce logouts in some rooms.
func (s *session) evictPreviousNickOwner(e client.Event, name, owner string) {
	if previous := s.roster.owners[foldName(name)]; previous != "" && previous != owner && previous != s.owner {
		s.showQuit(e, previous, "the nickname has another owner now")
	}
}

func (s *session) showArrival(e client.Event) {
	if e.Owner == s.owner {
		if e.Event == record.Joined && s.roster.channels[e.Room] == nil {
			s.showOwnJoin(eventLine(e, s.ownSource(), "JOIN", e.Room), s.lookUpRoom(e.Room))
		}
		return
	}
	s.evictPreviousNickOwner(e, e.Nick, e.Owner)
	for _, channel := range e.Rooms {
		if e.Online && s.roster.channels[channel] != nil && !s.roster.hasMember(channel, e.Owner) && foldName(e.Nick) != foldName(s.name) {
			s.roster.add(channel, e.Owner, e.Nick, false)
			s.send(eventLine(e, s.hostmaskFromRoster(e.Owner), "JOIN", channel))
			s.showOperatorChange(client.Event{Room: channel, Owner: e.Owner}, slices.Contains(e.Runs, channel))
		}
	}
}

func (s *session) showLeave(e client.Event) {
	listed := s.roster.hasMember(e.Room, e.Owner)
	reason := e.Reason
	if e.Why != "put out" {
		reason = strings.TrimSuffix(e.Why+": "+reason, ": ")
	}
	switch by := s.userHostmask(e.ByNick, e.By); {
	case !listed && e.Why != "" && e.Owner != s.owner:
		s.sendNotice(e.Room, toIRCNick(e.Nick)+" was removed from "+e.Room+formatActorAndReason(e))
	case !listed:
	case e.Why == "":
		s.send(eventLine(e, s.hostmaskFromRoster(e.Owner), "PART", e.Room))
	default:
		s.send(eventLine(e, by, "KICK", e.Room, nickFromHostmask(s.hostmaskFromRoster(e.Owner)), cmp.Or(reason, nickFromHostmask(by))))
	}
	if e.Owner == s.owner {
		s.roster.removeChannel(e.Room)
		if listed && e.Why != "" { // repeat the reason in a notice, because the IRC client senpai closes the window on a KICK without showing the reason
			e.Reason = reason
			s.sendNotice("", "You were removed from "+e.Room+formatActorAndReason(e))
		}
	} else {
		s.roster.remove(e.Room, e.Owner)
	}
}

func (s *session) showQuit(e client.Event, owner, reason string) {
	if s.roster.names[owner] != "" {
		s.send(eventLine(e, s.hostmaskFromRoster(owner), "QUIT", strings.Replace(reason, "/quit", "Quit", 1)))
		s.roster.remove("", owner)
	}
}

// showRename sends a NICK line when another user changes nickname. The line is always sent if that user is a direct
// message partner. Otherwise the line is sent only if the user is in the roster and the announced argument is true.
func (s *session) showRename(e client.Event, announced bool) {
	listed, partner := s.roster.names[e.Owner], s.roster.partners[foldName(e.Old)] == e.Owner
	if e.Owner == s.owner || listed == e.Nick || (!partner && (listed == "" || !announced)) {
		return
	}
	old := s.displayName(cmp.Or(listed, e.Old), e.Owner)
	s.evictPreviousNickOwner(e, e.Nick, e.Owner)
	next := s.displayName(e.Nick, e.Owner)
	s.send(eventLine(e, hostmask(old, e.Owner), "NICK", toIRCNick(next)))
	if listed != "" {
		s.roster.rename(e.Owner, e.Nick)
	}
	if partner || s.roster.partners[foldName(old)] == e.Owner {
		s.roster.bindNickToIdentity(next, e.Owner)
	}
}

// showOwnRename sends a NICK line when the bridge's own user changes nickname. If the client knows a direct message
// partner by the new nickname, the partner is first renamed to an alias. Otherwise the user's next rename would also
// rename the partner's query window.
func (s *session) showOwnRename(e client.Event) {
	s.evictPreviousNickOwner(e, e.Nick, s.owner)
	if partner := s.roster.partners[foldName(e.Nick)]; partner != "" && foldName(e.Nick) != foldName(s.name) {
		s.send(makeLine(hostmask(e.Nick, partner), "NICK", toIRCNick(s.roster.makeAlias(e.Nick, partner))))
	}
	s.send(makeLine(s.ownSource(), "NICK", toIRCNick(e.Nick)))
	s.name = e.Nick
}

func (s *session) showOperatorChange(e client.Event, isOperator bool) {
	change := "-o"
	if !s.roster.hasMember(e.Room, e.Owner) || s.roster.channels[e.Room][e.Owner] == isOperator {
		return
	}
	s.roster.channels[e.Room][e.Owner] = isOperator
	if isOperator {
		change = "+o"
	}
	s.send(eventLine(e, s.userHostmask(e.ByNick, e.By), "MODE", e.Room, change, nickFromHostmask(s.hostmaskFromRoster(e.Owner))))
}

// reportLostEvents notifies the user of lost events and resynchronizes the client. Messages are still delivered after
// a gap, but channels and member lists may have changed.
func (s *session) reportLostEvents(e client.Event) {
	s.sendNotice("", "You were offline for a long time, so reactions of that time are not shown, and edits and deletions only of recent messages.")
	s.syncChannels()
	s.showMissedChanges(s.shown)
	if e.Incomplete {
		s.sendNotice("", "Messages may be missing here, because no node can read the older ones now.")
	}
	for _, p := range e.Places {
		s.sendNotice(p.Room, "Messages in "+cmp.Or(p.Room, "a DM")+" from before "+p.Time.Format(time.DateTime)+" UTC are no longer kept.")
	}
}

// describeEvent returns the notice text for an event that has no IRC equivalent, or "".
func (s *session) describeEvent(e client.Event) string {
	duration := (time.Duration(e.ForMS) * time.Millisecond).Round(time.Second).String()
	where, forHowLong := cmp.Or(e.Room, "all rooms"), ""
	if e.ForMS > 0 {
		forHowLong = " for " + duration
	}
	switch e.Event {
	case record.Muted:
		return "You are muted in " + where + forHowLong + formatActorAndReason(e)
	case record.Banned:
		return "You are banned from " + where + forHowLong + formatActorAndReason(e)
	case record.Unmuted:
		return "You are no longer muted in " + where + "."
	case record.Unbanned:
		return "You are no longer banned from " + where + "."
	case record.Cleared:
		return "The messages of " + toIRCNick(e.Nick) + " were deleted."
	case record.RoomDeleted:
		return "All messages of " + where + " were deleted."
	case record.Motd:
		s.motd = e.Text
		return strings.TrimSuffix("The message of the day has changed: "+e.Text, ": ")
	case record.Slow:
		if e.ForMS == 0 {
			return "Slow mode is off."
		}
		return "Slow mode is on: one message per user every " + duration + "."
	case record.Retention:
		return where + " keeps " + cmp.Or(e.Text, "messages"+cmp.Or(forHowLong, " as the cluster does")) + "."
	}
	return ""
}

// formatActorAndReason returns the end of a sentence about a moderation action, such as " by alice: spam".
func formatActorAndReason(e client.Event) (text string) {
	if e.ByNick != "" {
		text = " by " + toIRCNick(e.ByNick)
	}
	if e.Reason != "" {
		return text + ": " + e.Reason
	}
	return text + "."
}
