package resume

import (
	"errors"
	"io"
	"slices"
	"strings"
	"time"

	"moniker/sshfront/chat/texts"
	"moniker/sshfront/reconnect"
	"moniker/sshfront/terminal/line"
	"moniker/sshfront/text/lang"
	"moniker/sshfront/text/render"
)

const exitHintDelay = 3 * time.Second // time without a node before the notice explains how to exit

// offlineEditor echoes input while the client has no node that answers. It only does line editing. The next node
// receives the same bytes and acts on them.
type offlineEditor struct {
	ed      *line.Editor
	screen  io.Writer
	canvas  io.Writer // receives the editor's output; io.Discard if the terminal cannot be drawn on
	lang    lang.Lang
	since   time.Time
	shown   line.Live // what the last node had drawn
	entered []string  // entered lines and place-switching keys, shown as pending
	unsent  []string  // entered lines, and the drafts that place-switching keys set aside
	lost    string    // the address of the node that has stopped answering
	reason  string    // why the client is not connected to a node
	printed []string  // the errors that printLongError has printed
}

// startOfflineEditor takes over the screen from a node that has not answered since the given time, unless the editor
// is running already.
func (c *client) startOfflineEditor(lost string, since time.Time) {
	if c.local != nil {
		return
	}
	l := &offlineEditor{screen: c.terminal.Screen, canvas: c.terminal.Screen, lang: c.terminal.lang(), since: since, lost: lost}
	c.local = l
	l.explain(nil, nil)
	if len(c.state) == 0 { // no node has drawn anything
		l.shown = line.Live{Width: c.size.width, Height: c.size.height}
	}
	if err := c.state.decodeField("live", &l.shown); err != nil || l.shown.Width == 0 || c.terminal.isDumb() {
		l.canvas = io.Discard
	}
	l.ed = line.Follow(l.shown)
	l.ed.SetLang(l.lang)
	l.ed.Resize(c.size.width, c.size.height)
	var typed Typed
	if c.state.decodeField("typed", &typed) == nil && typed.Held {
		l.ed.Observe(l.beforeKeyOnHeldLine)
	}
	l.handleInput(c.unacked)
}

// beforeKeyOnHeldLine shows what the next node will do, where typing begins a new line below a held line.
func (e *offlineEditor) beforeKeyOnHeldLine(key line.Key, _ rune) {
	e.ed.Observe(nil)
	if held := e.ed.Draft(); key == line.KeyText && held != "" {
		e.entered = append(e.entered, held)
		e.unsent = append(e.unsent, held)
		e.ed.SetDraft("")
	}
}

// handleInput feeds input to the line editor and redraws. It reports whether the user pressed Ctrl-C on an empty line.
func (e *offlineEditor) handleInput(p []byte) (wantsExit bool) {
	wantsExit = e.ed.Pasting() && string(p) == "\x03" // A paste that has lost its end marker would swallow the key.
	e.ed.Feed(p, func(a line.Action) {
		wantsExit = wantsExit || (a.Kind == line.Interrupt && a.Text == "")
		text, row := a.Text, a.Text
		if a.Kind == line.Go {
			text, row = e.ed.Typed(), "Alt-"+strings.ToUpper(a.Text)
			e.ed.SetDraft("")
		} else if a.Kind != line.Enter {
			return
		}
		if strings.TrimSpace(row) != "" {
			e.entered = append(e.entered, row)
		}
		if strings.TrimSpace(text) != "" {
			e.unsent = append(e.unsent, text)
		}
	})
	rows := slices.Clone(e.shown.Pending)
	for _, text := range e.entered {
		rows = append(rows, " "+e.lang.Text("unsent")+"  "+text)
	}
	e.ed.SetPending(rows)
	e.draw(nil)
	return wantsExit
}

func (e *offlineEditor) draw(above []byte) { _, _ = e.canvas.Write(e.ed.AppendRedraw(nil, above)) }

// explain sets the reason in the notice. The errors of learned nodes come first, because the status row may be
// truncated.
func (e *offlineEditor) explain(learned, configured nodeErrors) {
	if len(configured) == 0 {
		configured = nodeErrors{lang.New("%s does not answer", e.lost)}
	}
	e.reason = formatReasons(e.lang, slices.Concat(learned, configured))
}

// tick shows the reconnect notice once the client has waited for a second.
func (e *offlineEditor) tick(now time.Time) {
	if now.Sub(e.since) < reconnect.Patience {
		return
	}
	notice := e.lang.Text("reconnecting: %s", e.reason)
	if e.canExit(now) {
		notice = e.lang.Text("Ctrl-C leaves") + " | " + notice // As a separate item, a long notice would be dropped.
	}
	e.ed.SetStatusItems([]string{notice}, 0)
	e.draw(nil)
}

// printLongError prints an error about the user's key or suspended logins once. The user or an operator has to act on
// such an error, and the status row is too short for it.
func (c *client) printLongError(err error) {
	e, text := c.local, ""
	switch {
	case time.Since(e.since) < reconnect.Patience:
	case errors.Is(err, ErrKey):
		text = e.lang.Text("%s.", errors.Unwrap(err))
	case errors.Is(err, errSuspended):
		text = errSuspended.In(e.lang)
	}
	if text != "" && !slices.Contains(e.printed, text) {
		e.printed = append(e.printed, text)
		e.draw(render.Text(nil, render.Style{Width: c.size.width, CRLF: true}, "moniker: "+text))
	}
}

// canExit reports whether Ctrl-C on an empty line exits the program.
func (e *offlineEditor) canExit(now time.Time) bool { return now.Sub(e.since) >= exitHintDelay }

// clear erases the editor's rows, so that the next node can draw its own.
func (e *offlineEditor) clear() {
	var above []byte
	// these rows stayed in the redrawable area only so that further joins could be merged into them; print them
	// permanently now
	for _, row := range e.shown.Latest {
		above = append(append(above, row...), "\r\n"...)
	}
	e.ed.SetLatest(nil)
	_, _ = e.canvas.Write(e.ed.AppendClear(e.ed.AppendRedraw(nil, above)))
}

// restore replaces the editor's rows by those that the node had drawn, so that the same node can continue its output.
func (e *offlineEditor) restore() {
	ofNode := line.Follow(e.shown)
	ofNode.AppendClear(nil) // discard the output, because the editor's own rows are erased instead
	_, _ = e.canvas.Write(ofNode.AppendRedraw(e.ed.AppendClear(nil), nil))
}

// clearAndPrintUnsent erases the editor's rows before exit, and prints the text that was not sent.
func (e *offlineEditor) clearAndPrintUnsent(typed Typed) {
	e.clear()
	show := func(text string) {
		_, _ = io.WriteString(e.screen, strings.ReplaceAll(line.Sanitize(text), "\n", "\r\n")+"\r\n")
	}
	for _, unsent := range typed.Lines {
		if unsent.Key == "" {
			show(texts.MaybeSent(e.lang, unsent.Text))
		}
	}
	unsent := slices.Concat(typed.Back, e.unsent)
	if strings.TrimSpace(e.ed.Typed()) != "" {
		unsent = append(unsent, e.ed.Typed())
	}
	for _, text := range unsent {
		show(e.lang.Text("Not sent: %s", text))
	}
}
