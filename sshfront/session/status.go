package session

import (
	"slices"
	"strings"
	"time"

	"github.com/clipperhouse/displaywidth"

	"moniker/sshfront/lang"
	"moniker/sshfront/render"
)

const (
	narrowest = 40 // cells; on a narrower terminal the prompt has only the place
	minDraft  = 10 // cells that a prompt with the user's name leaves for typing
	minTitle  = 4  // cells: # or @, a wide character, and the sign for what is left out
)

// status sets the prompt, the row above it, and the unsent lines above that. The loop calls update
// in each turn, so other parts only change what it shows.
type status struct {
	*base
	idle   *idle
	runner *runner

	prompted promptParts
	hint     string // in the language of prompted
}

// promptParts is what the text of the prompt depends on. Comparing it is cheaper than making the text.
type promptParts struct {
	phase                        phase
	name, place, with, suggested string
	columns                      int
	lang                         lang.Lang
}

func (s *status) update() {
	s.updatePrompt()
	s.screen.CountInTitle(s.timeline.ForUser())
	var others []string
	unread := s.timeline.Unread()
	if columns := s.screen.Columns(); unread != "" && columns > 0 { // the count of the first place must fit
		first, rest, _ := strings.Cut(unread, " ")
		if cells := max(columns-len("  999+> ..."), minTitle); len(first) > cells {
			unread = shortTitle(first, cells) + " " + rest
		}
	}
	for _, item := range [...]string{s.idle.away, unread} {
		if item != "" {
			others = append(others, item)
		}
	}
	ed := s.screen.Editor
	q := s.queue
	hint := ""
	if unread != "" {
		hint = s.hint
	}
	if len(q.Waiting())+len(q.Returned()) == 0 && !q.Slow() && s.outage.Level == 0 && !s.timeline.Reconnected() && q.Note == "" && !s.pick.target.Picked() {
		ed.SetPending(nil)
		ed.SetStatusHinted(others, -1, hint)
		return
	}
	rows, items := s.lines()
	keep := -1
	if node := s.node(); node != "" {
		keep, items = len(items), append(items, node)
	}
	used := displaywidth.String(strings.Join(slices.Concat(items, []string{"  "}), " | "))
	if len(others) > 0 { // they give way to the pick, and leave dots
		used += len(" | ...")
	}
	if pick := s.pick.status(s.screen.Columns() - used); pick != "" {
		keep, items = len(items), append(items, pick) // it decides what Enter does
	}
	ed.SetPending(rows)
	ed.SetStatusItems(append(items, others...), keep)
}

// updatePrompt leaves the prompt as it is while the session waits for its name.
func (s *status) updatePrompt() {
	if s.life.phase != attached && !s.life.asks() {
		return
	}
	t := s.timeline
	now := promptParts{s.life.phase, s.user.Name().Display, t.Place, t.With, s.suggested, s.screen.Columns(), s.screen.Prefs.Lang}
	if now != s.prompted {
		s.prompted, s.hint = now, s.screen.Text("Alt-A: next unread")
		s.screen.Editor.SetPrompt(s.prompt())
	}
}

// promptFor returns the prompt of a user with a name in a place. A short prompt takes half of the columns
// at most, and still begins with # or @.
func promptFor(title, name string, columns int) string {
	if full := title + " " + name + "> "; columns >= narrowest && displaywidth.String(full) <= columns-minDraft {
		return full
	}
	return shortTitle(title, max(columns/2-len("> "), minTitle)) + "> "
}

// shortTitle fits a title into some cells. It leaves out the middle, because similar names often differ
// only at their end. No name contains the ~ that marks the gap.
func shortTitle(title string, cells int) string {
	rest := displaywidth.String(title)
	if rest <= cells {
		return title
	}
	head := displaywidth.TruncateString(title, max((cells+1)/2, minTitle-1), "") + "~"
	cells -= displaywidth.String(head)
	for g := displaywidth.StringGraphemes(title); rest > cells && g.Next(); {
		title, rest = title[len(g.Value()):], rest-g.Width()
	}
	return head + title
}

// lines returns a row for each line that is not sent, and the items of the status row about them.
func (s *status) lines() (rows, items []string) {
	q, paused := s.queue, !s.runner.paused.IsZero()
	row := func(what, text string) { rows = append(rows, " "+what+"  "+text) }
	unsent := slices.Clone(q.Returned())
	if q.Sending() != "" && (q.Slow() || s.outage.Level > 0) {
		items = append(items, s.screen.Text("1 sending"))
		row(s.screen.Text("sending"), q.Sending())
	}
	switch waiting := q.Waiting(); {
	case !s.user.Named() || len(waiting) == 0:
	case s.held():
		for _, l := range waiting {
			unsent = append(unsent, l.Typed)
		}
	case q.Slow() || paused:
		for _, l := range waiting {
			row(s.screen.Text("waiting"), l.Typed)
		}
		items = append(items, s.screen.Text("%d waiting", len(waiting)))
	}
	for _, text := range unsent {
		row(s.screen.Text("unsent"), text)
	}
	switch {
	case q.Note != "":
		items = []string{q.Note}
	case len(unsent) > 0:
		item := s.screen.Text("%d unsent", len(unsent))
		if len(q.Returned()) > 0 && !s.held() {
			item = s.screen.Text("%d unsent, next in the prompt", len(unsent))
		}
		items = append([]string{item}, items...)
	}
	if paused && len(q.Waiting()) > 0 {
		items = append(items, s.screen.Text("you are fast: %s", s.runner.rateText(q.Waiting()[0])))
	}
	return rows, items
}

// node returns the item of the status row about the node, or "".
func (s *status) node() string {
	switch {
	case s.outage.Level == Waiting:
		return s.screen.Text("%s: no majority for %s", s.host.NodeName, lang.Span(render.Ago(time.Since(s.outage.Began))))
	case s.outage.Level > 0:
		return s.screen.Text("read-only: %s", s.trouble())
	case s.timeline.Reconnected():
		return s.screen.Text("reconnected to %s", s.host.NodeName)
	}
	return ""
}
