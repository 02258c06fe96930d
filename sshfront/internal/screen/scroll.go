package screen

// Row is the number of a row of the terminal. Zero is a row that has scrolled away.
type Row int64

// scroll follows which rows are still on the screen. It counts only while a row that a caller has asked for
// is there, so most lines cost nothing.
type scroll struct {
	last    Row // the last row of the finished lines that are counted
	counted int // how many bytes of Screen.above those are
	flushed Row // the last row that was handed to the outbox
	gone    Row // the last row that has left the screen
	tracked Row // the last row that a caller has got
}

// TrackedMessage shows a message, and returns the row that stands for it. That is its first row, unless it takes more
// than half of the screen: printing such a message again would not show more of it.
func (s *Screen) TrackedMessage(m *Message) Row {
	s.finishGathered()
	s.countRows()
	first := s.scroll.last + 1
	s.scroll.tracked = first
	s.Message(m)
	s.countRows()
	_, height := s.term.Cells()
	s.scroll.tracked = max(first, s.scroll.last-Row(height/2))
	return s.scroll.tracked
}

// Flushed reports whether a row was handed to the outbox.
func (s *Screen) Flushed(r Row) bool { return r <= s.scroll.flushed }

// Shows reports whether a row was surely on the screen after the last Flush. Nothing scrolls without a terminal.
func (s *Screen) Shows(r Row) bool { return s.Plain() || r > s.scroll.gone }

// WillShow reports whether a row will be on the screen after the next Flush, if so many rows are added.
func (s *Screen) WillShow(r Row, added int) bool {
	s.countRows()
	return s.Shows(r) && (s.Plain() || r > s.pushedOut()+Row(added))
}

// countRows counts the finished lines that were added since its last call.
func (s *Screen) countRows() {
	if c := &s.scroll; c.tracked > c.gone {
		c.last += Row(s.Editor.Rows(s.above[c.counted:]))
	}
	s.scroll.counted = len(s.above)
}

// pushedOut returns the last row that does not fit on the screen above the later rows and the live area.
func (s *Screen) pushedOut() Row {
	_, height := s.term.Cells()
	return s.scroll.last + Row(s.Editor.LiveRows()-height)
}

// scrolled records that the finished lines and the live area are drawn.
func (s *Screen) scrolled() {
	s.countRows()
	c := &s.scroll
	c.counted, c.flushed = 0, c.last
	c.gone = max(c.gone, s.pushedOut())
}

// loseRows records that the rows which were drawn may have left the screen.
func (c *scroll) loseRows() { c.gone = max(c.gone, c.flushed) }
