package resume

import (
	"io"
	"slices"
	"strings"
	"time"

	"moniker/sshfront/lang"
	"moniker/sshfront/line"
)

const (
	quietTime = time.Second     // without a node, before the user sees a notice
	stuckTime = 3 * time.Second // before the notice says how to leave
)

// local draws what is typed while no node does. It knows only how lines are edited. The next node
// gets the same bytes, and does what they ask for.
type local struct {
	ed      *line.Editor
	screen  io.Writer
	canvas  io.Writer // for what ed draws; it discards that if the terminal has no screen to draw on
	lang    lang.Lang
	since   time.Time
	shown   line.Live // by the last node
	entered []string  // lines, and keys that go to another place
	unsent  []string  // lines, and the drafts that those keys have taken
	why     string    // there is no node
}

func (c *client) drawLocally(why string) {
	l := &local{screen: c.terminal.Screen, canvas: c.terminal.Screen, lang: c.terminal.lang(), since: time.Now(), why: why}
	c.local = l
	if err := c.state.field("live", &l.shown); err != nil || l.shown.Width == 0 || c.terminal.dumb() {
		l.canvas = io.Discard
	}
	l.ed = line.Follow(l.shown)
	l.ed.SetLang(l.lang)
	l.ed.Resize(c.size.width, c.size.height)
	l.types(c.typed)
}

// types draws what was typed.
func (l *local) types(p []byte) {
	l.ed.Feed(p, func(a line.Action) {
		text, row := a.Text, a.Text
		if a.Kind == line.Go {
			text, row = l.ed.Typed(), "Alt-"+strings.ToUpper(a.Text)
			l.ed.SetDraft("")
		} else if a.Kind != line.Enter {
			return
		}
		if strings.TrimSpace(row) != "" {
			l.entered = append(l.entered, row)
		}
		if strings.TrimSpace(text) != "" {
			l.unsent = append(l.unsent, text)
		}
	})
	rows := slices.Clone(l.shown.Pending)
	for _, text := range l.entered {
		rows = append(rows, " "+l.lang.Text("unsent")+"  "+text)
	}
	l.ed.SetPending(rows)
	l.draw(nil)
}

func (l *local) draw(above []byte) { _, _ = l.canvas.Write(l.ed.AppendRedraw(nil, above)) }

// tick shows the user, after a while, that there is no node. learnedErr, which may be nil, comes first
// because the row is short.
func (l *local) tick(now time.Time, learnedErr error) {
	if now.Sub(l.since) < quietTime {
		return
	}
	items := []string{l.lang.Text("reconnecting: %s", l.why)}
	if learnedErr != nil {
		items[0] = l.lang.Text("reconnecting: %s", reasons(l.lang, learnedErr)+"; "+l.why)
	}
	if l.mayLeave(now) {
		items = append(items, l.lang.Text("Ctrl-C leaves"))
	}
	l.ed.SetStatusItems(items, 0)
	l.draw(nil)
}

// mayLeave reports whether Ctrl-C ends the program. Before, it is for the prompt.
func (l *local) mayLeave(now time.Time) bool { return now.Sub(l.since) >= stuckTime }

// end clears what was drawn, for the next node.
func (l *local) end() {
	var above []byte
	for _, row := range l.shown.Latest { // it was a finished line, but for more joins
		above = append(append(above, row...), "\r\n"...)
	}
	l.ed.SetLatest(nil)
	_, _ = l.canvas.Write(l.ed.AppendClear(l.ed.AppendRedraw(nil, above)))
}

// leave ends the drawing for good, and shows what was not sent.
func (l *local) leave(typed Typed) {
	l.end()
	show := func(text string) {
		_, _ = io.WriteString(l.screen, strings.ReplaceAll(line.Sanitize(text), "\n", "\r\n")+"\r\n")
	}
	for _, unsent := range typed.Lines {
		if unsent.Key == "" {
			show(l.lang.Text("It is not known whether this was sent: %s", unsent.Text))
		}
	}
	unsent := slices.Concat(typed.Back, l.unsent)
	if strings.TrimSpace(l.ed.Typed()) != "" {
		unsent = append(unsent, l.ed.Typed())
	}
	for _, text := range unsent {
		show(l.lang.Text("Not sent: %s", text))
	}
}
