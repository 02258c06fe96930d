package load

import (
	"bytes"
	"regexp"
	"strconv"
	"strings"
)

// screenEvent is one row on a client's screen.
type screenEvent struct {
	kind   kind
	place  string // roomEntered: the room; messageShown: "@" and the other user's name, or "" for the current room
	from   string // messageShown: the author's name
	text   string // messageShown: the text; otherwise the whole row
	count  int    // messagesSkipped: how many
	old    bool   // messageShown: part of the history shown on entering
	below  bool   // messageShown: old, and below the marker for unread messages
	listed bool   // messageShown: in the list of messages for the user
	direct bool   // messageShown: private
	own    bool   // messageShown: private, sent by this client
}

type kind int

const (
	other kind = iota
	messageShown
	roomEntered
	marker          // "since you left" and similar
	messagesSkipped // the session was too slow
	system          // notices about users and the server
)

// screen parses what a client without a terminal gets on standard output.
type screen struct {
	rest     []byte
	fresh    bool // all rows since entering the room arrived together with it
	below    bool
	listing  bool // between the markers of the list of messages for the user
	patterns patterns
}

type patterns struct{ message, entered, since, skip, list *regexp.Regexp }

func newScreen() *screen {
	const clock = `(?:\d{1,2} [A-Z][a-z]{2} |[A-Z][a-z]{2} )?\d\d:\d\d`
	return &screen{patterns: patterns{
		message: regexp.MustCompile(`^` + clock + `[ >] *(\[to [^\]]+\]|\[[^\]]+\]|\S+)  (.*)$`),
		entered: regexp.MustCompile(`(?:^|\. )(#\S+) on (\S+?)(?:\. Here: |, which [\d,]+ people are in\.)`),
		since:   regexp.MustCompile(`^-- ([\d,]+) messages?(?: since you left at| you have not seen)`),
		list:    regexp.MustCompile(`^-- (?:(for you )|[\d,]+ messages? for you)`),
		skip:    regexp.MustCompile(`^-- (?:at least )?([\d,]+) messages? (?:skipped, /history|in the .+ that you were away, here the last)`),
	}}
}

// feed parses data that arrived in one piece. Messages in the same piece as the entry to a room
// are old ones.
func (s *screen) feed(p []byte) []screenEvent {
	s.rest = append(s.rest, p...)
	var all []screenEvent
	for {
		i := bytes.IndexByte(s.rest, '\n')
		if i < 0 {
			break
		}
		row := strings.TrimRight(string(s.rest[:i]), "\r")
		s.rest = s.rest[i+1:]
		all = append(all, s.row(row))
	}
	if len(s.rest) == 0 {
		s.rest = nil
		s.fresh, s.below = false, false
	}
	return all
}

func (s *screen) row(row string) screenEvent {
	if m := s.patterns.skip.FindStringSubmatch(row); m != nil {
		return screenEvent{kind: messagesSkipped, count: number(m[1]), text: row}
	}
	if m := s.patterns.list.FindStringSubmatch(row); m != nil {
		s.listing = m[1] != ""
		return screenEvent{kind: other, text: row}
	}
	if m := s.patterns.since.FindStringSubmatch(row); m != nil {
		s.below = true
		return screenEvent{kind: marker, count: number(m[1]), text: row}
	}
	if m := s.patterns.message.FindStringSubmatch(row); m != nil {
		e := screenEvent{kind: messageShown, from: m[1], text: m[2], old: s.fresh || s.listing, below: s.fresh && s.below, listed: s.listing}
		switch {
		case e.from == "--":
			return screenEvent{kind: system, text: row}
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
		s.fresh, s.below = true, false
		return screenEvent{kind: roomEntered, place: m[1], text: row}
	}
	return screenEvent{kind: other, text: row}
}

func number(s string) int {
	n, _ := strconv.Atoi(strings.ReplaceAll(s, ",", ""))
	return n
}
