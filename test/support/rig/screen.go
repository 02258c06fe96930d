package rig

import (
	"bytes"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/gdamore/tcell/v3/vt"
)

// Screen is a terminal emulator without scrollback. It may be read while it is written to.
type Screen struct {
	mu            sync.Mutex
	term          vt.MockTerm
	width, height int
	partialRune   []byte // the first bytes of an incomplete character
}

// NewScreen returns an empty screen, which the caller must close. An emoji of several code points
// is one character on it.
func NewScreen(width, height int) *Screen {
	s := &Screen{term: vt.NewMockTerm(vt.MockOptSize{X: vt.Col(width), Y: vt.Row(height)}), width: width, height: height}
	if err := s.term.Start(); err != nil {
		panic(err) // Start fails only if the emulator is already running
	}
	s.Write([]byte("\x1b[?2027h"))
	return s
}

// Close stops the emulator. The screen can still be read.
func (s *Screen) Close() { s.term.Stop() }

// Write renders output, which may be split at any byte. The emulator does not clear a pending line wrap on a carriage
// return, so Write adds an explicit move to column 1 after each carriage return.
func (s *Screen) Write(output []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	b := append(s.partialRune, output...)
	complete := len(b)
	for i := max(0, len(b)-utf8.UTFMax); i < len(b); i++ {
		if utf8.RuneStart(b[i]) && !utf8.FullRune(b[i:]) {
			complete = i
		}
	}
	s.partialRune = bytes.Clone(b[complete:])
	if _, err := s.term.Write(bytes.ReplaceAll(b[:complete], []byte("\r"), []byte("\r\x1b[1G"))); err != nil {
		return 0, err
	}
	return len(output), nil
}

// SetWidth changes the number of columns. Rows are cut off, not wrapped again.
func (s *Screen) SetWidth(width int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.width = width
	s.term.SetSize(vt.Coord{X: vt.Col(width), Y: vt.Row(s.height)})
	s.term.Drain()
}

// Cursor returns the position of the cursor, counted from zero.
func (s *Screen) Cursor() vt.Coord {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.term.Pos()
}

// Cells returns all cells with their styles, row by row.
func (s *Screen) Cells() [][]vt.Cell {
	s.mu.Lock()
	defer s.mu.Unlock()
	cells := make([][]vt.Cell, s.height)
	for y := range cells {
		for x := range s.width {
			cells[y] = append(cells[y], s.cellLocked(x, y))
		}
	}
	return cells
}

func (s *Screen) cellLocked(x, y int) vt.Cell {
	return s.term.GetCell(vt.Coord{X: vt.Col(x), Y: vt.Row(y)})
}

// Rows returns the text of the rows, without trailing spaces and trailing empty rows.
func (s *Screen) Rows() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	var rows []string
	for y := range s.height {
		var b strings.Builder
		for x := 0; x < s.width; {
			c := s.cellLocked(x, y)
			if c.C == "" {
				b.WriteByte(' ')
			}
			b.WriteString(c.C)
			x += max(1, c.W)
		}
		rows = append(rows, strings.TrimRight(b.String(), " "))
	}
	for len(rows) > 0 && rows[len(rows)-1] == "" {
		rows = rows[:len(rows)-1]
	}
	return rows
}

// Text returns the rows of the screen joined by newlines.
func (s *Screen) Text() string { return strings.Join(s.Rows(), "\n") }
