package timeline

import (
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/internal/mention"
	"moniker/sshfront/internal/past"
	"moniker/sshfront/lang"
)

// gap has the messages that a terminal would have shown after an event, up to Timeline.lost and beyond. It does not
// matter whether the user has read them at another terminal.
type gap struct {
	t      *Timeline
	after  id.Event
	places []mention.Place
	unkept bool // the user looks at a room that keeps nothing
}

func (g *gap) find(st *fsm.State) {
	t := g.t
	for _, p := range mention.Since(st, t.who(), g.after, nil) {
		if p.Name != t.Place && (t.Focus || !p.Private()) {
			continue
		}
		if shown := t.printedUpTo(p.Name); shown.After(p.After) {
			p = p.From(st, shown)
		}
		if p.Rest.After(t.lost) { // the search is bounded, so later messages must not use it up
			p.Rest = t.lost.Next()
		}
		g.places = append(g.places, p)
	}
	r, _ := st.Rooms().Room(t.Place)
	g.unkept = r.Keeps == room.KeepsNothing
}

// show shows a marker in place of the messages. searched reports that the archive could be read.
func (g *gap) show(history past.Reader, searched bool) {
	t := g.t
	missed := 0
	open := false
	var missing past.Missing
	if g.unkept {
		missing = unkeptAfter(history, t.Place, g.after)
	}
	for _, p := range g.places {
		open = open || (p.Open() && searched)
		missing.Add(p.Missing)
		for _, m := range p.Messages {
			if !m.ID.After(t.lost) && !t.screen.Prefs.Row.Ignoring(m.From) {
				missed++
			}
		}
	}
	count := lang.Count(missed, "message")
	if open || missing.Expired() {
		count = lang.New("at least %s", count)
	}
	if missed > 0 {
		t.screen.Marker(t.screen.Text("%s skipped, /history", count))
	} else if missing.Expired() {
		t.screen.Marker(missing.Marker().In(t.screen.Prefs.Lang))
	}
}

// unkeptAfter returns a gap if something was said after an event in a room that keeps nothing.
func unkeptAfter(r past.Reader, name string, after id.Event) past.Missing {
	_, missing := r.Open(past.Query{Places: past.In(name), After: after, Forward: true}).Next(past.Budget{Rows: 1, Pages: 1})
	return past.Missing{Gaps: missing.Gaps}
}
