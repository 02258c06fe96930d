package load

import (
	"bytes"
	"regexp"
	"strconv"
	"strings"
)

// screenEvent is one row on a client's screen.
type screenEvent struct {
	kind          eventKind
	place         string // the entered room, "@nickname" for a direct message, or "" for a message in the current room
	from          string // the nickname of the message's author
	text          string // the message text for messageShown, otherwise the whole row
	count         int    // the number of skipped or unread messages
	isHistory     bool   // the message is part of the history shown on entering a room
	belowMarker   bool   // the message is history and appears below the unread marker
	inMentionList bool   // the message appears in the user's list of mentions
	direct        bool   // the message is a direct message
	own           bool   // the message is a direct message that this client sent
}

type eventKind int

const (
	otherRow eventKind = iota
	messageShown
	roomEntered
	unreadMarker    // a row such as "3 messages since you left"
	messagesSkipped // a notice that messages were skipped because the session was too slow
	systemNotice    // notices about users and the server
)

// screenParser parses what a client without a terminal gets on standard output.
type screenParser struct {
	partialRow    []byte
	inReplay      bool // the rows arrived in the same chunk as the room's header, so they are history
	belowMarker   bool
	inMentionList bool // the parser is inside the user's list of mentions
	patterns      rowPatterns
}

type rowPatterns struct{ message, entered, since, skip, list *regexp.Regexp }

func newScreenParser() *screenParser {
	const clock = `(?:\d{1,2} [A-Z][a-z]{2} |[A-Z][a-z]{2} )?\d\d:\d\d`
	return &screenParser{patterns: rowPatterns{
		message: regexp.MustCompile(`^` + clock + `[ >] *(\[to [^\]]+\]|\[[^\]]+\]|\S+)  (.*)$`),
		entered: regexp.MustCompile(`(?:^|\. )(#\S+) on (\S+?)(?:\. Here: |, which [\d,]+ users are in\.)`),
		since:   regexp.MustCompile(`^-- ([\d,]+) messages?(?: since you left at| you have not seen)`),
		list:    regexp.MustCompile(`^-- (?:(for you )|[\d,]+ messages? for you)`),
		skip:    regexp.MustCompile(`^-- (?:at least )?([\d,]+) messages? (?:skipped, /history|in the .+ that you were away, here the last)`),
	}}
}

// feed parses one chunk of output and returns an event for each complete row. Messages that follow a room's header in
// the same chunk are marked as history.
func (s *screenParser) feed(p []byte) []screenEvent {
	s.partialRow = append(s.partialRow, p...)
	var all []screenEvent
	for {
		i := bytes.IndexByte(s.partialRow, '\n')
		if i < 0 {
			break
		}
		row := strings.TrimRight(string(s.partialRow[:i]), "\r")
		s.partialRow = s.partialRow[i+1:]
		all = append(all, s.parseRow(row))
	}
	if len(s.partialRow) == 0 {
		s.partialRow = nil
		s.inReplay, s.belowMarker = false, false
	}
	return all
}

func (s *screenParser) parseRow(row string) screenEvent {
	if m := s.patterns.skip.FindStringSubmatch(row); m != nil {
		return screenEvent{kind: messagesSkipped, count: parseCount(m[1]), text: row}
	}
	if m := s.patterns.list.FindStringSubmatch(row); m != nil {
		s.inMentionList = m[1] != ""
		return screenEvent{kind: otherRow, text: row}
	}
	if m := s.patterns.since.FindStringSubmatch(row); m != nil {
		s.belowMarker = true
		return screenEvent{kind: unreadMarker, count: parseCount(m[1]), text: row}
	}
	if m := s.patterns.message.FindStringSubmatch(row); m != nil {
		e := screenEvent{kind: messageShown, from: m[1], text: m[2], isHistory: s.inReplay || s.inMentionList, belowMarker: s.inReplay && s.belowMarker, inMentionList: s.inMentionList}
		switch {
		case e.from == "--":
			return screenEvent{kind: systemNotice, text: row}
		case strings.HasPrefix(e.from, "[to "):
			e.direct, e.own = true, true
			e.from, e.place = "", "@"+strings.TrimSuffix(e.from[len("[to "):], "]")
		case strings.HasPrefix(e.from, "["):
			e.direct = true
			e.from = strings.Trim(e.from, "[]")
			e.place = "@" + e.from
		}
		return e
	}
	if m := s.patterns.entered.FindStringSubmatch(row); m != nil {
		s.inReplay, s.belowMarker = true, false
		return screenEvent{kind: roomEntered, place: m[1], text: row}
	}
	return screenEvent{kind: otherRow, text: row}
}

func parseCount(s string) int {
	n, _ := strconv.Atoi(strings.ReplaceAll(s, ",", ""))
	return n
}
