package line

import (
	"strings"
	"unicode/utf8"
)

const (
	esc = 0x1b
	del = 0x7f

	maxSequence = 64      // max length of a control sequence in bytes; a longer sequence is abandoned
	maxString   = 4 << 10 // max length of an OSC or DCS string in bytes; a longer string is abandoned
)

type decoderState uint8

const (
	stateGround    decoderState = iota
	stateEscape                 // after ESC
	stateCSI                    // after ESC [
	stateSS3                    // after ESC O
	stateString                 // inside OSC, DCS, SOS, PM or APC
	stateStringEsc              // after an ESC inside a control string
	stateSkipByte               // the next byte ends the sequence and is discarded, such as the byte that follows ESC [ [ on the Linux console
)

// decoder holds the state of the parser for control sequences (ECMA-48) and UTF-8. The state persists between calls,
// so input may be split at any byte.
type decoder struct {
	state     decoderState
	paste     bool // a bracketed paste is in progress (between ESC[200~ and ESC[201~)
	cr        bool // the last byte was CR, so an LF that follows must not count as a second Enter
	runeN     uint8
	rune      [utf8.UTFMax]byte
	n         int  // number of bytes in the current sequence
	invalid   bool // invalid UTF-8 was received while the user entered the current draft
	doubleEsc bool // the current sequence began with ESC twice
	osc       bool // the current string is an operating system command
	pressed   bool // a key was pressed since the last TakePressed
	param     [24]byte

	stringStart int // where the current control string begins in the draft of a plain editor
}

// Feed handles typed bytes and calls emit for each action, in order. The input may be split
// anywhere. emit may call all methods of e except Feed and FlushEsc. Feed sends nothing to the
// terminal: call AppendRedraw afterwards.
//
// Feed discards unknown control sequences. ESC followed by one of [ O ] P X ^ _ starts a sequence. ESC followed by
// another character or Backspace is an Alt combination if the editor binds that combination. Otherwise it is the Esc
// key followed by text, because tmux and slow links can deliver Esc together with the next key. Alt-Enter inserts a
// line break. ESC is dropped before any other control byte, in a paste, and in a plain editor. A control byte inside
// a sequence aborts the sequence and is then handled normally.
//
// When the user submits a line that contains invalid UTF-8, Feed emits a Garbled action instead of an Enter action.
func (e *Editor) Feed(p []byte, emit func(Action)) {
	for _, b := range p {
		if e.dec.cr && b != 0 { // the "moniker chat" client can send a NUL between CR and LF
			e.dec.cr = e.plain && b == '\r'
			if b == '\n' || e.dec.cr {
				continue
			}
		}
		e.decodeByte(b, emit)
	}
}

// End signals the end of input to an editor created by NewPlain. Any text after the last line break is emitted as a
// line.
func (e *Editor) End(emit func(Action)) {
	if e.dec.runeN > 0 {
		e.markInvalid(emit)
	}
	if len(e.draft) > 0 || e.dec.invalid {
		e.submitDraft(emit)
	}
}

// TakePressed reports whether the user has pressed a key since the last call. The terminal's replies to queries do
// not count as key presses.
func (e *Editor) TakePressed() (pressed bool) {
	pressed, e.dec.pressed = e.dec.pressed, false
	return pressed
}

// PendingEsc reports whether the last byte was an ESC that may be a key of its own or the
// start of a sequence. It returns false inside a paste.
func (e *Editor) PendingEsc() bool { return e.dec.state == stateEscape && !e.dec.paste }

// FlushEsc treats a pending ESC byte as a press of the Esc key, so that the next bytes are read as text and not as a
// control sequence. The Esc key cancels an open history search.
func (e *Editor) FlushEsc() { e.FeedPause(func(Action) {}) }

// FeedPause signals that the input has paused. A pending ESC is handled as the Esc key. Unlike FlushEsc, FeedPause
// emits the resulting Escape action.
func (e *Editor) FeedPause(emit func(Action)) {
	if e.PendingEsc() {
		e.dec.state = stateGround
		e.handleEscKey(emit)
	}
}

// Pasting reports whether a bracketed paste is in progress.
func (e *Editor) Pasting() bool { return e.dec.paste }

// EndPaste forces the current bracketed paste to end. Call it if the terminal has not sent the end marker within a
// reasonable time.
func (e *Editor) EndPaste() { e.dec.paste, e.dec.state = false, stateGround }

func (e *Editor) decodeByte(b byte, emit func(Action)) {
	switch e.dec.state {
	case stateEscape:
		e.decodeEscapeByte(b, emit)
	case stateCSI:
		e.decodeCSIByte(b, emit)
	case stateSS3:
		e.decodeSS3Byte(b, emit)
	case stateString:
		e.decodeStringByte(b, emit)
	case stateStringEsc:
		e.dec.state = stateGround
		switch b {
		case '\\': // ESC \ completes the control string; ESC followed by any other byte aborts the string
			e.dispatchControlString(e.dec.n, emit)
		case '\r':
			e.decodeGroundByte(b, emit)
		default:
			e.decodeEscapeByte(b, emit)
		}
	case stateSkipByte:
		e.dec.state = stateGround
		if isControlByte(b) {
			e.decodeGroundByte(b, emit)
		}
	default:
		e.decodeGroundByte(b, emit)
	}
}

func (e *Editor) decodeGroundByte(b byte, emit func(Action)) {
	d := &e.dec
	d.pressed = d.pressed || (b != esc && b != 0)
	if d.runeN > 0 {
		if b&0xc0 == 0x80 {
			d.rune[d.runeN] = b
			d.runeN++
			e.finishRune(emit)
			return
		}
		e.markInvalid(emit)
	}
	switch {
	case b == esc:
		d.state, d.doubleEsc = stateEscape, false
	case isControlByte(b) && d.paste:
		e.handlePastedControlByte(b, emit)
	case isControlByte(b):
		e.handleControlByte(b, emit)
	case b < utf8.RuneSelf:
		e.insert(rune(b), emit)
	case e.notUTF8:
		e.markInvalid(emit)
	case b >= 0xc2 && b <= 0xf4:
		d.rune[0], d.runeN = b, 1
	default:
		e.markInvalid(emit)
	}
}

// markInvalid records that the input had invalid UTF-8. An editor created by NewPlain also inserts a replacement
// character into the draft, because such an editor has no echo in which the user could notice the missing text.
func (e *Editor) markInvalid(emit func(Action)) {
	e.dec.invalid, e.dec.runeN = true, 0
	if e.plain {
		e.insert(utf8.RuneError, emit)
	}
}

func (e *Editor) finishRune(emit func(Action)) {
	d := &e.dec
	if !utf8.FullRune(d.rune[:d.runeN]) {
		return
	}
	r, size := utf8.DecodeRune(d.rune[:d.runeN])
	d.runeN = 0
	if r == utf8.RuneError && size == 1 {
		e.markInvalid(emit)
		return
	}
	e.insert(r, emit)
}

// handlePastedControlByte handles a control byte inside a paste. Line breaks and tabs stay in the draft.
func (e *Editor) handlePastedControlByte(b byte, emit func(Action)) {
	switch b {
	case '\r', '\n':
		e.dec.cr = b == '\r'
		e.lineBreaks |= pastedLineBreaks
		e.insert('\n', emit)
	case '\t':
		e.insert('\t', emit)
	}
}

func (e *Editor) decodeEscapeByte(b byte, emit func(Action)) {
	d := &e.dec
	d.n = 0
	if b == 0 && d.paste { // ignore a pause marker (NUL) that "moniker chat" inserted into the end-of-paste sequence
		return
	}
	switch b {
	case '[':
		d.state = stateCSI
	case 'O':
		d.state = stateSS3
	case ']', 'P', 'X', '^', '_':
		d.state, d.osc = stateString, b == ']'
		if e.plain {
			d.stringStart = len(e.draft)
			e.insert(rune(b), emit)
		}
	case esc:
		d.doubleEsc = true
	case '(', ')', '$':
		d.state = stateGround
		switch {
		case !e.plain && !d.paste:
			e.handleEscKey(emit)
			e.decodeGroundByte(b, emit)
		case b == '$': // ISO 2022 switch to a double-byte character set
			e.markInvalid(emit)
		default: // skip a sequence that selects a character set, such as the ESC ( B that tput emits when it resets colours
			d.state = stateSkipByte
		}
	case '\r':
		d.state = stateGround
		if d.paste || e.plain || e.dumb != nil {
			e.decodeGroundByte(b, emit)
		} else {
			e.handleControlByte('\n', emit) // Alt-Enter begins a new row in the draft
		}
	default:
		d.state = stateGround
		switch {
		case b == 0 && !e.plain: // "moniker chat" sends NUL to mark a pause after Esc
			e.handleEscKey(emit)
		case d.paste, altKey(b) == keyNone && (e.plain || isControlByte(b)):
			e.decodeGroundByte(b, emit)
		case b >= utf8.RuneSelf || !e.handleAltKey(b, emit):
			e.handleEscKey(emit)
			e.decodeGroundByte(b, emit)
		}
	}
}

func (e *Editor) decodeCSIByte(b byte, emit func(Action)) {
	d := &e.dec
	switch {
	case isControlByte(b) || b >= utf8.RuneSelf:
		d.state = stateGround
		e.decodeGroundByte(b, emit)
	case b == '$' && d.n > 0 && d.n <= len(d.param) && d.param[0] >= '0' && d.param[0] <= '9':
		d.state = stateGround // rxvt terminates Shift key sequences with $
		e.dispatchCSI(d.param[:d.n], b, emit)
	case b < 0x40:
		if d.n < len(d.param) {
			d.param[d.n] = b
		}
		d.n++
		if d.n > maxSequence {
			d.state = stateGround
		}
	case b == '[' && d.n == 0:
		d.state = stateSkipByte
	default:
		d.state = stateGround
		if d.n <= len(d.param) {
			e.dispatchCSI(d.param[:d.n], b, emit)
		}
	}
}

func (e *Editor) dispatchCSI(param []byte, final byte, emit func(Action)) {
	p, ok := parseCSIParams(param)
	switch {
	case !ok || p.released:
	case final == '~' && p.n[0] == 200:
		e.dec.paste = true
	case final == '~' && p.n[0] == 201:
		e.dec.paste = false
	case final == 'R' && e.measuring:
		e.handleCharWidthReply(p.n[1]-1, emit)
	case final == 'R' && e.screen.probe.pendingReplies > 0:
		e.screen.handlePositionReply(p.n[1] - 1)
	case e.dec.paste:
	case final == '~' && p.n[0] == 27:
		e.handleModifiedKey(p.n[2], p.n[1], emit)
	case final == 'u':
		e.handleModifiedKey(p.n[0], p.n[1], emit)
	default:
		e.handleKey(e.dec.applyAltPrefix(decodeCSIKey(p.n[0], p.n[1], final)), emit)
	}
}

func (e *Editor) decodeSS3Byte(b byte, emit func(Action)) {
	d := &e.dec
	switch {
	case isControlByte(b) || b >= utf8.RuneSelf:
		d.state = stateGround
		e.decodeGroundByte(b, emit)
	case b < 0x40:
		d.param[0] = b
		d.n++
		if d.n > maxSequence {
			d.state = stateGround
		}
	default:
		d.state = stateGround
		first := 0
		if (d.n == 1 || d.n == 3) && d.param[0] >= '0' && d.param[0] <= '9' { // the parameter is a modifier digit, either alone or preceded by "1;"
			first = int(d.param[0] - '0')
		}
		if !d.paste {
			e.handleKey(d.applyAltPrefix(decodeSS3Key(first, b)), emit)
		}
	}
}

// decodeStringByte handles a byte of a control string, which ends with BEL or ST. Enter and Ctrl-C
// also end it, so that an unfinished string cannot swallow the user's input. A plain editor has no echo that
// would show a loss, so it treats the string as text until its terminator arrives.
func (e *Editor) decodeStringByte(b byte, emit func(Action)) {
	d := &e.dec
	switch {
	case b == esc:
		d.state = stateStringEsc
	case b == 0x07:
		d.state = stateGround
		e.dispatchControlString(d.n, emit)
	case e.plain:
		if isControlByte(b) {
			d.state = stateGround
		}
		e.decodeGroundByte(b, emit)
	case b == 0x18 || b == 0x1a || d.n >= maxString:
		d.state = stateGround
	case b == '\r' || b == '\n' || b == 0x03:
		d.state = stateGround
		e.decodeGroundByte(b, emit)
	default:
		if d.n < len(d.param) {
			d.param[d.n] = b
		}
		d.n++
	}
}

// dispatchControlString handles a complete control string of n bytes. It ignores everything except the reply to
// AskBackground outside a paste. A plain editor removes the string from its draft.
func (e *Editor) dispatchControlString(n int, emit func(Action)) {
	d := &e.dec
	if e.plain {
		e.remove(min(d.stringStart, len(e.draft)), len(e.draft), false)
		return
	}
	if !d.osc || d.paste || n > len(d.param) {
		return
	}
	if color, ok := strings.CutPrefix(string(d.param[:n]), "11;"); ok {
		emit(Action{Kind: Background, Text: color})
	}
}

// csiParams holds the numbers between ESC [ and the final byte.
type csiParams struct {
	n        [3]int
	released bool // the sequence reports a key release (kitty keyboard protocol)
}

// parseCSIParams parses the numeric parameters of a control sequence. If a parameter has subparameters, only the
// first value is returned. ok is false if there are private or intermediate bytes, because no supported key uses
// them.
func parseCSIParams(param []byte) (p csiParams, ok bool) {
	i := 0
	part := 0
	event := 0
	for _, b := range param {
		switch {
		case b >= '0' && b <= '9':
			digit := int(b - '0')
			if i < len(p.n) && part == 0 {
				p.n[i] = min(p.n[i]*10+digit, 1<<21)
			} else if i == 1 && part == 1 {
				event = min(event*10+digit, 9)
			}
		case b == ';':
			i, part = i+1, 0
		case b == ':':
			part++
		default:
			return csiParams{}, false
		}
	}
	p.released = event == 3
	return p, true
}

func isControlByte(b byte) bool { return b < 0x20 || b == del }
