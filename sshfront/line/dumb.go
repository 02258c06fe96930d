package line

import "bytes"

// dumbTerminal is the state of a terminal that knows only CR, LF and backspace.
type dumbTerminal struct {
	out    []byte // bytes to send
	open   bool   // the last line shows prompt and shown
	prompt []byte
	shown  []byte // the part of the draft that is on the screen
}

// NewDumb returns an editor for a terminal without escape sequences (TERM=dumb, or no TERM).
// It prints the prompt once and then the typed text. The user can erase only at the end of the
// draft, because the cursor always stays there. Enter ends the line, and so does Ctrl-C after
// printing ^C.
//
// If a finished line arrives while the user types, it is printed on a line of its own,
// followed by prompt and draft again. A prompt without a draft is overwritten. Such an editor
// shows neither status nor pending lines.
func NewDumb() *Editor {
	e := New(0, 0)
	e.dumb = &dumbTerminal{}
	return e
}

// endLine prints the rest of the draft, then sign, and ends the line.
func (e *Editor) endLine(sign string) {
	if e.dumb == nil {
		return
	}
	e.echo()
	t := e.dumb
	t.out = append(append(t.out, sign...), '\r', '\n')
	t.open, t.shown = false, t.shown[:0]
	if cap(t.shown) > maxSpare {
		t.shown = nil
	}
}

// appendEcho is AppendRedraw for a dumb terminal.
func (e *Editor) appendEcho(dst, above []byte) []byte {
	t := e.dumb
	if len(above) > 0 || (t.open && !bytes.Equal(t.prompt, e.screen.prompt)) {
		e.startLine()
		t.out = append(t.out, above...)
	}
	e.echo()
	dst = append(dst, t.out...)
	t.out = t.out[:0]
	if cap(t.out) > maxSpare {
		t.out = nil
	}
	return dst
}

// closeLine is AppendClear for a dumb terminal.
func (e *Editor) closeLine(dst []byte) []byte {
	e.startLine()
	dst = append(dst, e.dumb.out...)
	e.dumb.out = nil
	return dst
}

// startLine moves the cursor to the start of an empty line. It overwrites a prompt without a
// draft. A draft stays visible above.
func (e *Editor) startLine() {
	t := e.dumb
	if !t.open {
		return
	}
	p := e.cursorAfter(nil)
	switch {
	case len(t.shown) > 0 || p.row > 0 || p.col == p.width:
		t.out = append(t.out, '\r', '\n')
	case p.col > 0:
		t.out = append(t.out, '\r')
		t.out = append(t.out, bytes.Repeat([]byte{' '}, p.col)...)
		t.out = append(t.out, '\r')
	}
	t.open, t.shown = false, t.shown[:0]
}

// echo updates the shown draft. It erases characters at the end if they are all on the last
// row, and otherwise starts a new line.
func (e *Editor) echo() {
	t := e.dumb
	if t.open && bytes.Equal(t.shown, e.draft) {
		return
	}
	same := 0
	for t.open && same < len(t.shown) && same < len(e.draft) {
		n, _ := cluster(t.shown, same, false)
		if k, _ := cluster(e.draft, same, false); k != n || !bytes.Equal(t.shown[same:same+n], e.draft[same:same+n]) {
			break
		}
		same += n
	}
	if t.open && same < len(t.shown) {
		from, to := e.cursorAfter(t.shown[:same]), e.cursorAfter(t.shown)
		if from.row != to.row || to.col == to.width {
			t.out = append(t.out, '\r', '\n')
			t.open = false
		}
		for ; t.open && to.col > from.col; to.col-- {
			t.out = append(t.out, "\b \b"...)
		}
	}
	if !t.open {
		t.out = appendBare(t.out, e.screen.prompt)
		t.prompt = append(t.prompt[:0], e.screen.prompt...)
		t.open, same = true, 0
	}
	t.out = appendBare(t.out, e.draft[same:])
	t.shown = append(t.shown[:same], e.draft[same:]...)
}

// cursorAfter returns the position of the cursor after the shown prompt and text.
func (e *Editor) cursorAfter(text []byte) pen {
	p := pen{width: e.screen.width}
	for _, b := range [...][]byte{e.dumb.prompt, text} {
		for i := 0; i < len(b); {
			n, w := cluster(b, i, false)
			p.advance(w)
			i += n
		}
	}
	return p
}

// appendBare appends text without colour sequences and with visible line breaks.
func appendBare(dst, text []byte) []byte {
	for i := 0; i < len(text); {
		n, _ := cluster(text, i, false)
		if text[i] != esc {
			dst = appendShown(dst, text[i:i+n])
		}
		i += n
	}
	return dst
}
