package screen

import (
	"slices"
	"strings"

	"github.com/clipperhouse/displaywidth"

	"moniker/fsm/id"
	"moniker/fsm/turn"
	"moniker/sshfront/text/lang"
)

const excerptCells = 40 // maximum display width of the quoted message

// reactionGroup holds reactions to one message that arrived together and are shown on one line.
type reactionGroup struct {
	place           string
	messageID       id.Event
	author          string // nickname of the message's author
	text            string // text of the message
	wall            id.Wall
	order           []string
	nicksByReaction map[string][]string
}

// AddReaction buffers a reaction, which is shown by the next FlushReactions at the latest. text is the text of the
// message that was reacted to.
func (s *Screen) AddReaction(e *turn.Event, text string) {
	r := &s.reactions
	if r.nicksByReaction == nil || r.place != e.Place || r.messageID != e.Of {
		s.FlushReactions()
		*r = reactionGroup{place: e.Place, messageID: e.Of, author: e.ToNick, text: text, wall: e.Wall, nicksByReaction: map[string][]string{}}
	}
	if r.nicksByReaction[e.Text] == nil {
		r.order = append(r.order, e.Text)
	}
	if !slices.Contains(r.nicksByReaction[e.Text], e.Nick) {
		r.nicksByReaction[e.Text] = append(r.nicksByReaction[e.Text], e.Nick)
	}
}

// FlushReactions shows the buffered reactions.
func (s *Screen) FlushReactions() {
	if s.reactions.nicksByReaction != nil {
		r := s.reactions
		s.reactions = reactionGroup{}
		s.ShowSystemAt(r.wall, r.format(s.Prefs.Lang), false)
	}
}

// format returns a line such as "bob and carol +1, dave tada to alice: the interval is four".
func (r reactionGroup) format(l lang.Lang) string {
	var all []string
	for _, reaction := range r.order {
		all = append(all, formatNickList(l, r.nicksByReaction[reaction])+" "+reaction)
	}
	first, _, more := strings.Cut(r.text, "\n")
	if displaywidth.String(first) > excerptCells {
		first, more = strings.TrimRight(displaywidth.TruncateString(first, excerptCells, ""), " "), true
	}
	if more {
		first += " ..."
	}
	return l.Text("%s to %s: %s", strings.Join(all, ", "), r.author, first)
}
