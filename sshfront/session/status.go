package session

import (
	"slices"
	"strconv"
	"time"

	"moniker/sshfront/lang"
	"moniker/sshfront/render"
)

// status sets the prompt, the row above it, and the unsent lines above that. The loop calls update
// in each turn, so other parts only change what it shows.
type status struct {
	*base
	idle   *idle
	runner *runner

	prompted promptParts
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
	var others []string
	for _, item := range [...]string{s.idle.away, s.timeline.Unread()} {
		if item != "" {
			others = append(others, item)
		}
	}
	ed, q := s.screen.Editor, s.queue
	if len(q.Waiting())+len(q.Returned()) == 0 && !q.Slow() && s.outage.Level == 0 && !s.timeline.Reconnected() && q.Note == "" {
		ed.SetPending(nil)
		ed.SetStatusItems(others, -1)
		return
	}
	rows, items := s.lines()
	keep := -1
	if node := s.node(); node != "" {
		keep, items = len(items), append(items, node)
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
		s.prompted = now
		s.screen.Editor.SetPrompt(s.prompt())
	}
}

// lines returns a row for each line that is not sent, and the items of the status row about them.
func (s *status) lines() (rows, items []string) {
	q, paused := s.queue, !s.runner.paused.IsZero()
	row := func(what, text string) { rows = append(rows, " "+what+"  "+text) }
	unsent := slices.Clone(q.Returned())
	if q.Sending() != "" && (q.Slow() || s.outage.Level > 0) {
		items = append(items, "1 sending")
		row("sending", q.Sending())
	}
	switch waiting := q.Waiting(); {
	case !s.user.Named() || len(waiting) == 0:
	case s.held():
		for _, l := range waiting {
			unsent = append(unsent, l.Typed)
		}
	case q.Slow() || paused:
		for _, l := range waiting {
			row("waiting", l.Typed)
		}
		items = append(items, strconv.Itoa(len(waiting))+" waiting")
	}
	for _, text := range unsent {
		row("unsent", text)
	}
	switch {
	case q.Note != "":
		items = []string{q.Note}
	case len(unsent) > 0:
		item := strconv.Itoa(len(unsent)) + " unsent"
		if len(q.Returned()) > 0 && !s.held() {
			item += ", next in the prompt"
		}
		items = append([]string{item}, items...)
	}
	if paused && len(q.Waiting()) > 0 {
		items = append(items, "you are fast: "+s.runner.rateText(q.Waiting()[0]))
	}
	return rows, items
}

// node returns the item of the status row about the node, or "".
func (s *status) node() string {
	switch {
	case s.outage.Level == Waiting:
		return s.host.NodeName + ": no majority for " + render.Ago(time.Since(s.outage.Began))
	case s.outage.Level > 0:
		return "read-only: " + s.trouble()
	case s.timeline.Reconnected():
		return "reconnected to " + s.host.NodeName
	}
	return ""
}
