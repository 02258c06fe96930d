// Package screen renders the output of one session and writes it to the client. It has no knowledge of rooms,
// nicknames, commands or the cluster.
//
// A Screen buffers finished lines until Flush passes them to its Outbox, together with the prompt. The outbox is
// bounded, because the session checks its size before adding more.
//
//	screen.go     lines, the prompt and terminal queries
//	presence.go   coalescing of joins and leaves into one line
//	reactions.go  coalescing of reactions into one line
//	scroll.go     tracking of the rows that are still visible
//	qrcode.go     QR codes in half blocks
//	notify.go     desktop notifications and the window title
//	prefs.go      the user's settings
//	terminal.go   terminal properties reported by the client
//	outbox.go     output that is waiting to be written
//	marks.go      read positions that accompany the output
//	shared.go     resources shared by all screens of a node
package screen

import (
	"cmp"
	"crypto/rand"
	"io"
	"time"

	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/sshfront/chat/clientkind"
	"moniker/sshfront/chat/record"
	"moniker/sshfront/terminal/line"
	"moniker/sshfront/text/fsmtime"
	"moniker/sshfront/text/render"
)

const (
	minBellInterval  = time.Second // minimum time between two bells
	rawMarkerCodeLen = 5           // length of the random code in the markers around raw text
)

// Screen renders the output of one session. Only the goroutine that runs the session may use it.
type Screen struct {
	Kind   clientkind.Kind
	Editor *line.Editor
	Out    *Outbox
	Prefs  Prefs
	Title  Title

	// Frame wraps the rendered output before it is sent. It is nil for ordinary SSH clients.
	Frame func(drawn []byte) []byte

	shared            *Shared
	term              *Terminal
	style             render.Style
	size              uint64 // value of Terminal.size at the last Resize
	height            int
	day               int64 // day of the last timestamped line
	backgroundQueried bool  // the terminal has been asked for its background colour
	clear             bool  // the next Flush clears the screen

	above       []byte // finished lines, to be printed above the prompt
	stderrLines []byte // finished lines for stderr
	marks       Marks  // read positions that apply once the lines are written

	scroll    scrollTracker
	presence  presenceLine
	reactions reactionGroup
	desktop   notifyThrottle
	unread    int       // unread messages in other places; the window title shows this number plus Title.Shown
	lastTitle string    // the window title that was set most recently
	lastBell  time.Time // when the bell last rang
	refused   bool      // a request from a client without a terminal was refused
}

// Output holds the writers and callbacks for a screen's output.
type Output struct {
	Out, Err io.Writer
	Drained  func() // called when the outbox has space again; must not block
	Stuck    func() // called whenever a write has been blocked for too long
}

// New returns the screen of a terminal, with the settings of its user.
func New(shared *Shared, kind clientkind.Kind, term *Terminal, to Output, prefs profile.Row) *Screen {
	s := &Screen{Kind: kind, shared: shared, term: term, Out: newOutbox(shared, to.Out, to.Err, to.Drained, to.Stuck)}
	width, height := term.Cells()
	switch {
	case !term.PTY:
		s.Editor, width = line.NewPlain(), 0
	case term.Dumb():
		s.Editor = line.NewDumb()
		s.Editor.Resize(width, height)
		width = 0 // disable wrapping, because the terminal wraps long lines by itself
	default:
		s.Editor = line.New(width, height)
		if term.family() == "tmux" {
			s.Editor.ExpectRewrap()
		}
		s.above = append(s.above, line.Begin...)
	}
	s.style = render.Style{Width: width, Few: term.hasFewColors(), Wide: term.mayDrawAmbiguousWide(),
		Ground: term.defaultBackground(), CRLF: term.PTY, Reader: shared.reader}
	s.SetPrefs(prefs)
	s.resetCurrentDay()
	return s
}

// IsDumb reports whether the client lacks support for cursor movement.
func (s *Screen) IsDumb() bool { return s.term.Dumb() }

// Text translates an English format string into the user's language and formats it. See lang.Lang.Text.
func (s *Screen) Text(english string, args ...any) string { return s.Prefs.Lang.Text(english, args...) }

// ShowResponse shows the response to a command. It does nothing if text is empty.
func (s *Screen) ShowResponse(text string) {
	if text != "" {
		s.flushCoalescedLines()
		s.above = render.Text(s.above, s.style, text)
	}
}

// ShowHint shows supplementary information. If the client has no terminal, the text goes to stderr.
func (s *Screen) ShowHint(text string) {
	if !s.Kind.HasPrompt() {
		s.stderrLines = render.Text(s.stderrLines, s.style, text)
	} else {
		s.ShowResponse(text)
	}
}

// ShowRefusal shows why a request was refused. If the client has no terminal, the text goes to stderr and the refusal
// is recorded for the exit status.
func (s *Screen) ShowRefusal(text string) {
	s.refused = !s.Kind.HasPrompt()
	s.ShowHint(text)
}

// ShowUnsent shows the refusal of a message. At a terminal, it stands out from other responses.
func (s *Screen) ShowUnsent(text string) {
	if !s.Kind.IsTerminal() {
		s.ShowRefusal(text)
		return
	}
	s.flushCoalescedLines()
	s.above = render.Warning(s.above, s.style, text)
}

// HadRefusal reports whether a request from a client without a terminal was refused. The session reflects this in its
// exit status.
func (s *Screen) HadRefusal() bool { return s.refused }

// ShowSystem shows a server message with the current time. It does nothing if text is empty.
func (s *Screen) ShowSystem(text string, isWarning bool) {
	if text != "" {
		s.ShowSystemAt(fsmtime.FromTime(s.shared.now()), text, isWarning)
	}
}

// ShowSystemAt shows a server message with the given time.
func (s *Screen) ShowSystemAt(at id.Wall, text string, isWarning bool) {
	s.flushCoalescedLines()
	clock := s.timestampLine(at)
	s.above = render.System(s.above, s.style, clock, text, isWarning)
}

// ShowMarker shows a horizontal rule with a label.
func (s *Screen) ShowMarker(text string) {
	s.flushCoalescedLines()
	s.above = render.Marker(s.above, s.style, text)
}

// ShowRaw shows a message exactly as it was typed, between two markers. Both markers contain a random code, so that
// the message text cannot imitate the closing marker.
func (s *Screen) ShowRaw(name string, at id.Wall, text string) {
	code := rand.Text()[:rawMarkerCodeLen]
	s.ShowMarker(s.Text("%s at %s, as typed, up to the mark %s", name, s.FormatTime(at), code))
	s.above = render.Raw(s.above, s.style, text)
	s.ShowMarker(code)
}

// Excerpt returns as much of a message as fits into a number of cells.
func (s *Screen) Excerpt(text string, cells int) string { return s.style.Excerpt(text, cells) }

// Message is a chat message prepared for display to one user.
type Message struct {
	render.Said
	At        id.Wall
	Reader    string   // nickname of the user who sees the message
	Own       bool     // the reader is the author
	Mentioned bool     // the message mentions the reader
	Bold      []string // search matches to highlight
	ID        id.Event
	Fold      bool // a terminal shows only a few rows of a long message
}

// ShowMessage renders a chat message above the prompt.
func (s *Screen) ShowMessage(m *Message) {
	s.flushCoalescedLines()
	if s.above == nil {
		s.above = s.shared.buffers.get()
	}
	m.Clock = s.timestampLine(m.At)
	s.above = s.appendMessage(s.above, m)
}

// appendMessage appends the rows of a message, whose clock is set, to dst.
func (s *Screen) appendMessage(dst []byte, m *Message) []byte {
	sign := byte(' ')
	if m.Mentioned {
		sign = '>'
	}
	s.style.Nick, s.style.Words = m.Reader, m.Bold
	if m.Fold && s.Kind.IsTerminal() {
		dst = render.Abridged(dst, &s.style, m.Said, sign, m.Own, func(hidden int) string {
			return s.Text("%d more rows: /raw %s", hidden, record.ID(m.ID).String())
		})
	} else {
		dst = s.shared.renderCache.Message(dst, &s.style, m.Said, sign, m.Own)
	}
	s.style.Words = nil
	return dst
}

// RingBell rings the bell for a message from another user, if the settings allow it. addressed is true for a mention
// or a direct message.
func (s *Screen) RingBell(addressed bool) {
	if !addressed && s.Prefs.bell != profile.On {
		return // Return before reading the clock, because most messages ring no bell.
	}
	if s.Kind.HasPrompt() && s.Prefs.shouldRingBell(addressed, time.Since(s.lastBell)) {
		s.lastBell = time.Now()
		s.above = append(s.above, '\a')
	}
}

// MarkRead records that a place is read up to the given event once the buffered lines have been written.
func (s *Screen) MarkRead(place string, at id.Event) { s.marks = s.marks.WithReadPosition(place, at) }

// DropReadMarks discards the read positions that the client has not acknowledged yet.
func (s *Screen) DropReadMarks() {
	s.marks = nil
	s.Out.dropReadMarks()
}

// PendingBytes returns the size of the finished lines that have not been flushed yet.
func (s *Screen) PendingBytes() int { return len(s.above) }

// Clear makes the next Flush clear the screen.
func (s *Screen) Clear() { s.clear = true }

// Flush passes the buffered lines and any changes to the prompt to the outbox.
func (s *Screen) Flush() {
	if s.presence.changed {
		s.showPresenceLine()
	}
	buffers := &s.shared.buffers
	buf := buffers.get()
	if s.clear {
		s.clear = false
		s.scroll.invalidateDrawnRows()
		buf = s.Editor.AppendClearScreen(buf)
	}
	buf = s.appendTitle(s.Editor.AppendRedraw(buf, s.above))
	s.updateScrollAfterDraw(buf)
	buffers.put(s.above)
	s.above = nil
	if s.Frame != nil {
		buf = s.Frame(buf)
	}
	if len(buf)+len(s.stderrLines) == 0 {
		buffers.put(buf)
		s.Out.AddReadMarks(s.marks) // A keystroke can mark messages as read without producing output.
		s.marks = s.marks[:0]
		return
	}
	s.Out.put(buf, s.stderrLines, s.marks)
	s.stderrLines, s.marks = nil, s.marks[:0]
}

// Close removes the prompt, writes the remaining lines followed by the trailer bytes, and waits for the writes to
// finish.
func (s *Screen) Close(trailer []byte) {
	s.flushCoalescedLines()
	last := append(s.Editor.AppendClear(s.shared.buffers.get()), s.above...)
	if !s.IsDumb() {
		last = append(s.appendTitleRestore(last), line.End...)
	}
	if s.Frame != nil {
		last = s.Frame(last)
	}
	s.Out.put(append(last, trailer...), s.stderrLines, s.marks)
	s.Out.close()
}

// CloseWithoutFlush writes only the trailer bytes and waits for the writes to finish. Output buffered since the last
// Flush is discarded.
func (s *Screen) CloseWithoutFlush(trailer []byte) {
	s.Out.put(trailer, nil, nil)
	s.Out.close()
}

// timestampLine returns the timestamp for a new line. If the date differs from that of the previous line, it first
// shows a date marker.
func (s *Screen) timestampLine(at id.Wall) string {
	t := fsmtime.ToTime(at)
	text, day := s.shared.renderCache.Stamp(&s.style, t)
	if day != s.day {
		s.day = day
		s.ShowMarker(s.style.DayName(t, s.shared.now()))
	}
	return text
}

// resetCurrentDay sets the day of the last line to today, so that today's lines get no date marker.
func (s *Screen) resetCurrentDay() { s.day = s.style.Day(s.shared.now()) }

// FormatTime formats a time for use in a sentence.
func (s *Screen) FormatTime(at id.Wall) string {
	return s.style.Clock(fsmtime.ToTime(at), s.shared.now())
}

// Now returns the time in the user's time zone.
func (s *Screen) Now() time.Time { return s.shared.now().In(cmp.Or(s.style.Zone, time.UTC)) }

// Zone returns the name of the user's time zone.
func (s *Screen) Zone() string {
	if z := s.style.Zone; z != nil {
		return z.String()
	}
	return "UTC"
}

// Columns returns the maximum width of a response in cells, or 0 if there is no terminal. A dumb terminal wraps
// ordinary text by itself, but still gets a width so that tables can be laid out to fit.
func (s *Screen) Columns() int {
	if !s.Kind.HasPrompt() || !s.IsDumb() {
		return s.style.Width
	}
	width, _ := s.term.Cells()
	return max(width-1, 1) // Some dumb terminals wrap a row that fills the last column.
}

// Resize adapts the screen to the current size of the terminal.
func (s *Screen) Resize() {
	size := s.term.size.Load()
	if size == s.size || !s.term.PTY {
		return
	}
	s.size = size
	if width, height := s.term.Cells(); width != s.style.Width || height != s.height {
		s.height = height
		if !s.IsDumb() { // A dumb terminal wraps by itself, but its rows are counted too.
			s.style.Width = width
		}
		s.scroll.invalidateDrawnRows()
		s.Editor.Resize(width, height)
		s.showPresenceLine()
	}
}

// QueryBackground asks the terminal for its background colour, at most once. The session must last long enough to
// read the response, which would otherwise end up in the user's shell.
func (s *Screen) QueryBackground() {
	if s.backgroundQueried || s.style.Ground != render.Unknown || !s.style.Color || !s.term.toleratesBackgroundQuery() {
		return
	}
	s.backgroundQueried = true
	s.above = append(s.above, line.AskBackground...)
}

// SetBackground records the background colour that the terminal reported. Earlier output is not redrawn, because its
// colours are readable on any background.
func (s *Screen) SetBackground(color string) {
	if s.backgroundQueried {
		s.style.Ground = render.GroundOf(color)
	}
}

// ProbeCharWidths asks the terminal how wide it draws characters. The response arrives after the login has begun.
func (s *Screen) ProbeCharWidths() { s.above = s.Editor.AppendMeasure(s.above) }

// ApplyCharWidths applies the terminal's response to ProbeCharWidths. Earlier output is not redrawn.
func (s *Screen) ApplyCharWidths() { s.style.Wide = s.Editor.Wide() }
