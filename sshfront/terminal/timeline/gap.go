package timeline

import (
	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/room"
	"moniker/sshfront/chat/chathistory"
	"moniker/sshfront/chat/mention"
	"moniker/sshfront/text/lang"
)

// feedGap holds the messages that a terminal missed because its feed reader fell behind, even if the user has read
// them on another terminal. It may also hold messages after the end of the gap (Timeline.gapEnd).
type feedGap struct {
	t           *Timeline
	after       id.Event
	places      []mention.Place
	noRetention bool // the current room retains no messages
}

func (g *feedGap) findMessages(st *fsm.State) {
	t := g.t
	for _, p := range mention.PlacesWithMessagesAfter(st, t.identity(), g.after, nil) {
		if p.Name != t.Place && (t.Focus || !p.IsDirect()) {
			continue
		}
		if shown := t.reading.LastPrinted(p.Name); shown.After(p.After) {
			p = p.WithMessagesAfter(st, shown)
		}
		if p.Cursor.After(t.gapEnd) { // The search has a limited budget, which must not be spent on messages after the gap.
			p.Cursor = t.gapEnd.Next()
		}
		g.places = append(g.places, p)
	}
	r, _ := st.Rooms().Room(t.Place)
	g.noRetention = r.Retention == room.RetainNothing
}

// showMarker shows a marker with the number of skipped messages. searched is true if the archive was readable.
func (g *feedGap) showMarker(history chathistory.Reader, searched bool) {
	t := g.t
	var missing chathistory.Missing
	if g.noRetention {
		missing = findGapInRoomWithoutHistory(history, t.Place, g.after)
	}
	var here []mention.Place
	for _, p := range g.places {
		if p.Name != t.Place && t.screen.Kind.IsTerminal() { // At a terminal, /history shows only one place.
			g.showCount([]mention.Place{p}, chathistory.Missing{}, searched, "/history "+t.placeTitle(p.Name))
		} else {
			here = append(here, p)
		}
	}
	g.showCount(here, missing, searched, "/history")
}

// showCount shows how many messages of the given places were skipped, and the command that lists them.
func (g *feedGap) showCount(places []mention.Place, missing chathistory.Missing, searched bool, command string) {
	t := g.t
	missed := 0
	open := false
	for _, p := range places {
		open = open || (p.HasMore() && searched)
		missing.Add(p.Missing)
		for _, m := range p.Messages {
			if !m.ID.After(t.gapEnd) && !t.screen.Prefs.Profile.Ignoring(m.From) {
				missed++
			}
		}
	}
	count := lang.Count(missed, "message")
	if open || missing.Expired() {
		count = lang.New("at least %s", count)
	}
	if missed > 0 {
		t.screen.ShowMarker(t.screen.Text("%s skipped, %s", count, command))
	} else if missing.Expired() {
		t.screen.ShowMarker(missing.PlaceholderText().In(t.screen.Prefs.Lang))
	}
}

// findGapInRoomWithoutHistory returns a gap if messages were posted after the given event in a room that retains no
// messages.
func findGapInRoomWithoutHistory(r chathistory.Reader, name string, after id.Event) chathistory.Missing {
	_, missing := r.Open(chathistory.Query{Places: chathistory.FullHistorySpans(name), After: after, Forward: true}).Next(chathistory.Budget{Rows: 1, Pages: 1})
	return chathistory.Missing{Gaps: missing.Gaps}
}
