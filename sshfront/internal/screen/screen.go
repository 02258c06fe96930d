// Package screen draws what one session shows, and writes it to the client. It knows nothing of
// rooms, names, commands or the cluster.
//
// Finished lines gather in a Screen until Flush hands them to its Outbox, together with the prompt.
// The outbox is bounded, because the session asks it before it adds more.
//
//	screen.go     lines, the prompt and the questions to the terminal
//	presence.go   joins and leaves share a line; reactions.go: so do reactions
//	scroll.go     which rows are still on the screen
//	notify.go     notifications on the desktop, and the window's title
//	prefs.go      the user's settings
//	terminal.go   what a client says about its terminal
//	outbox.go     what waits to be written; marks.go: what has been read once it is
//	shared.go     what all screens of a node share
package screen

import (
	"cmp"
	"crypto/rand"
	"io"
	"time"

	"moniker/fsm/id"
	"moniker/fsm/profile"
	"moniker/sshfront/fsmtime"
	"moniker/sshfront/line"
	"moniker/sshfront/render"
)

const (
	bellPause = time.Second // at least, from one bell to the next
	rawCode   = 5           // characters of the code around a raw text
)

// Screen belongs to the goroutine that runs its session.
type Screen struct {
	Editor *line.Editor
	Out    *Outbox
	Prefs  Prefs
	Title  Title

	// Frame returns what the client gets instead of what is drawn. It is nil for ordinary clients.
	Frame func(drawn []byte) []byte

	shared *Shared
	term   *Terminal
	style  render.Style
	size   uint64 // of the terminal, as it was when it was last looked at
	height int
	day    int64 // of the last line that has a clock
	asked  bool  // the terminal, for its background
	clear  bool  // the screen is to be cleared

	above []byte // finished lines
	aside []byte // likewise, for stderr
	marks Marks  // what has been read once they are written

	scroll    scroll
	presence  presenceLine
	reactions reactions
	desktop   desktop
	unread    int       // what the title counts beside Title.Shown
	titled    string    // the title that this screen has set last
	rung      time.Time // when the bell last rang
	refused   bool      // something, to a program
}

// Output is where a screen writes.
type Output struct {
	Out, Err io.Writer
	Drained  func() // is called when the outbox has room again; does not block
	Stuck    func() // is called each time that a write has been stuck for too long
}

// New returns the screen of a terminal, with the settings of its user.
func New(shared *Shared, term *Terminal, to Output, prefs profile.Row) *Screen {
	s := &Screen{shared: shared, term: term, Out: newOutbox(shared, to.Out, to.Err, to.Drained, to.Stuck)}
	width, height := term.Cells()
	switch {
	case !term.PTY:
		s.Editor, width = line.NewPlain(), 0
	case term.Dumb():
		s.Editor = line.NewDumb()
		s.Editor.Resize(width, height)
		width = 0 // the terminal wraps by itself
	default:
		s.Editor = line.New(width, height)
		if term.family() == "tmux" {
			s.Editor.ExpectRewrap()
		}
		s.above = append(s.above, line.Begin...)
	}
	s.style = render.Style{Width: width, Few: term.few(), Wide: term.wide(), Ground: term.ground(), CRLF: term.PTY, Reader: shared.reader}
	s.SetPrefs(prefs)
	s.today()
	return s
}

// Plain reports whether there is no terminal, but a program that writes and reads.
func (s *Screen) Plain() bool { return !s.term.PTY }

// Dumb reports whether the cursor cannot be moved.
func (s *Screen) Dumb() bool { return s.term.Dumb() }

// Text returns an English sentence in the language of the user. See lang.Lang.Text.
func (s *Screen) Text(english string, args ...any) string { return s.Prefs.Lang.Text(english, args...) }

// Answer shows the answer to a command, unless it is "".
func (s *Screen) Answer(text string) {
	if text != "" {
		s.finishGathered()
		s.above = render.Text(s.above, s.style, text)
	}
}

// Hint shows what is worth knowing beside an answer. Without a terminal it goes to stderr.
func (s *Screen) Hint(text string) {
	if s.Plain() {
		s.aside = render.Text(s.aside, s.style, text)
	} else {
		s.Answer(text)
	}
}

// Refuse shows why something is not done.
func (s *Screen) Refuse(text string) {
	s.refused = s.Plain()
	s.Hint(text)
}

// Refused reports whether a program was refused something. It learns that by the exit status.
func (s *Screen) Refused() bool { return s.refused }

// System shows a message of the server with a clock, unless it is "".
func (s *Screen) System(text string, trouble bool) {
	if text != "" {
		s.SystemAt(fsmtime.FromTime(s.shared.now()), text, trouble)
	}
}

// SystemAt is System for what happened at another time.
func (s *Screen) SystemAt(at id.Wall, text string, trouble bool) {
	s.finishGathered()
	clock := s.stamp(at)
	s.above = render.System(s.above, s.style, clock, text, trouble)
}

// Marker shows a line across the screen.
func (s *Screen) Marker(text string) {
	s.finishGathered()
	s.above = render.Marker(s.above, s.style, text)
}

// Raw shows a message as it was typed. Its text could imitate the marker below it, so both markers have
// a code that the author cannot know.
func (s *Screen) Raw(name string, at id.Wall, text string) {
	code := rand.Text()[:rawCode]
	s.Marker(s.Text("%s at %s, as typed, up to the mark %s", name, s.Clock(at), code))
	s.above = render.Raw(s.above, s.style, text)
	s.Marker(code)
}

// Excerpt returns as much of a message as fits into a number of cells.
func (s *Screen) Excerpt(text string, cells int) string { return s.style.Excerpt(text, cells) }

// Message is a message as one reader sees it.
type Message struct {
	render.Said
	At        id.Wall
	Reader    string   // the reader's name
	Own       bool     // the reader wrote it
	Mentioned bool     // it mentions the reader
	Bold      []string // words that a search has found
}

// Message shows a message.
func (s *Screen) Message(m *Message) {
	s.finishGathered()
	if s.above == nil {
		s.above = s.shared.buffers.take()
	}
	sign := byte(' ')
	if m.Mentioned {
		sign = '>'
	}
	m.Clock = s.stamp(m.At)
	s.style.Name, s.style.Words = m.Reader, m.Bold
	s.above = s.shared.drawn.Message(s.above, &s.style, m.Said, sign, m.Own)
	s.style.Words = nil
}

// Ring rings the bell for a message of another user, if the settings say so. mine reports that
// the message mentions the reader or is private.
func (s *Screen) Ring(mine bool) {
	if !mine && s.Prefs.bell != profile.On {
		return // so it is with most messages, and the clock need not be read
	}
	if !s.Plain() && s.Prefs.rings(mine, time.Since(s.rung)) {
		s.rung = time.Now()
		s.above = append(s.above, '\a')
	}
}

// MarkRead records that a place is read up to an event once the present lines are written.
func (s *Screen) MarkRead(place string, at id.Event) { s.marks = s.marks.With(place, at) }

// DropMarks forgets the read positions that wait for the client's confirmation.
func (s *Screen) DropMarks() {
	s.marks = nil
	s.Out.dropMarks()
}

// Pending returns how many bytes of finished lines wait for Flush.
func (s *Screen) Pending() int { return len(s.above) }

// Clear makes the next Flush clear the screen.
func (s *Screen) Clear() { s.clear = true }

// Flush hands to the outbox what has changed.
func (s *Screen) Flush() {
	if s.presence.changed {
		s.showPresenceLine()
	}
	buffers := &s.shared.buffers
	buf := buffers.take()
	if s.clear {
		s.clear = false
		s.scroll.loseRows()
		buf = s.Editor.AppendClearScreen(buf)
	}
	buf = s.appendTitle(s.Editor.AppendRedraw(buf, s.above))
	s.scrolled()
	buffers.give(s.above)
	s.above = nil
	if s.Frame != nil {
		buf = s.Frame(buf)
	}
	if len(buf)+len(s.aside) == 0 {
		buffers.give(buf)
		s.Out.AddMarks(s.marks) // a key can read messages and draw nothing
		s.marks = s.marks[:0]
		return
	}
	s.Out.put(buf, s.aside, s.marks)
	s.aside, s.marks = nil, s.marks[:0]
}

// Close removes the prompt, writes the last lines and then trailer, and waits for the writer.
func (s *Screen) Close(trailer []byte) {
	s.finishGathered()
	last := append(s.Editor.AppendClear(s.shared.buffers.take()), s.above...)
	if !s.Dumb() {
		last = append(s.appendOldTitle(last), line.End...)
	}
	if s.Frame != nil {
		last = s.Frame(last)
	}
	s.Out.put(append(last, trailer...), s.aside, s.marks)
	s.Out.close()
}

// Abandon is Close without what has changed since the last Flush.
func (s *Screen) Abandon(trailer []byte) {
	s.Out.put(trailer, nil, nil)
	s.Out.close()
}

// stamp returns the clock before a line. The first line of another day than that of the line
// before is shown below a marker with the date.
func (s *Screen) stamp(at id.Wall) string {
	t := fsmtime.ToTime(at)
	text, day := s.shared.drawn.Stamp(&s.style, t)
	if day != s.day {
		s.day = day
		s.Marker(s.style.DayName(t, s.shared.now()))
	}
	return text
}

// today makes this day the one that needs no marker.
func (s *Screen) today() { s.day = s.style.Day(s.shared.now()) }

// Clock returns a time for use in a sentence.
func (s *Screen) Clock(at id.Wall) string {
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

// Columns returns how many cells a row of an answer may have, or 0 without a terminal. A dumb
// terminal wraps text by itself, but a table must not be wrapped.
func (s *Screen) Columns() int {
	if s.Plain() || !s.Dumb() {
		return s.style.Width
	}
	width, _ := s.term.Cells()
	return max(width-1, 1) // some of them wrap a full row
}

// Resize follows the size of the terminal.
func (s *Screen) Resize() {
	size := s.term.size.Load()
	if size == s.size || s.Dumb() {
		return
	}
	s.size = size
	if width, height := s.term.Cells(); width != s.style.Width || height != s.height {
		s.style.Width, s.height = width, height
		s.scroll.loseRows()
		s.Editor.Resize(width, height)
		s.showPresenceLine()
	}
}

// AskBackground asks the terminal once for its background. The session must last long enough
// for the answer, which the user's shell would get otherwise.
func (s *Screen) AskBackground() {
	if s.asked || s.style.Ground != render.Unknown || !s.style.Color || !s.term.reportsBackground() {
		return
	}
	s.asked = true
	s.above = append(s.above, line.AskBackground...)
}

// SetBackground takes the answer. What is on the screen stays, because its colours are readable on
// any background.
func (s *Screen) SetBackground(color string) {
	if s.asked {
		s.style.Ground = render.GroundOf(color)
	}
}

// Measure asks the terminal how it draws text. The answer arrives after the login has begun.
func (s *Screen) Measure() { s.above = s.Editor.AppendMeasure(s.above) }

// Measured takes the answer. What is on the screen stays.
func (s *Screen) Measured() { s.style.Wide = s.Editor.Wide() }
