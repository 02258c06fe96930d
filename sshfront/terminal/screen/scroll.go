package screen

import (
	"bytes"

	"moniker/sshfront/text/fsmtime"
	"moniker/sshfront/text/render"
)

// Row is the sequence number of a row of terminal output. The zero Row counts as scrolled off the screen.
type Row int64

// scrollTracker tracks which rows are still on the screen. It counts rows only while a tracked message is visible, so
// that most lines incur no cost.
type scrollTracker struct {
	last        Row // the last row counted so far
	counted     int // number of bytes of Screen.above that have been counted
	flushed     Row // the last row that was handed to the outbox
	scrolledOff Row // the last row that has left the screen
	tracked     Row // the last row returned by ShowTrackedMessage
}

// ShowTrackedMessage shows a message and returns the row that must be on the screen for the message to count as
// visible. That row is normally the message's first row. A message taller than half the screen uses a later row,
// because its first row may scroll away every time it is printed.
func (s *Screen) ShowTrackedMessage(m *Message) Row {
	s.flushCoalescedLines()
	s.countRows()
	first := s.scroll.last + 1
	s.scroll.tracked = first
	s.ShowMessage(m)
	s.countRows()
	_, height := s.term.Cells()
	s.scroll.tracked = max(first, s.scroll.last-Row(height/2))
	return s.scroll.tracked
}

// IsRowFlushed reports whether a row was handed to the outbox.
func (s *Screen) IsRowFlushed(r Row) bool { return r <= s.scroll.flushed }

// IsRowVisible reports whether a row is known to be on the screen as of the last Flush. It always returns true if
// there is no terminal.
func (s *Screen) IsRowVisible(r Row) bool { return !s.Kind.HasPrompt() || r > s.scroll.scrolledOff }

// WillRowBeVisible reports whether r will still be on the screen after the next Flush, if the given number of rows is
// added first.
func (s *Screen) WillRowBeVisible(r Row, added int) bool {
	s.countRows()
	return s.IsRowVisible(r) && (!s.Kind.HasPrompt() || r > s.lastOffscreenRow()+Row(added))
}

// ResponseRows returns the number of rows that ShowResponse adds for a text.
func (s *Screen) ResponseRows(text string) int {
	if text == "" {
		return 0
	}
	return s.Editor.Rows(render.Text(nil, s.style, text))
}

// MessageRows returns the maximum number of rows that ShowMessage adds for a message.
func (s *Screen) MessageRows(m *Message) int {
	clock, day := s.shared.renderCache.Stamp(&s.style, fsmtime.ToTime(m.At))
	m.Clock = clock
	rows := s.Editor.Rows(s.appendMessage(nil, m))
	if day != s.day {
		rows += 2 // A date may stand above the message, and another above the next one.
	}
	return rows
}

// countRows counts the finished lines that were added since its last call.
func (s *Screen) countRows() {
	if c := &s.scroll; c.tracked > c.scrolledOff {
		c.last += Row(s.Editor.Rows(s.above[c.counted:]))
	}
	s.scroll.counted = len(s.above)
}

// lastOffscreenRow returns the last row that later output and the editor's live area have pushed off the screen.
func (s *Screen) lastOffscreenRow() Row {
	_, height := s.term.Cells()
	return s.scroll.last + Row(s.Editor.LiveRows()-height)
}

// updateScrollAfterDraw updates the scroll position after the finished lines and the editor's live area have been
// drawn as output.
func (s *Screen) updateScrollAfterDraw(output []byte) {
	s.countRows()
	c := &s.scroll
	if s.IsDumb() { // A dumb terminal also keeps each entered line, and each draft that output has interrupted.
		c.last += Row(bytes.Count(output, []byte("\n")) - bytes.Count(s.above, []byte("\n")))
	}
	c.counted, c.flushed = 0, c.last
	c.scrolledOff = max(c.scrolledOff, s.lastOffscreenRow())
}

// invalidateDrawnRows treats all rows drawn so far as no longer visible, because the screen cannot know where they are.
// A message that waits to be seen is then printed again.
func (s *scrollTracker) invalidateDrawnRows() { s.scrolledOff = max(s.scrolledOff, s.flushed) }
