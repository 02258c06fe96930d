package session

import (
	"cmp"
	"math"
	"slices"

	"github.com/clipperhouse/displaywidth"

	"moniker/fsm"
	"moniker/fsm/history"
	"moniker/fsm/id"
	"moniker/sshfront/chat/host"
	"moniker/sshfront/chat/texts"
	"moniker/sshfront/slash"
	"moniker/sshfront/terminal/queue"
	"moniker/sshfront/terminal/screen"
	"moniker/sshfront/terminal/timeline"
)

const (
	minExcerpt = 8 // minimum width, in cells, of the selected message's excerpt in the status row
	maxExcerpt = 48

	minCellsForAuthor = 50 // with less space, the selection shows neither its author nor its time
)

// messageSelector lets the user select a message, and describes the selection. The prompt holds the selection itself.
type messageSelector struct {
	host     *host.Host
	client   *host.Client
	screen   *screen.Screen
	timeline *timeline.Timeline
	view     *view
	prompt   *queue.Prompt

	pick    id.Event        // the selection as of the last refresh
	message history.Message // the selected message as of the last refresh
	lost    bool            // the selected message no longer exists; it stays selected so that the next line that refers to it is refused
	sent    id.Event        // the last message that this terminal has sent

	origin string // the place that Alt-Up has just left, and to which Esc returns; "" once the user has typed
}

// moveSelection selects the next older message if dir is -1, or the next newer message if dir is 1. Moving past the
// newest message clears the selection. away is true if the key was typed while the client was disconnected or
// reconnecting.
//
// A new selection begins at the lowest message on the screen. If that message is not in the current place, -1 only
// returns true, so that the caller goes there. 1 selects the newest message of the current place, unless that is the
// lowest.
func (p *messageSelector) moveSelection(dir int, away bool) (elsewhere bool) {
	target, shown := p.prompt.Target(), p.view.Target()
	if target.Prefilled { // The prompt holds an edit of the selected message, so the selection must not move.
		return false
	}
	behind := fsm.Query(p.host.View, func(st *fsm.State) bool { return away && st.Applied() < shown.Shown.Index })
	if behind {
		// This node is behind the previous one. Select a nonexistent message, so that the line is refused.
		p.prompt.Select(id.Event{Index: math.MaxInt64})
		return false
	}
	messages, isVisible := p.placeHistory()
	i, isHere := slices.BinarySearchFunc(messages, cmp.Or(target.Pick, shown.Lowest), compareID)
	switch {
	case target.Picked():
		if isHere || dir < 0 {
			i += dir
		}
	case isHere && dir > 0 && !slices.ContainsFunc(messages[i+1:], isVisible):
		return false
	case isHere && dir < 0:
	case dir < 0 && !shown.Lowest.IsZero():
		return true
	default:
		i, dir = len(messages)-1, -1
	}
	for ; i >= 0 && i < len(messages); i += dir {
		if m := messages[i]; isVisible(m) && !m.ID.After(shown.Shown) {
			p.selectMessage(m.ID)
			return false
		}
	}
	if dir > 0 {
		p.cancelSelection()
	}
	return false
}

func compareID(m history.Message, at id.Event) int { return m.ID.Compare(at) }

// selectMessage selects the message with the given ID, which may be zero. It does nothing if the message is not in
// the current place or the prompt holds an edit.
func (p *messageSelector) selectMessage(at id.Event) {
	if _, found := p.findMessage(at); found && !p.prompt.Target().Prefilled {
		p.prompt.Select(at)
		p.refreshSelection()
	}
}

// placeHistory returns the in-memory messages of the current place, and a function that reports whether a message is
// visible to the user.
func (p *messageSelector) placeHistory() (messages []history.Message, isVisible func(history.Message) bool) {
	p.host.View(func(st *fsm.State) {
		if place := p.timeline.Place; p.client.Reads(st, place) {
			messages = st.History().Last(place, math.MaxInt)
		}
		own := st.Profiles().OfUser(p.client.Identity())
		isVisible = func(m history.Message) bool { return !m.Deleted() && !own.Ignoring(m.From) }
	})
	return messages, isVisible
}

// cancelSelection clears the selection.
func (p *messageSelector) cancelSelection() {
	p.origin = ""
	if p.prompt.Target().Picked() {
		p.prompt.Deselect()
		p.announceSelection()
	}
}

// announceSelection prints the selection on a terminal that has no status row.
func (p *messageSelector) announceSelection() {
	switch {
	case !p.screen.IsDumb():
	case p.prompt.Target().Picked():
		p.screen.ShowSystem(p.statusItem(math.MaxInt), false)
	default:
		p.screen.ShowResponse(p.screen.Text("No message is selected."))
	}
}

// refreshSelection reloads the selected message.
func (p *messageSelector) refreshSelection() {
	pick := p.prompt.Pick()
	isNew := pick != p.pick
	if !isNew && (pick.IsZero() || p.lost) {
		return
	}
	m, found := p.findMessage(pick)
	p.pick, p.message = pick, m
	p.lost = !found && !pick.IsZero()
	if found && isNew {
		p.announceSelection()
	} else if p.lost && !isNew { // A new selection gets no notice, because the user may only be browsing the history.
		p.screen.ShowResponse(texts.SelectionGone.In(p.screen.Prefs.Lang))
	}
}

// leavePlace clears the selection after a switch. An edit keeps its selection, so that it is refused.
func (p *messageSelector) leavePlace() {
	p.origin = ""
	if t := p.prompt.Target(); t.Picked() && !t.Prefilled {
		p.prompt.Deselect()
		p.screen.ShowResponse(p.screen.Text("The message is not selected any more, because it is in another room or DM."))
	}
}

// findMessage returns a message of the place, if the user may see it.
func (p *messageSelector) findMessage(at id.Event) (history.Message, bool) {
	messages, isVisible := p.placeHistory()
	i, found := slices.BinarySearchFunc(messages, at, compareID)
	if !found || !isVisible(messages[i]) {
		return history.Message{}, false
	}
	return messages[i], true
}

// statusItem returns the status row's description of the selected message, or "". It shortens the text to the given
// width if possible.
func (p *messageSelector) statusItem(cells int) string {
	s, m := p.screen, &p.message
	switch {
	case p.lost:
		return s.Text("the selected message is gone (Esc)")
	case m.Deleted():
		return ""
	}
	at, command := s.FormatTime(m.Wall), slash.Parse(s.Editor.Draft())
	key := "Esc"
	if p.origin != "" {
		key = s.Text("Esc: back")
	}
	item := func(text string) string {
		switch isEdit, isNarrow := p.prompt.Target().Prefilled, cells < minCellsForAuthor; {
		case isEdit && isNarrow:
			return s.Text("editing: %s (%s)", text, key)
		case isEdit:
			return s.Text("editing %s: %s (%s)", at, text, key)
		case command.Plain() && isNarrow:
			return s.Text("reply: %s (%s)", text, key)
		case command.Plain():
			return s.Text("replying to %s %s: %s (%s)", m.Nick, at, text, key)
		case isNarrow:
			return s.Text("selected: %s (%s)", text, key)
		}
		return s.Text("selected %s %s: %s (%s)", m.Nick, at, text, key)
	}
	return item(s.Excerpt(m.Text, min(max(cells-displaywidth.String(item("")), minExcerpt), maxExcerpt)))
}

// isGone reports whether the selected message of a line no longer exists.
func (p *messageSelector) isGone(l slash.Line) bool {
	_, found := p.findMessage(l.Target.Pick)
	return !found
}

// reselect selects the message of a refused command again, for the next attempt.
func (p *messageSelector) reselect(l slash.Line) {
	if l.Points() && !l.Target.Prefilled && !p.prompt.Target().Picked() && p.screen.Editor.Blank() {
		p.selectMessage(l.Target.Pick)
	}
}
