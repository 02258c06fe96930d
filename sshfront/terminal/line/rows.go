package line

import "bytes"

const tabStop = 8

// Rows returns how many rows the cursor moves down when the given lines are printed, including rows added by
// wrapping.
func (e *Editor) Rows(lines []byte) int {
	p := rowWriter{width: e.screen.width}
	for i := 0; i < len(lines); {
		n := 1
		switch rest := lines[i:]; {
		case rest[0] == '\n':
			p.row, p.col = p.row+1, 0
		case rest[0] == '\t':
			p.advance(tabStop - p.col%tabStop)
		case bytes.HasPrefix(rest, []byte("\x1b]")), bytes.HasPrefix(rest, []byte("\x1bP")):
			n = controlStringLen(rest)
		case rest[0] == esc || !isControlByte(rest[0]):
			var cells int
			n, cells = graphemeAt(lines, i, e.screen.wide)
			p.advance(cells)
		}
		i += n
	}
	return p.row
}

// controlStringLen returns the length of the OSC or DCS string at the start of b.
func controlStringLen(b []byte) int {
	for i := 2; i < len(b); i++ {
		if (b[i] == '\a' && b[1] == ']') || (b[i] == '\\' && b[i-1] == esc) {
			return i + 1
		}
	}
	return len(b)
}

// LiveRows returns how many rows the live area had when it was last drawn.
func (e *Editor) LiveRows() int { return max(e.screen.drawnRows, 1) }
