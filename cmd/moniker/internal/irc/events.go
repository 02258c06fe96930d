package irc

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/ergochat/irc-go/ircmsg"

	"moniker/sshfront/bot/client"
	"moniker/sshfront/record"
)

// show sends the lines for an event, if IRC has any.
func (s *session) show(e client.Event) {
	switch e.Event {
	case record.Message:
		s.showNew(e)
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
		s.send(about(e, s.actor(e), "TOPIC", e.Room, e.Text))
	case record.Invited:
		if e.ToOwner == s.owner {
			s.send(about(e, s.actor(e), "INVITE", s.nick(), e.Room))
		}
	case record.RoomGiven, record.RoomTaken:
		s.showOperator(e, e.Event == record.RoomGiven)
	case "hello", "named":
		s.node = cmp.Or(e.Node, s.node)
		if e.Nick != s.name {
			s.showOwnRename(e)
		}
		if e.Event == "hello" {
			s.resendPositions()
		}
	case "read":
		for _, p := range e.Positions {
			s.markers.moved(s, p)
		}
	case record.Skipped:
		s.showGap(e)
	default:
		if change := modeOf(e.Event); change != "" {
			s.send(about(e, s.actor(e), "MODE", e.Room, change))
		} else if text := s.describe(e); text != "" {
			s.notice(e.Room, text)
		}
	}
}

// about returns a line with the time and the id of an event.
func about(e client.Event, source, command string, params ...string) ircmsg.Message {
	m := from(source, command, params...)
	if e.ID != "" {
		m.UpdateTags(map[string]string{"time": stamp(e.At()), "msgid": e.ID})
	}
	return m
}

// shownName returns the name of another user for the client. If the client knows the name as a third user's or as its
// own, the key follows it. That holds in channels too, because a client renames a window at each NICK from its nick.
func (s *session) shownName(name, owner string) string {
	known := s.roster.meant(name)
	if fold(name) == fold(s.name) || (known != "" && known != owner && known != s.owner) {
		return s.roster.apart(name, owner)
	}
	return name
}

// sourceOf returns a user as the source of a line.
func (s *session) sourceOf(name, owner string) string {
	switch {
	case owner == s.owner:
		return s.self()
	case name == "":
		return serverName
	}
	return maskOf(s.shownName(name, owner), owner)
}

// partnerOf returns a user as the source of a private line, and pins the nick to that user.
func (s *session) partnerOf(name, owner string) string {
	if owner != s.owner && name != "" {
		s.roster.pin(s.shownName(name, owner), owner)
	}
	return s.sourceOf(name, owner)
}

// authorOf returns the user of an event about a message.
func (s *session) authorOf(e client.Event) string {
	if e.Private {
		return s.partnerOf(e.Nick, e.Owner)
	}
	return s.sourceOf(e.Nick, e.Owner)
}

// listedAs returns a user of the roster as the client knows them.
func (s *session) listedAs(owner string) string { return s.sourceOf(s.roster.names[owner], owner) }

func nickIn(source string) string {
	nick, _, _ := strings.Cut(source, "!")
	return nick
}

// actor returns who has caused an event.
func (s *session) actor(e client.Event) string {
	if e.By != "" || e.ByNick != "" {
		return s.sourceOf(e.ByNick, e.By)
	}
	return s.sourceOf(e.Nick, e.Owner)
}

// evict takes a user off the lists whose name has another owner now. The node announces no logout in some rooms.
func (s *session) evict(e client.Event, name, owner string) {
	if was := s.roster.owners[fold(name)]; was != "" && was != owner && was != s.owner {
		s.showQuit(e, was, "the name has another owner now")
	}
}

func (s *session) showArrival(e client.Event) {
	if e.Owner == s.owner {
		if e.Event == record.Joined && s.roster.channels[e.Room] == nil {
			s.enter(about(e, s.self(), "JOIN", e.Room), s.placeOf(e.Room))
		}
		return
	}
	s.evict(e, e.Nick, e.Owner)
	for _, channel := range e.Rooms {
		if e.Online && s.roster.channels[channel] != nil && !s.roster.has(channel, e.Owner) && fold(e.Nick) != fold(s.name) {
			s.roster.add(channel, e.Owner, e.Nick, false)
			s.send(about(e, s.listedAs(e.Owner), "JOIN", channel))
			s.showOperator(client.Event{Room: channel, Owner: e.Owner}, slices.Contains(e.Runs, channel))
		}
	}
}

func (s *session) showLeave(e client.Event) {
	listed := s.roster.has(e.Room, e.Owner)
	reason := e.Reason
	if e.Why != "put out" {
		reason = strings.TrimSuffix(e.Why+": "+reason, ": ")
	}
	switch by := s.sourceOf(e.ByNick, e.By); {
	case !listed && e.Why != "" && e.Owner != s.owner:
		s.notice(e.Room, toNick(e.Nick)+" was removed from "+e.Room+because(e))
	case !listed:
	case e.Why == "":
		s.send(about(e, s.listedAs(e.Owner), "PART", e.Room))
	default:
		s.send(about(e, by, "KICK", e.Room, nickIn(s.listedAs(e.Owner)), cmp.Or(reason, nickIn(by))))
	}
	if e.Owner == s.owner {
		s.roster.drop(e.Room)
		if listed && e.Why != "" { // senpai closes the window at a KICK, and shows no reason
			e.Reason = reason
			s.notice("", "You were removed from "+e.Room+because(e))
		}
	} else {
		s.roster.remove(e.Room, e.Owner)
	}
}

func (s *session) showQuit(e client.Event, owner, why string) {
	if s.roster.names[owner] != "" {
		s.send(about(e, s.listedAs(owner), "QUIT", strings.Replace(why, "/quit", "Quit", 1)))
		s.roster.remove("", owner)
	}
}

// showRename follows the name of a partner, and that of a listed user if the change is announced.
func (s *session) showRename(e client.Event, announced bool) {
	listed, partner := s.roster.names[e.Owner], s.roster.partners[fold(e.Old)] == e.Owner
	if e.Owner == s.owner || listed == e.Nick || (!partner && (listed == "" || !announced)) {
		return
	}
	old := s.shownName(cmp.Or(listed, e.Old), e.Owner)
	s.evict(e, e.Nick, e.Owner)
	next := s.shownName(e.Nick, e.Owner)
	s.send(about(e, maskOf(old, e.Owner), "NICK", toNick(next)))
	if listed != "" {
		s.roster.rename(e.Owner, e.Nick)
	}
	if partner || s.roster.partners[fold(old)] == e.Owner {
		s.roster.pin(next, e.Owner)
	}
}

// showOwnRename first moves a partner's window off the new name, because it would follow the user's next NICK.
func (s *session) showOwnRename(e client.Event) {
	s.evict(e, e.Nick, s.owner)
	if partner := s.roster.partners[fold(e.Nick)]; partner != "" && fold(e.Nick) != fold(s.name) {
		s.send(from(maskOf(e.Nick, partner), "NICK", toNick(s.roster.apart(e.Nick, partner))))
	}
	s.send(from(s.self(), "NICK", toNick(e.Nick)))
	s.name = e.Nick
}

func (s *session) showOperator(e client.Event, is bool) {
	change := "-o"
	if !s.roster.has(e.Room, e.Owner) || s.roster.channels[e.Room][e.Owner] == is {
		return
	}
	s.roster.channels[e.Room][e.Owner] = is
	if is {
		change = "+o"
	}
	s.send(about(e, s.sourceOf(e.ByNick, e.By), "MODE", e.Room, change, nickIn(s.listedAs(e.Owner))))
}

// showGap follows lost events. Messages come all the same, but channels and their lists may have changed.
func (s *session) showGap(e client.Event) {
	s.notice("", "You were away for long, so reactions of that time are not shown, and edits and deletions only of recent messages.")
	s.matchChannels()
	s.showChanges(s.shown)
	if e.Incomplete {
		s.notice("", "Messages may be missing here, because no node can read the older ones now.")
	}
	for _, p := range e.Places {
		s.notice(p.Room, "Messages in "+cmp.Or(p.Room, "a private conversation")+" from before "+p.Time.Format(time.DateTime)+" UTC are no longer kept.")
	}
}

// describe returns a text for an event that IRC has no line for, or "".
func (s *session) describe(e client.Event) string {
	span := (time.Duration(e.ForMS) * time.Millisecond).Round(time.Second).String()
	where, forHowLong := cmp.Or(e.Room, "all rooms"), ""
	if e.ForMS > 0 {
		forHowLong = " for " + span
	}
	switch e.Event {
	case record.Muted:
		return "You are muted in " + where + forHowLong + because(e)
	case record.Banned:
		return "You are banned from " + where + forHowLong + because(e)
	case record.Unmuted:
		return "You are no longer muted in " + where + "."
	case record.Unbanned:
		return "You are no longer banned from " + where + "."
	case record.Cleared:
		return "The messages of " + toNick(e.Nick) + " were deleted."
	case record.RoomDeleted:
		return "All messages of " + where + " were deleted."
	case record.Motd:
		s.motd = e.Text
		return strings.TrimSuffix("The message of the day has changed: "+e.Text, ": ")
	case record.Slow:
		if e.ForMS == 0 {
			return "Slow mode is off."
		}
		return "Slow mode is on: one message per user every " + span + "."
	case record.Retention:
		return where + " keeps " + cmp.Or(e.Text, "messages"+cmp.Or(forHowLong, " as the cluster does")) + "."
	}
	return ""
}

// because ends a sentence about what an operator has done.
func because(e client.Event) (text string) {
	if e.ByNick != "" {
		text = " by " + toNick(e.ByNick)
	}
	if e.Reason != "" {
		return text + ": " + e.Reason
	}
	return text + "."
}
