package line

import "bytes"

// dumbTerminal is the state of a terminal that knows only CR, LF and backspace.
type dumbTerminal struct {
	out      []byte // bytes to send
	lineOpen bool   // the terminal's last line currently displays the prompt and the draft
	prompt   []byte
	shown    []byte // the part of the draft that is on the screen
}

// NewDumb returns an editor for a terminal without escape sequences (TERM=dumb, or no TERM).
// It prints the prompt once and then the typed text. The user can erase only at the end of the
// draft, because the cursor always stays there. Enter ends the line, and so does Ctrl-C after
// printing ^C.
//
// If a line of output arrives while the user types, the editor prints the output on a new line and then reprints the
// prompt and the draft. If the draft is empty, the output overwrites the prompt instead. The editor shows neither the
// status row nor unsent lines.
func NewDumb() *Editor {
	e := New(0, 0)
	e.dumb = &dumbTerminal{}
	return e
}

// finishDumbTerminalLine ends the input line on a dumb terminal. It prints the part of the draft that has not been
// echoed yet, then suffix, then a line break. On other terminals it does nothing.
func (e *Editor) finishDumbTerminalLine(suffix string) {
	if e.dumb == nil {
		return
	}
	e.echoDraft()
	t := e.dumb
	t.out = append(append(t.out, suffix...), '\r', '\n')
	t.lineOpen, t.shown = false, t.shown[:0]
	if cap(t.shown) > maxRetainedCap {
		t.shown = nil
	}
}

// appendDumbTerminalRedraw appends the bytes that print finishedLines and update the prompt and draft on a dumb
// terminal.
func (e *Editor) appendDumbTerminalRedraw(dst, finishedLines []byte) []byte {
	t := e.dumb
	if len(finishedLines) > 0 || (t.lineOpen && !bytes.Equal(t.prompt, e.screen.prompt)) {
		e.moveToEmptyLine()
		t.out = append(t.out, finishedLines...)
	}
	e.echoDraft()
	dst = append(dst, t.out...)
	t.out = t.out[:0]
	if cap(t.out) > maxRetainedCap {
		t.out = nil
	}
	return dst
}

// appendDumbTerminalClear appends any buffered output and leaves the cursor of a dumb terminal at the start of an
// empty line.
func (e *Editor) appendDumbTerminalClear(dst []byte) []byte {
	e.moveToEmptyLine()
	dst = append(dst, e.dumb.out...)
	e.dumb.out = nil
	return dst
}

// moveToEmptyLine moves the cursor to the start of an empty line. If the current line holds only the prompt, the
// prompt is erased. If it also holds a draft, the line stays visible above the cursor.
func (e *Editor) moveToEmptyLine() {
	t := e.dumb
	if !t.lineOpen {
		return
	}
	p := e.cursorPositionAfterText(nil)
	switch {
	case len(t.shown) > 0 || p.row > 0 || p.col == p.width:
		t.out = append(t.out, '\r', '\n')
	case p.col > 0:
		t.out = append(t.out, '\r')
		t.out = append(t.out, bytes.Repeat([]byte{' '}, p.col)...)
		t.out = append(t.out, '\r')
	}
	t.lineOpen, t.shown = false, t.shown[:0]
}

// echoDraft brings the draft shown on a dumb terminal up to date. It erases removed characters with backspaces if
// they are all on the last row. Otherwise it reprints the draft on a new line.
func (e *Editor) echoDraft() {
	t := e.dumb
	if t.lineOpen && bytes.Equal(t.shown, e.draft) {
		return
	}
	same := 0
	for t.lineOpen && same < len(t.shown) && same < len(e.draft) {
		n, _ := graphemeAt(t.shown, same, false)
		if k, _ := graphemeAt(e.draft, same, false); k != n || !bytes.Equal(t.shown[same:same+n], e.draft[same:same+n]) {
			break
		}
		same += n
	}
	if t.lineOpen && same < len(t.shown) {
		from, to := e.cursorPositionAfterText(t.shown[:same]), e.cursorPositionAfterText(t.shown)
		if from.row != to.row || to.col == to.width {
			t.out = append(t.out, '\r', '\n')
			t.lineOpen = false
		}
		for ; t.lineOpen && to.col > from.col; to.col-- {
			t.out = append(t.out, "\b \b"...)
		}
	}
	if !t.lineOpen {
		t.out = appendWithoutColor(t.out, e.screen.prompt)
		t.prompt = append(t.prompt[:0], e.screen.prompt...)
		t.lineOpen, same = true, 0
	}
	t.out = appendWithoutColor(t.out, e.draft[same:])
	t.shown = append(t.shown[:same], e.draft[same:]...)
}

// cursorPositionAfterText returns the position of the cursor after the shown prompt and text.
func (e *Editor) cursorPositionAfterText(text []byte) rowWriter {
	p := rowWriter{width: e.screen.width}
	for _, b := range [...][]byte{e.dumb.prompt, text} {
		for i := 0; i < len(b); {
			n, w := graphemeAt(b, i, false)
			p.advance(w)
			i += n
		}
	}
	return p
}

// appendWithoutColor appends text without colour sequences and with visible line breaks.
func appendWithoutColor(dst, text []byte) []byte {
	for i := 0; i < len(text); {
		n, _ := graphemeAt(text, i, false)
		if text[i] != esc {
			dst = appendGrapheme(dst, text[i:i+n])
		}
		i += n
	}
	return dst
}
