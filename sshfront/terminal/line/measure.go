package line

// charWidthProbe prints two characters, queries the cursor position and erases the row. The reply shows how many
// cells the characters took. The normal result is 2. It is 3 if the terminal draws ambiguous-width characters such as
// ± in two cells. It is 4 if the terminal does not use UTF-8, because the four bytes then appear as four narrow or
// two Chinese characters.
const charWidthProbe = "\r±ñ\x1b[6n\r\x1b[K"

// AppendMeasure appends a query that detects the terminal's character set and character widths. The cursor must be in
// an empty row. The reply arrives as a Measured action. Plain editors and dumb terminals append nothing.
func (e *Editor) AppendMeasure(dst []byte) []byte {
	if e.plain || e.dumb != nil || e.screen.width < 5 {
		return dst
	}
	e.measuring = true
	return append(dst, charWidthProbe...)
}

// Wide reports whether the terminal draws ambiguous-width characters in two cells. It returns false until the
// terminal has replied to the AppendMeasure query.
func (e *Editor) Wide() bool { return e.screen.wide }

// NotUTF8 reports whether the terminal uses a character set other than UTF-8. On such a terminal, every submitted
// line with non-ASCII input produces a Garbled action, because decoding the line as UTF-8 could yield the wrong
// characters.
func (e *Editor) NotUTF8() bool { return e.notUTF8 }

// handleCharWidthReply handles the terminal's reply to charWidthProbe. cells is the measured width of the probe text.
func (e *Editor) handleCharWidthReply(cells int, emit func(Action)) {
	e.measuring = false
	if cells < 2 || cells > 4 {
		return // ignore an implausible width
	}
	e.notUTF8 = cells == 4
	if wide := cells == 3; wide != e.screen.wide {
		e.screen.wide = wide
		if e.screen.items != nil {
			e.screen.fitStatus()
		}
		e.screen.markDirty(changed)
	}
	emit(Action{Kind: Measured})
}
