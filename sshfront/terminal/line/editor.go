// Package line implements the line editor of the terminal chat. It does no I/O. The caller feeds it the bytes that
// the user types and receives actions. The editor appends terminal output to the caller's buffer, so that it can be
// sent in a single write. The package does not depend on SSH, connections, goroutines or time.
//
// The screen has two parts: the scrollback of finished lines and, below it, the live area. From top to bottom, the
// live area holds the newest line while it may still change, the unsent lines, an optional status row, and the prompt
// with the draft, wrapped over as many rows as needed. The live area is never taller than the terminal, and uses less
// than half of the height unless the terminal is small. It leaves no rows in the scrollback, except rows that a
// resize has moved out of reach. The editor never erases a finished line, regardless of how the terminal handles a
// resize. See resizeProbe for the mechanism and for the one case that it cannot detect. An Editor is not safe for
// concurrent use.
//
// Ctrl-R opens a search of the input history. During the search, the editor replaces the caller's prompt with a
// search prompt.
//
// The caller has two duties. First, the editor has no clock and cannot distinguish a lone Esc from the start of a
// control sequence, so call FlushEsc after about 50 ms without input while PendingEsc reports true. Second, enable
// bracketed paste by sending Begin at the start and End at the end. After a resize, the editor queries the terminal
// for the cursor position. The reply arrives with the typed bytes and is not treated as a key.
package line

import (
	"strings"
	"unicode/utf8"
)

const (
	// AskBackground queries the terminal's background colour. Terminals that do not support the query ignore it. The
	// reply may arrive at any time and is emitted as a Background action.
	AskBackground = "\x1b]11;?\x1b\\"

	// Begin is the escape sequence that enables bracketed paste, and End is the sequence that disables it.
	Begin = "\x1b[?2004h"
	End   = "\x1b[?2004l"

	// SaveTitle pushes the window title onto the terminal's title stack, and RestoreTitle pops it. RestoreTitle
	// clears the title first, in case the terminal has no stack.
	SaveTitle    = "\x1b[22;0t"
	RestoreTitle = "\x1b]0;\a\x1b[23;0t"

	// DefaultLimit is the maximum size of a draft in bytes, unless SetLimit sets another.
	DefaultLimit = 16 << 10

	maxWord        = 256    // maximum bytes of a word in a Complete action, and of a search query
	maxRetainedCap = 1 << 9 // an emptied buffer is reused only if its capacity is at most this many bytes
)

// Kind identifies the type of an Action.
type Kind uint8

const (
	Enter      Kind = iota + 1 // the user submitted the line in Action.Text, and the draft was cleared
	Interrupt                  // Ctrl-C; Action.Text holds the discarded draft
	EOF                        // Ctrl-D on an empty draft
	Complete                   // Tab (Action.Dir is 1) or Shift-Tab (-1); Action.Text is the word to complete, and Action.Before is the text before it
	Clear                      // Ctrl-L; the caller usually responds by calling AppendClearScreen
	Overflow                   // the draft is full; further input is dropped until the draft gets shorter
	Recall                     // the Up key on an empty draft; the editor shows the newest history line unless the caller sets a draft
	Garbled                    // the user submitted a line with invalid UTF-8, and the draft was cleared; Action.Text holds the readable part
	Measured                   // the terminal replied to the AppendMeasure query; Editor.Wide and Editor.NotUTF8 return the results
	Background                 // the terminal replied to AskBackground; Action.Text holds the colour, such as rgb:0000/0000/0000
	Go                         // the user pressed Alt-A or Alt-1 to Alt-9 to switch to another room or conversation; Action.Text is "a" or the digit; the draft is unchanged
	Pick                       // selects an older message (Alt-Up, Alt-P, Ctrl-O; Action.Dir is -1) or a newer one (Alt-Down, Alt-N; Action.Dir is 1)
	Escape                     // the user pressed Esc; this action is not emitted if the key cancelled a history search
)

// Action is an input event that the caller must handle, such as Enter or Tab.
type Action struct {
	Kind   Kind
	Text   string
	Before string
	Dir    int
	Pasted bool // set on an Enter action if the line begins with pasted text
}

// lineBreakSource is a bit set that records whether the draft's line breaks were typed, pasted or both.
type lineBreakSource uint8

const (
	typedLineBreaks lineBreakSource = 1 << iota
	pastedLineBreaks
)

// Editor holds one draft, its history and the contents of the screen. The zero value is not
// usable: call New, NewDumb or NewPlain.
type Editor struct {
	dumb            *dumbTerminal // set by NewDumb, else nil
	limit           int
	draft           []byte          // valid UTF-8 without control characters, except '\n' and '\t'
	cursor          int             // byte offset of the cursor in draft
	startsWithPaste bool            // the first character of draft was pasted
	lineBreaks      lineBreakSource // whether the draft's line breaks were typed or pasted
	overflowed      bool            // an Overflow action was emitted, and the draft has not become shorter since
	killed          []byte          // text that Ctrl-K, Ctrl-U, Ctrl-W or Alt-D removed last; Ctrl-Y inserts it
	undoLog         undoLog
	dec             decoder
	history         history
	search          historySearch
	draftSet        bool   // SetDraft has been called since the last Recall action
	replaced        uint32 // number of times that the whole draft was replaced
	completion      completion
	observer        func(Key, rune) // set by Observe; may be nil
	plain           bool            // set by NewPlain
	measuring       bool            // the terminal has not yet replied to the AppendMeasure query
	notUTF8         bool            // the terminal's character set is not UTF-8
	screen          screen
}

// New returns an editor for a terminal of width by height cells. Zero means 80 by 24.
func New(width, height int) *Editor {
	e := &Editor{limit: DefaultLimit}
	e.screen.setSize(width, height)
	e.screen.dirty = changed
	return e
}

// NewPlain returns an editor for input that does not come from a terminal. It echoes nothing
// and sends no escape sequences. CR, LF and CRLF each count as one Enter, and so do consecutive CRs.
// Call the method End at the end of the input.
func NewPlain() *Editor {
	e := New(0, 0)
	e.plain = true
	return e
}

// SetLimit sets the maximum draft size to n bytes, with a minimum of 4. It truncates the current draft if necessary.
func (e *Editor) SetLimit(n int) {
	e.limit = max(n, utf8.UTFMax)
	if len(e.draft) > e.limit {
		e.SetDraft(e.Draft())
	}
}

// Draft returns the text after the prompt. A pasted line break is '\n'.
func (e *Editor) Draft() string { return string(e.draft) }

// Typed returns the draft as the user typed it. During a history search, it returns the draft from before the search
// and not the matching history line.
func (e *Editor) Typed() string {
	if e.search.draft != "" {
		return e.search.draft
	}
	return e.Draft()
}

// RowsTyped reports whether the draft has line breaks that were all typed and not pasted. While an Enter action is
// being emitted, it describes the submitted line.
func (e *Editor) RowsTyped() bool { return e.lineBreaks == typedLineBreaks }

// Blank reports whether the draft is empty and no search is open.
func (e *Editor) Blank() bool { return len(e.draft) == 0 && !e.search.open }

// Replaced returns how many times the whole draft has been replaced, either from the history or by SetDraft.
func (e *Editor) Replaced() uint32 { return e.replaced }

// Cursor returns the byte offset of the cursor in Draft.
func (e *Editor) Cursor() int { return e.cursor }

// SetDraft replaces the draft with s, sanitized and truncated to the size limit, and moves the cursor to the end. It
// also resets history browsing, so that the Up key next shows the newest line.
func (e *Editor) SetDraft(s string) {
	e.draftSet = true
	e.acceptMatch()
	e.history.reset()
	e.replaceDraft(Sanitize(truncateUTF8(s, 2*e.limit)))
}

// replaceDraft replaces the draft with s, which must already be sanitized.
func (e *Editor) replaceDraft(s string) {
	e.replaced++
	e.replace(0, len(e.draft), truncateUTF8(s, e.limit))
	e.cursor = len(e.draft)
	e.overflowed = false
	e.startsWithPaste = false
	e.lineBreaks = 0
}

// submitDraft emits the draft as one line and adds it to the history.
func (e *Editor) submitDraft(emit func(Action)) {
	if e.search.open && len(e.draft) == 0 && !e.dec.invalid {
		e.cancelAndRestoreDraft() // the search has no match to submit
		return
	}
	e.report(KeyEnter, 0)
	text := strings.TrimRight(Sanitize(string(e.draft)), "\n")
	kind := Enter
	if e.dec.invalid {
		kind, e.dec.invalid = Garbled, false
	} else {
		e.history.add(Entry{Text: text})
	}
	e.finishDumbTerminalLine("")
	pasted := e.startsWithPaste
	e.clearDraft()
	emit(Action{Kind: kind, Text: text, Pasted: pasted})
	e.lineBreaks = 0
}

func (e *Editor) handleInterrupt(emit func(Action)) {
	if e.search.open {
		e.cancelAndRestoreDraft()
		return
	}
	text := e.Draft()
	e.dec.invalid = e.dec.invalid && e.plain
	e.finishDumbTerminalLine("^C")
	e.clearDraft()
	e.lineBreaks = 0
	emit(Action{Kind: Interrupt, Text: text})
}

// clearDraft empties the draft and stops history browsing.
func (e *Editor) clearDraft() {
	e.endCompletionAndSearch()
	e.replace(0, len(e.draft), "")
	e.history.reset()
	e.undoLog, e.startsWithPaste = undoLog{}, false
	if cap(e.draft) > maxRetainedCap {
		e.draft = nil
	}
}

// truncateUTF8 returns the longest prefix of s that has at most n bytes and only whole runes.
func truncateUTF8(s string, n int) string {
	if len(s) <= n {
		return s
	}
	for n > 0 && !utf8.RuneStart(s[n]) {
		n--
	}
	return s[:n]
}
