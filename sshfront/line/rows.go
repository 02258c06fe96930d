package line

import "bytes"

const tabStop = 8

// Rows returns by how many rows finished lines move the cursor down, including the rows that the terminal wraps.
func (e *Editor) Rows(lines []byte) int {
	p := pen{width: e.screen.width}
	for i := 0; i < len(lines); {
		n := 1
		switch rest := lines[i:]; {
		case rest[0] == '\n':
			p.row, p.col = p.row+1, 0
		case rest[0] == '\t':
			p.advance(tabStop - p.col%tabStop)
		case bytes.HasPrefix(rest, []byte("\x1b]")), bytes.HasPrefix(rest, []byte("\x1bP")):
			n = controlString(rest)
		case rest[0] == esc || !control(rest[0]):
			var cells int
			n, cells = cluster(lines, i, e.screen.wide)
			p.advance(cells)
		}
		i += n
	}
	return p.row
}

// controlString returns the length of the OSC or DCS string at the start of b.
func controlString(b []byte) int {
	for i := 2; i < len(b); i++ {
		if (b[i] == '\a' && b[1] == ']') || (b[i] == '\\' && b[i-1] == esc) {
			return i + 1
		}
	}
	return len(b)
}

// LiveRows returns how many rows the live area had when it was last drawn.
func (e *Editor) LiveRows() int { return max(e.screen.drawnRows, 1) }
