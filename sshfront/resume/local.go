package resume

import (
	"io"
	"slices"
	"strings"
	"time"

	"moniker/sshfront/line"
)

const (
	quietTime = time.Second     // without a node, before the user sees a notice
	stuckTime = 3 * time.Second // before the notice says how to leave
)

// local draws what is typed while no node does. It knows only how lines are edited. The next node
// gets the same bytes, and does what they ask for.
type local struct {
	ed      *line.Editor // nil if the terminal has no screen to draw on
	screen  io.Writer
	since   time.Time
	shown   line.Live // by the last node
	entered []string
	why     string // there is no node
}

func (c *client) drawLocally(why string) {
	l := &local{screen: c.terminal.Screen, since: time.Now(), why: why}
	c.local = l
	if err := c.state.field("live", &l.shown); err != nil || l.shown.Width == 0 || c.terminal.dumb() {
		return
	}
	l.ed = line.Follow(l.shown)
	l.ed.Resize(c.size.width, c.size.height)
	l.types(c.typed)
}

// types draws what was typed.
func (l *local) types(p []byte) {
	if l.ed == nil {
		return
	}
	l.ed.Feed(p, func(a line.Action) {
		if a.Kind == line.Enter && strings.TrimSpace(a.Text) != "" {
			l.entered = append(l.entered, a.Text)
		}
	})
	rows := slices.Clone(l.shown.Pending)
	for _, text := range l.entered {
		rows = append(rows, " unsent  "+text)
	}
	l.ed.SetPending(rows)
	l.draw(nil)
}

func (l *local) draw(above []byte) { _, _ = l.screen.Write(l.ed.AppendRedraw(nil, above)) }

// tick shows the user, after a while, that there is no node. learnedErr, which may be nil, comes first
// because the row is short.
func (l *local) tick(now time.Time, learnedErr error) {
	if l.ed == nil || now.Sub(l.since) < quietTime {
		return
	}
	items := []string{"reconnecting: " + l.why}
	if learnedErr != nil {
		items[0] = "reconnecting: " + reasons(learnedErr) + "; " + l.why
	}
	if l.mayLeave(now) {
		items = append(items, "Ctrl-C leaves")
	}
	l.ed.SetStatusItems(items, 0)
	l.draw(nil)
}

// mayLeave reports whether Ctrl-C ends the program. Before, it is for the prompt.
func (l *local) mayLeave(now time.Time) bool { return now.Sub(l.since) >= stuckTime }

// end clears what was drawn, for the next node.
func (l *local) end() {
	if l.ed == nil {
		return
	}
	var above []byte
	for _, row := range l.shown.Latest { // it was a finished line, but for more joins
		above = append(append(above, row...), "\r\n"...)
	}
	l.ed.SetLatest(nil)
	_, _ = l.screen.Write(l.ed.AppendClear(l.ed.AppendRedraw(nil, above)))
}

// leave ends the drawing for good, and shows what was not sent.
func (l *local) leave(typed Typed) {
	l.end()
	show := func(what, text string) {
		_, _ = io.WriteString(l.screen, what+": "+strings.ReplaceAll(line.Sanitize(text), "\n", "\r\n")+"\r\n")
	}
	for _, unsent := range typed.Lines {
		show("It is not known whether this was sent", unsent.Text)
	}
	unsent := slices.Concat(typed.Back, l.entered)
	if l.ed != nil && strings.TrimSpace(l.ed.Typed()) != "" {
		unsent = append(unsent, l.ed.Typed())
	}
	for _, text := range unsent {
		show("Not sent", text)
	}
}
