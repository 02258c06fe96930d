package timeline

import (
	"hash/crc32"
	"maps"
	"strings"

	"moniker/sshfront/chat/texts"
	"moniker/sshfront/slash"
)

// headingAfterSwitch returns the texts that stand above and below the messages of the current place. A person gets
// them whole once for each login, and again if the room's description or the readers of a private room have changed.
func (t *Timeline) headingAfterSwitch(a *arrivalInfo) (heading, about string) {
	switch {
	case t.recordHeading(a) || !t.screen.Kind.IsTerminal():
		return t.placeHeading(a), t.aboutBelowMessages(a)
	case t.IsPrivate():
		return t.screen.Text("Back in %s, which is private.", t.Place), ""
	}
	return t.screen.Text("Back in %s.", t.Place), ""
}

// aboutBelowMessages returns the room's description if it follows the messages. That is so on a screen, from which the
// messages would scroll the topic. A program gets the description in the heading.
func (t *Timeline) aboutBelowMessages(a *arrivalInfo) string {
	if t.With != "" || !t.screen.Kind.IsTerminal() {
		return ""
	}
	return a.about
}

// recordHeading remembers what the heading of the current place says, and reports whether that is news.
func (t *Timeline) recordHeading(a *arrivalInfo) bool {
	if t.With != "" {
		return true
	}
	maps.DeleteFunc(t.headings, func(place string, _ uint32) bool { return !t.user.Events.Access.Reads(place) })
	facts := a.absentReaders + a.about
	if a.saysPrivate {
		facts += strings.Join(a.onlineNicks, " ")
	}
	before, known := t.headings[t.Place]
	t.headings[t.Place] = crc32.ChecksumIEEE([]byte(facts))
	return !known || t.headings[t.Place] != before
}

// placeHeading returns the text that lists the users in the current place. For a program it also describes the room.
func (t *Timeline) placeHeading(a *arrivalInfo) string {
	s := t.screen
	place := t.Place
	if !a.singleNode || !s.Kind.IsTerminal() { // Scripts wait for the heading with the node.
		place = s.Text("%s on %s", place, t.host.NodeName)
	}
	if t.With != "" {
		return s.Text("%s /query goes back to %s.", slash.Alone(t.CommandContext()), t.Room)
	}
	details := a.absentReaders
	if !s.Kind.IsTerminal() {
		details = joinLines(details, a.about)
	}
	if a.largeRoomSize > 0 {
		return joinLines(s.Text("%s, which %s users are in. /names shows who is connected.", place, texts.FormatCount(a.largeRoomSize)), details)
	}
	names := strings.Join(a.onlineNicks[:min(len(a.onlineNicks), maxListedNicks)], s.Text(", "))
	if more := len(a.onlineNicks) - maxListedNicks; more > 0 {
		names = s.Text("%s and %s more", names, texts.FormatCount(more))
	}
	if a.saysPrivate {
		place = s.Text("%s is private", place)
	}
	return joinLines(s.Text("%s. Here: %s.", place, names), details)
}

// joinLines joins two strings with a newline. The newline is omitted if either string is empty.
func joinLines(text, more string) string {
	if text == "" || more == "" {
		return text + more
	}
	return text + "\n" + more
}
