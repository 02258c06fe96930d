package screen

import (
	"slices"
	"strings"

	"github.com/clipperhouse/displaywidth"

	"moniker/fsm/id"
	"moniker/fsm/turn"
	"moniker/sshfront/lang"
)

const excerptCells = 40 // of the message

// reactions are reactions to one message that came at once. They share a line.
type reactions struct {
	place string
	of    id.Event
	to    string // the name of its author
	text  string // of the message
	wall  id.Wall
	order []string
	by    map[string][]string // names of users, by reaction
}

// Reaction shows a reaction to a message with a text, at the latest when FinishReactions is called.
func (s *Screen) Reaction(e *turn.Event, text string) {
	r := &s.reactions
	if r.by == nil || r.place != e.Place || r.of != e.Of {
		s.FinishReactions()
		*r = reactions{place: e.Place, of: e.Of, to: e.ToNick, text: text, wall: e.Wall, by: map[string][]string{}}
	}
	if r.by[e.Text] == nil {
		r.order = append(r.order, e.Text)
	}
	if !slices.Contains(r.by[e.Text], e.Nick) {
		r.by[e.Text] = append(r.by[e.Text], e.Nick)
	}
}

// FinishReactions shows the reactions that have gathered.
func (s *Screen) FinishReactions() {
	if s.reactions.by != nil {
		r := s.reactions
		s.reactions = reactions{}
		s.SystemAt(r.wall, r.line(s.Prefs.Lang), false)
	}
}

// line returns "bob and carol +1, dave tada to alice: the interval is four".
func (r reactions) line(l lang.Lang) string {
	var all []string
	for _, what := range r.order {
		all = append(all, list(l, r.by[what])+" "+what)
	}
	first, _, more := strings.Cut(r.text, "\n")
	if displaywidth.String(first) > excerptCells {
		first, more = strings.TrimRight(displaywidth.TruncateString(first, excerptCells, ""), " "), true
	}
	if more {
		first += " ..."
	}
	return l.Text("%s to %s: %s", strings.Join(all, ", "), r.to, first)
}
