package typists

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
	"unicode/utf8"

	"moniker/test/support/rig"
)

const (
	scrollWidth  = 120
	scrollHeight = 24
)

var (
	controlPattern = regexp.MustCompile(`^\x1b(?:\[([0-9;?]*)([@-~])|([78])|\][^\a\x1b]*(?:\a|\x1b\\))`)
	promptPattern  = regexp.MustCompile(`^([#@]\S+)(?: \(\S+\))? \S+>(?: (.*))?$`)
	headingPattern = regexp.MustCompile(`^(?:#\S+ on n\d|Back in #|DM with (\w+))`)
	directPattern  = regexp.MustCompile(`^\d\d:\d\d.*?\[(to )?(\w+)[^\]]*\]`)
	timedPattern   = regexp.MustCompile(`^\d\d:\d\d`)
	// routinePattern matches ordinary screen rows, such as messages, prompts and headings. It does not match notices
	// about whether a text was sent.
	routinePattern = regexp.MustCompile(`^(?:$| |--|\d\d:\d\d|m\d{3}x|[#@]\S+ \S+>|#\S+ on n\d|Back in #|DM with|Welcome)`)
)

// scrollScreen emulates a terminal with scrollback and records when each row was drawn. It supports only single-width
// characters. It exists because rig.Screen would dominate the run time.
type scrollScreen struct {
	model   terminalModel
	answers chan<- []byte // receives the terminal's replies to queries, which become its input
	cooked  bool          // a line feed implies a carriage return

	mu      sync.Mutex
	output  []byte
	drawn   int // number of output bytes already drawn
	checked int // number of output bytes already returned by takeNewOutput
	rows    []scrollRow
	x, y    int
	top     int // the first row that has not scrolled away

	width, height  int
	savedX, savedY int
}

type scrollRow struct {
	cells []rune
	at    time.Time
	below []rune // the next row; set by lastRows
}

func (r scrollRow) String() string { return strings.TrimRight(string(r.cells), " ") }

func (s *scrollScreen) Write(p []byte) (int, error) {
	s.mu.Lock()
	s.output = append(s.output, p...)
	answer := ""
	for utf8.FullRune(s.output[s.drawn:]) {
		r, size := utf8.DecodeRune(s.output[s.drawn:])
		if r != '\x1b' {
			s.drawLocked(r)
			s.drawn += size
			continue
		}
		m := controlPattern.FindSubmatch(s.output[s.drawn:])
		if m == nil {
			break
		}
		n, _ := strconv.Atoi(string(m[1])) // zero if the parameter is omitted
		answer += s.applyControlSequenceLocked(string(m[2])+string(m[3]), max(n, 1))
		s.drawn += len(m[0])
	}
	s.mu.Unlock()
	if answer != "" && s.model.reportsCursor {
		s.answers <- []byte(answer)
	}
	return len(p), nil
}

func (s *scrollScreen) cursorRowLocked() *scrollRow {
	for len(s.rows) <= s.y {
		s.rows = append(s.rows, scrollRow{})
	}
	return &s.rows[s.y]
}

func (s *scrollScreen) drawLocked(r rune) {
	switch r {
	case '\a':
	case '\b':
		s.x = max(0, s.x-1)
	case '\r':
		s.x = 0
	case '\n':
		s.y++
		if s.cooked {
			s.x = 0
		}
	default:
		if s.x == s.width {
			s.x, s.y = 0, s.y+1
		}
		row := s.cursorRowLocked()
		for len(row.cells) <= s.x {
			row.cells = append(row.cells, ' ')
		}
		row.cells[s.x], row.at = r, time.Now()
		s.x++
	}
	s.top = max(s.top, s.y+1-s.height)
}

func (s *scrollScreen) applyControlSequenceLocked(final string, n int) (answer string) {
	switch final {
	case "A":
		s.y = max(s.top, s.y-n)
	case "B":
		s.y += n
	case "C":
		s.x = min(s.width-1, s.x+n)
	case "D":
		s.x = max(0, s.x-n)
	case "7":
		s.savedX, s.savedY = s.x, s.y
	case "8":
		s.x, s.y = s.savedX, s.savedY
	case "H":
		s.x, s.y = 0, s.top
	case "J", "K":
		row := s.cursorRowLocked()
		row.cells = row.cells[:min(s.x, len(row.cells))]
		if final == "J" {
			s.rows = s.rows[:s.y+1]
		}
	case "n":
		return fmt.Sprintf("\x1b[%d;%dR", s.y-s.top+1, s.x+1)
	}
	return ""
}

func (s *scrollScreen) size() (width, height int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.width, s.height
}

// resize cuts off the rows that become too long, as xterm does.
func (s *scrollScreen) resize(width, height int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.width, s.height = width, height
	s.x, s.top = min(s.x, width-1), max(s.top, s.y+1-height)
	for i, row := range s.rows {
		s.rows[i].cells = row.cells[:min(width, len(row.cells))]
	}
}

// takeNewOutput returns the output since the last call.
func (s *scrollScreen) takeNewOutput() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	from := s.checked
	s.checked = len(s.output)
	return string(s.output[from:])
}

// lastRows returns copies of up to n rows, bottom row first.
func (s *scrollScreen) lastRows(n int) []scrollRow {
	s.mu.Lock()
	defer s.mu.Unlock()
	rows := slices.Clone(s.rows[max(0, len(s.rows)-n):])
	slices.Reverse(rows)
	for i := range rows {
		rows[i].cells = slices.Clone(rows[i].cells)
	}
	for i := 1; i < len(rows); i++ {
		rows[i].below = rows[i-1].cells
	}
	return rows
}

func (s *scrollScreen) visibleRows() []scrollRow {
	s.mu.Lock()
	n := max(0, len(s.rows)-s.top)
	s.mu.Unlock()
	return s.lastRows(n)
}

func (s *scrollScreen) scrollback() []scrollRow { return s.lastRows(1 << 20) }

func (s *scrollScreen) String() string {
	var rows []string
	for _, row := range slices.Backward(s.visibleRows()) {
		rows = append(rows, row.String())
	}
	return strings.TrimRight(strings.Join(rows, "\n"), "\n")
}

// shownPrompt is the prompt as parsed from the bottom of a screen.
type shownPrompt struct {
	place        string // empty if there is no prompt
	draft        string
	hasSelection bool
}

func (s *scrollScreen) prompt() shownPrompt {
	rows := s.visibleRows()
	below := ""
	for i, row := range rows[:max(0, len(rows)-1)] {
		above := rows[i+1].String()
		if m := promptPattern.FindStringSubmatch(row.String()); m != nil {
			return shownPrompt{m[1], m[2] + below, strings.HasPrefix(above, " ") && strings.Contains(above, "(Esc")}
		}
		if !strings.HasSuffix(above, "⏎") {
			break
		}
		below = row.String() + below
	}
	return shownPrompt{}
}

// hasNoticeSince reports whether a notice to the user was drawn at or after t.
func (s *scrollScreen) hasNoticeSince(t time.Time) bool {
	return slices.ContainsFunc(s.scrollback(), func(row scrollRow) bool {
		return !row.at.Before(t) && !routinePattern.MatchString(row.String())
	})
}

// hasResponseSince reports whether a notice or the heading of a place was drawn at or after t.
func (s *scrollScreen) hasResponseSince(t time.Time) bool {
	return s.hasNoticeSince(t) || slices.ContainsFunc(s.visibleRows(), func(row scrollRow) bool {
		return !row.at.Before(t) && headingPattern.MatchString(row.String())
	})
}

// compareWithFullEmulator checks that rig.Screen draws the same output in the same way.
func (s *scrollScreen) compareWithFullEmulator(t *testing.T) {
	full := rig.NewScreen(s.size())
	defer full.Close()
	if _, err := full.Write([]byte(strings.ReplaceAll(string(s.output), "\x1b[6n", ""))); err != nil {
		t.Fatal(err)
	}
	if !strings.HasSuffix(s.String(), full.Text()) {
		t.Errorf("the screen is\n%s\nand that of rig.Screen is\n%s", s, full.Text())
	}
}
