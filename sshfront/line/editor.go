// Package line is the line editor of a chat in a terminal. It is a pure core: the caller feeds
// the bytes that a user types and gets actions, and the editor appends the bytes for the
// terminal to the caller's buffer, for a single write. The package knows nothing of SSH,
// connections, goroutines or time.
//
// The screen has two parts: the scrollback of finished lines and, below it, the live area.
// From top to bottom, the live area holds the newest line while it may still change, the lines
// that are not sent yet, one status row (if a status is set), and the prompt with the draft,
// wrapped over as many rows as it needs. The live area is never taller than the terminal, and
// takes less than half of one that is not small. It leaves no rows in the scrollback, except rows
// that a resize has moved out of reach. The editor never erases a finished line, whatever the
// terminal does when it is resized; resizeProbe explains how, and the one case that it cannot
// detect. An Editor must not be used by two goroutines at once.
//
// Ctrl-R opens a search in the history. While it is open, the editor shows a prompt of its
// own.
//
// The caller must help with two things. Without a clock, a lone Esc looks like the start of a
// control sequence: while PendingEsc reports true, call FlushEsc after about 50 ms without
// input. The terminal must be told to mark pasted text: send Begin first and End last. After a
// resize the editor asks the terminal for the cursor's position. The answer arrives with the
// typed bytes and is not treated as a key.
package line

import (
	"strings"
	"unicode/utf8"

	"moniker/sshfront/charset"
)

const (
	// AskBackground asks the terminal for its background colour. A terminal that does not know
	// the question shows nothing. An answer is emitted as a Background action, at any time.
	AskBackground = "\x1b]11;?\x1b\\"

	// Begin makes the terminal mark pasted text (bracketed paste). End undoes it.
	Begin = "\x1b[?2004h"
	End   = "\x1b[?2004l"

	// SaveTitle puts the window's title on the terminal's stack. RestoreTitle takes it back. It empties
	// the title first, for terminals without a stack.
	SaveTitle    = "\x1b[22;0t"
	RestoreTitle = "\x1b]0;\a\x1b[23;0t"

	// DefaultLimit is the maximum size of a draft in bytes, unless SetLimit sets another.
	DefaultLimit = 16 << 10

	maxWord  = 256    // maximum bytes of a word in a Complete action, and of a search query
	maxSpare = 1 << 9 // maximum capacity that an empty buffer keeps for reuse
)

// Kind says what an Action is about.
type Kind uint8

const (
	Enter      Kind = iota + 1 // Text is the line; the draft is now empty
	Interrupt                  // Ctrl-C; Text is the discarded draft
	EOF                        // Ctrl-D on an empty draft
	Complete                   // Tab: Text is the word before the cursor, Before the text before that word, Dir is 1, or -1 for Shift-Tab
	Clear                      // Ctrl-L; the caller usually answers with AppendClearScreen
	Overflow                   // the draft is full; further input is dropped until the draft gets shorter
	Recall                     // Up on an empty draft; the editor shows the newest line of history unless the caller sets a draft
	Garbled                    // Enter on a line that had invalid UTF-8; Text is its readable part; the draft is now empty
	Measured                   // the terminal's answer to AppendMeasure; see Wide and NotUTF8
	Background                 // the terminal's answer to AskBackground; Text is the colour, such as rgb:0000/0000/0000
	Go                         // Alt-A, or Alt-1 to Alt-9; Text is "a" or the digit; the draft stays
	Pick                       // Alt-Up, Alt-P and Ctrl-O, with Dir -1; Alt-Down and Alt-N, with Dir 1
	Escape                     // Esc, unless it has ended a search
)

// Action is a request to the caller that results from the typed bytes.
type Action struct {
	Kind   Kind
	Text   string
	Before string
	Dir    int
	Pasted bool // for Enter: the line begins with pasted text
}

// rowSource is a set of the ways in which a draft has got line breaks.
type rowSource uint8

const (
	typedRows rowSource = 1 << iota
	pastedRows
)

// Editor holds one draft, its history and the contents of the screen. The zero value is not
// usable: call New, NewDumb or NewPlain.
type Editor struct {
	plain      bool
	dumb       *dumbTerminal // set by NewDumb, else nil
	limit      int
	draft      []byte    // valid UTF-8 without control characters, except '\n' and '\t'
	cursor     int       // byte offset of the cursor in draft
	pastedHead bool      // the first character of draft was pasted
	rows       rowSource // where the rows of draft have come from
	overflowed bool      // Overflow was emitted, and the draft has not become shorter since
	killed     []byte    // text that Ctrl-K, Ctrl-U, Ctrl-W or Alt-D removed last; Ctrl-Y inserts it
	undoLog    undoLog
	dec        decoder
	charset    charset.Decoder // used by an editor of NewPlain
	history    history
	search     search
	draftSet   bool   // SetDraft was called after Recall was emitted
	replaced   uint32 // see Replaced
	completion completion
	measuring  bool // the terminal has not answered AppendMeasure
	notUTF8    bool // the terminal uses another character set
	screen     screen
}

// New returns an editor for a terminal of width by height cells. Zero means 80 by 24.
func New(width, height int) *Editor {
	e := &Editor{limit: DefaultLimit}
	e.screen.setSize(width, height)
	e.screen.dirty = changed
	return e
}

// NewPlain returns an editor for input that does not come from a terminal. It echoes nothing
// and sends no escape sequences. CR, LF and CRLF each count as one Enter. It reads UTF-8, and
// also UTF-16 if the text has a byte-order mark or is clearly UTF-16. Call the method End at
// the end of the input.
func NewPlain() *Editor {
	e := New(0, 0)
	e.plain = true
	return e
}

// SetLimit limits the draft to n bytes, at least 4. A longer draft is cut.
func (e *Editor) SetLimit(n int) {
	e.limit = max(n, utf8.UTFMax)
	if len(e.draft) > e.limit {
		e.SetDraft(e.Draft())
	}
}

// Draft returns the text after the prompt. A pasted line break is '\n'.
func (e *Editor) Draft() string { return string(e.draft) }

// Typed returns the draft. While a search is open, it returns the draft from before the
// search.
func (e *Editor) Typed() string {
	if e.search.draft != "" {
		return e.search.draft
	}
	return e.Draft()
}

// RowsTyped reports whether the user has begun the rows of the draft with keys, and has not pasted them.
// During the action Enter it is about the entered line.
func (e *Editor) RowsTyped() bool { return e.rows == typedRows }

// Blank reports whether the user has begun no line: the draft is empty, and no search is open.
func (e *Editor) Blank() bool { return len(e.draft) == 0 && !e.search.open }

// Replaced counts how often the whole draft was replaced: from the history, or by SetDraft.
func (e *Editor) Replaced() uint32 { return e.replaced }

// Cursor returns the byte offset of the cursor in Draft.
func (e *Editor) Cursor() int { return e.cursor }

// SetDraft replaces the draft by s, sanitised and cut to the limit, and moves the cursor to
// its end. The next Up shows the newest line of history.
func (e *Editor) SetDraft(s string) {
	e.draftSet = true
	e.acceptMatch()
	e.history.reset()
	e.replaceDraft(Sanitize(cut(s, 2*e.limit)))
}

// replaceDraft makes s the draft. s must be sanitised.
func (e *Editor) replaceDraft(s string) {
	e.replaced++
	e.replace(0, len(e.draft), cut(s, e.limit))
	e.cursor = len(e.draft)
	e.overflowed = false
	e.pastedHead = false
	e.rows = 0
}

// enter emits the draft as one line and adds it to the history.
func (e *Editor) enter(emit func(Action)) {
	if e.search.open && len(e.draft) == 0 && !e.dec.invalid {
		e.cancel() // nothing was found
		return
	}
	text := strings.TrimRight(Sanitize(string(e.draft)), "\n")
	kind := Enter
	if e.dec.invalid {
		kind, e.dec.invalid = Garbled, false
	} else {
		e.history.add(text)
	}
	e.endLine("")
	pasted := e.pastedHead
	e.clearDraft()
	emit(Action{Kind: kind, Text: text, Pasted: pasted})
	e.rows = 0
}

func (e *Editor) interrupt(emit func(Action)) {
	if e.search.open {
		e.cancel()
		return
	}
	text := e.Draft()
	e.dec.invalid = e.dec.invalid && e.plain
	e.endLine("^C")
	e.clearDraft()
	e.rows = 0
	emit(Action{Kind: Interrupt, Text: text})
}

// clearDraft empties the draft and ends any movement through the history.
func (e *Editor) clearDraft() {
	e.endModes()
	e.replace(0, len(e.draft), "")
	e.history.reset()
	e.undoLog, e.pastedHead = undoLog{}, false
	if cap(e.draft) > maxSpare {
		e.draft = nil
	}
}

// cut returns the longest prefix of s that has at most n bytes and only whole runes.
func cut(s string, n int) string {
	if len(s) <= n {
		return s
	}
	for n > 0 && !utf8.RuneStart(s[n]) {
		n--
	}
	return s[:n]
}
