package session

import (
	"slices"
	"strings"
	"time"

	"github.com/clipperhouse/displaywidth"

	"moniker/sshfront/chat/host"
	"moniker/sshfront/terminal/queue"
	"moniker/sshfront/terminal/screen"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/render"
)

const (
	minFullPromptColumns = 40 // on a narrower terminal the prompt shows only the place
	minDraftCells        = 10 // space that a prompt with the nickname must leave for typing
	minTitleCells        = 4  // enough for # or @, one wide character and the ~ that marks the omission
)

// statusArea maintains the prompt, the status row above it, and the list of unsent lines. The session loop calls
// update in every iteration, so other components only need to change their own state.
type statusArea struct {
	*base
	idle   *idleTracker
	runner *lineRunner

	lastPrompt promptParts
	hint       string // the Alt-A hint, translated into the prompt's language
}

// promptParts holds the values that the prompt text depends on. Comparing them is cheaper than formatting the prompt.
type promptParts struct {
	phase                        phase
	name, place, with, suggested string
	columns                      int
	lang                         lang.Lang
	look                         screen.Look // zero unless the place is private
}

func (s *statusArea) update() {
	s.updatePrompt()
	s.screen.SetTitleUnreadCount(s.timeline.UnreadMentionCount())
	unread := s.timeline.UnreadSummary()
	ed := s.screen.Editor
	q := s.queue
	hint := ""
	if unread != "" {
		hint = s.hint
	}
	if len(q.Waiting())+len(q.Returned()) == 0 && !q.IsRequestSlow() && s.outage.Level == 0 &&
		!s.timeline.RecentlyReconnected() && q.StatusHint == "" && q.Prompt.Pick().IsZero() {
		ed.SetPending(nil)
		ed.SetStatusHinted(s.lastItems(unread, s.screen.Columns()-1), -1, hint)
		return
	}
	rows, items := s.unsentRows()
	pinned := -1
	if node := s.nodeStatusItem(); node != "" {
		pinned, items = len(items), append(items, node)
	}
	free := s.screen.Columns() - displaywidth.String(strings.Join(slices.Concat(items, []string{"  "}), " | "))
	others := s.lastItems(unread, free)
	if len(others) > 0 { // The other items may be replaced by "..." to make space for the selected message.
		free -= len(" | ...")
	}
	if s.screen.Columns() < minCellsForAuthor { // The selected message may take the whole row.
		free = s.screen.Columns() - 2
	}
	if pick := s.selector.statusItem(free); pick != "" {
		pinned, items = len(items), append(items, pick) // The selection is pinned, because it determines what Enter does.
	}
	ed.SetPending(rows)
	ed.SetStatusItems(append(items, others...), pinned)
}

// lastItems returns the unread counts that fit into the given width, and the away status.
func (s *statusArea) lastItems(unread string, cells int) (items []string) {
	if unread != "" && !s.screen.IsDumb() {
		items = append(items, fitUnreadCounts(unread, cells))
	}
	if s.idle.away != "" {
		items = append(items, s.idle.away)
	}
	return items
}

// fitUnreadCounts drops the last places of a list such as "#ops 3  #dev 1" until it fits into the given width. If
// necessary, it shortens the name of the first place.
func fitUnreadCounts(list string, cells int) string {
	const gap, more = "  ", " ..."
	if displaywidth.String(list) <= cells {
		return list
	}
	cells -= len(more)
	places := strings.Split(list, gap)
	title, count, _ := strings.Cut(places[0], " ")
	list = abbreviateTitle(title, max(cells-len(" "+count), minTitleCells)) + " " + count
	for _, next := range places[1:] {
		if displaywidth.String(list+gap+next) > cells {
			return list + more
		}
		list += gap + next
	}
	return list
}

// updatePrompt rebuilds the prompt if its parts have changed. The prompt stays unchanged while the session is
// connecting or reattaching.
func (s *statusArea) updatePrompt() {
	if s.lifecycle.phase != attached && !s.lifecycle.isAtLoginPrompt() {
		return
	}
	t := s.timeline
	now := promptParts{s.lifecycle.phase, s.user.Nick().Display, t.Place, t.With, s.suggestedNick, s.screen.Columns(), s.screen.Prefs.Lang, screen.Look{}}
	if s.lifecycle.phase == attached && t.IsPrivate() {
		now.look = s.screen.PromptLook()
	}
	if now != s.lastPrompt {
		s.lastPrompt, s.hint = now, s.screen.Text("Alt-A: next unread")
		s.screen.Editor.SetPrompt(now.look.Private(s.prompt()))
	}
}

// formatPrompt returns the prompt for a place title and a nickname. If both do not fit, it returns a short prompt
// that uses at most half of the columns and still begins with # or @.
func formatPrompt(title, name string, columns int) string {
	if full := title + " " + name + "> "; columns >= minFullPromptColumns && displaywidth.String(full) <= columns-minDraftCells {
		return full
	}
	return abbreviateTitle(title, max(columns/2-len("> "), minTitleCells)) + "> "
}

// abbreviateTitle shortens a title to the given width. It omits the middle, because similar names often differ only
// at the end. The omission is marked with ~, which no name can contain.
func abbreviateTitle(title string, cells int) string {
	rest := displaywidth.String(title)
	if rest <= cells {
		return title
	}
	head := displaywidth.TruncateString(title, max((cells+1)/2, minTitleCells-1), "") + "~"
	cells -= displaywidth.String(head)
	for g := displaywidth.StringGraphemes(title); rest > cells && g.Next(); {
		title, rest = title[len(g.Value()):], rest-g.Width()
	}
	return head + title
}

// unsentRows returns one row for each unsent line, and the status row items that summarize those lines.
func (s *statusArea) unsentRows() (rows, items []string) {
	q, paused := s.queue, !s.runner.throttledUntil.IsZero()
	row := func(what, text string) { rows = append(rows, " "+what+"  "+text) }
	unsent := queue.Texts(q.Returned())
	if q.InFlightMessage() != "" && (q.IsRequestSlow() || s.outage.Level > 0) {
		items = append(items, s.screen.Text("1 sending"))
		row(s.screen.Text("sending"), q.InFlightMessage())
	}
	switch waiting := q.Waiting(); {
	case s.lifecycle.phase == reattaching, s.user.HasNick() && s.mustHoldInput():
		for _, l := range waiting {
			unsent = append(unsent, l.Typed)
		}
	case !s.user.HasNick() || len(waiting) == 0:
	case q.IsRequestSlow() || paused:
		for _, l := range waiting {
			row(s.screen.Text("waiting"), l.Typed)
		}
		items = append(items, s.screen.Text("%d waiting", len(waiting)))
	}
	for _, text := range unsent {
		row(s.screen.Text("unsent"), text)
	}
	switch {
	case q.StatusHint != "":
		items = []string{q.StatusHint}
	case len(unsent) > 0:
		item := s.screen.Text("%d unsent", len(unsent))
		returns := func(u queue.Unsent) bool { return !u.Audience.Astray }
		if slices.ContainsFunc(q.Returned(), returns) && !s.mustHoldInput() {
			item = s.screen.Text("%d unsent, next in the prompt", len(unsent))
		}
		items = append([]string{item}, items...)
	}
	if paused && len(q.Waiting()) > 0 {
		items = append(items, s.screen.Text("rate limit: %s", s.runner.rateLimitText(q.Waiting()[0].Line)))
	}
	return rows, items
}

// nodeStatusItem returns the status row item for an outage or a reconnect, or "".
func (s *statusArea) nodeStatusItem() string {
	switch {
	case s.outage.Level == host.Waiting && s.outage.Disk:
		return s.outageText()
	case s.outage.Level == host.Waiting:
		return s.screen.Text("%s: no majority for %s", s.host.NodeName, lang.Span(render.Ago(time.Since(s.outage.Began))))
	case s.outage.Level > 0:
		return s.screen.Text("read-only: %s", s.outageText())
	case s.timeline.RecentlyReconnected():
		return s.screen.Text("reconnected to %s", s.host.NodeName)
	}
	return ""
}
