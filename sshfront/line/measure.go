package line

// measure prints two characters and asks for the cursor's position, which shows how many cells
// they take: 2, or 3 if the terminal draws ambiguous characters such as ± in two cells. In other
// character sets than UTF-8, the four bytes are four signs, or two Chinese characters. Then the
// row is erased.
const measure = "\r±ñ\x1b[6n\r\x1b[K"

// AppendMeasure appends the bytes that measure the terminal. The cursor must be in an empty row.
// The answer arrives as a Measured action. Plain editors and dumb terminals append nothing.
func (e *Editor) AppendMeasure(dst []byte) []byte {
	if e.plain || e.dumb != nil || e.screen.width < 5 {
		return dst
	}
	e.measuring = true
	return append(dst, measure...)
}

// Wide reports whether the terminal draws ambiguous characters in two cells. It returns false
// before the terminal has answered.
func (e *Editor) Wide() bool { return e.screen.wide }

// NotUTF8 reports whether the terminal uses another character set than UTF-8. Some of its letters
// would be read as other ones, so each line with letters beyond ASCII is Garbled.
func (e *Editor) NotUTF8() bool { return e.notUTF8 }

// measured takes the answer.
func (e *Editor) measured(cells int, emit func(Action)) {
	e.measuring = false
	if cells < 2 || cells > 4 {
		return // the user's terminal has shown something else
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
