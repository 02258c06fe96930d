package line

import (
	"strings"
	"unicode/utf8"
)

const (
	esc = 0x1b
	del = 0x7f

	maxSequence = 64      // a longer control sequence is abandoned
	maxString   = 4 << 10 // a longer OSC or DCS string is abandoned
)

type state uint8

const (
	ground  state = iota
	escaped       // after ESC
	csi           // after ESC [
	ss3           // after ESC O
	str           // inside OSC, DCS, SOS, PM or APC
	strEsc        // after ESC inside one of them
	skip          // one more byte belongs to the sequence, as after the ESC [ [ of the Linux console
)

// decoder is the state of the parser for control sequences (ECMA-48) and UTF-8 after the last
// byte. Input may therefore be split anywhere.
type decoder struct {
	state   state
	paste   bool // between ESC[200~ and ESC[201~
	cr      bool // the last byte was CR, so LF is not a second Enter
	runeN   uint8
	rune    [utf8.UTFMax]byte
	n       int  // number of bytes in the current sequence
	invalid bool // the draft's input had invalid UTF-8
	twice   bool // the current sequence began with ESC twice
	osc     bool // the current string is an operating system command
	pressed bool // see TakePressed
	param   [24]byte
}

// Feed handles typed bytes and calls emit for each action, in order. The input may be split
// anywhere. emit may call all methods of e except Feed and FlushEsc. Feed sends nothing to the
// terminal: call AppendRedraw afterwards.
//
// Feed drops unknown control sequences completely. ESC before [ O ] P X ^ _ starts a sequence.
// Before another character or Backspace it means Alt, if the editor has such a key. Otherwise it is Esc and
// the character is text, because tmux and slow links deliver Esc together with the next key. Alt-Enter
// inserts a line break. Before another control byte, in a paste and in a plain editor, ESC is dropped. A
// control byte inside a sequence ends the sequence and is handled as well.
//
// A line with invalid UTF-8 ends in a Garbled action instead of Enter.
func (e *Editor) Feed(p []byte, emit func(Action)) {
	if e.plain {
		p = e.charset.Decode(p)
	}
	e.feed(p, emit)
}

// End ends the input of an editor made by NewPlain. Text after the last line break is emitted
// as a line.
func (e *Editor) End(emit func(Action)) {
	e.feed(e.charset.End(), emit)
	if e.dec.runeN > 0 {
		e.markInvalid(emit)
	}
	if len(e.draft) > 0 || e.dec.invalid {
		e.enter(emit)
	}
}

func (e *Editor) feed(p []byte, emit func(Action)) {
	for _, b := range p {
		if e.dec.cr && b != 0 { // moniker chat can put a NUL between CR and LF
			e.dec.cr = false
			if b == '\n' {
				continue
			}
		}
		e.step(b, emit)
	}
}

// TakePressed reports whether the user has pressed a key since the last call. The answers of the terminal are no keys.
func (e *Editor) TakePressed() (pressed bool) {
	pressed, e.dec.pressed = e.dec.pressed, false
	return pressed
}

// PendingEsc reports whether the last byte was an ESC that may be a key of its own or the
// start of a sequence. It returns false inside a paste.
func (e *Editor) PendingEsc() bool { return e.dec.state == escaped && !e.dec.paste }

// FlushEsc handles a pending ESC as a key of its own, so that the next bytes are text. Esc
// cancels a search.
func (e *Editor) FlushEsc() { e.FeedPause(func(Action) {}) }

// FeedPause is FlushEsc for a caller that wants the action Escape.
func (e *Editor) FeedPause(emit func(Action)) {
	if e.PendingEsc() {
		e.dec.state = ground
		e.escape(emit)
	}
}

// Pasting reports whether the input belongs to a paste, because the terminal has not yet sent
// the end of it.
func (e *Editor) Pasting() bool { return e.dec.paste }

// EndPaste ends the current paste. Only the terminal knows where a paste ends. The caller
// should call EndPaste if the terminal has not sent the end within a reasonable time.
func (e *Editor) EndPaste() { e.dec.paste, e.dec.state = false, ground }

func (e *Editor) step(b byte, emit func(Action)) {
	switch e.dec.state {
	case escaped:
		e.stepEsc(b, emit)
	case csi:
		e.stepCSI(b, emit)
	case ss3:
		e.stepSS3(b, emit)
	case str:
		e.stepString(b, emit)
	case strEsc:
		e.dec.state = ground
		switch b {
		case '\\': // ESC \ ends the string, and so do Enter and another sequence
			e.stringDone(e.dec.n, emit)
		case '\r':
			e.stepGround(b, emit)
		default:
			e.stepEsc(b, emit)
		}
	case skip:
		e.dec.state = ground
		if control(b) {
			e.stepGround(b, emit)
		}
	default:
		e.stepGround(b, emit)
	}
}

func (e *Editor) stepGround(b byte, emit func(Action)) {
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
		d.state, d.twice = escaped, false
	case control(b) && d.paste:
		e.pasted(b, emit)
	case control(b):
		e.control(b, emit)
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

// markInvalid records that the input had invalid UTF-8. A plain editor also inserts a
// replacement character, because its user does not see the draft.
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

// pasted handles a control byte inside a paste. Line breaks and tabs stay in the draft.
func (e *Editor) pasted(b byte, emit func(Action)) {
	switch b {
	case '\r', '\n':
		e.dec.cr = b == '\r'
		e.rows |= pastedRows
		e.insert('\n', emit)
	case '\t':
		e.insert('\t', emit)
	}
}

func (e *Editor) stepEsc(b byte, emit func(Action)) {
	d := &e.dec
	d.n = 0
	if b == 0 && d.paste { // moniker chat has marked a pause within the sequence that ends the paste
		return
	}
	switch b {
	case '[':
		d.state = csi
	case 'O':
		d.state = ss3
	case ']', 'P', 'X', '^', '_':
		d.state, d.osc = str, b == ']'
	case esc:
		d.twice = true
	case '(', ')', '$':
		d.state = ground
		switch {
		case !e.plain && !d.paste:
			e.escape(emit)
			e.stepGround(b, emit)
		case b == '$': // ISO 2022 switches to two bytes a character
			e.markInvalid(emit)
		default: // it selects a character set, as tput does after a colour
			d.state = skip
		}
	case '\r':
		d.state = ground
		if d.paste || e.plain || e.dumb != nil {
			e.stepGround(b, emit)
		} else {
			e.control('\n', emit) // Alt-Enter begins a new row in the draft
		}
	default:
		d.state = ground
		switch {
		case b == 0 && !e.plain: // moniker chat marks the pause after Esc in this way
			e.escape(emit)
		case d.paste, altKey(b) == keyNone && (e.plain || control(b)):
			e.stepGround(b, emit)
		case b >= utf8.RuneSelf || !e.alt(b, emit):
			e.escape(emit)
			e.stepGround(b, emit)
		}
	}
}

func (e *Editor) stepCSI(b byte, emit func(Action)) {
	d := &e.dec
	switch {
	case control(b) || b >= utf8.RuneSelf:
		d.state = ground
		e.stepGround(b, emit)
	case b == '$' && d.n > 0 && d.n <= len(d.param) && d.param[0] >= '0' && d.param[0] <= '9':
		d.state = ground // rxvt ends keys pressed with Shift this way
		e.csiDone(d.param[:d.n], b, emit)
	case b < 0x40:
		if d.n < len(d.param) {
			d.param[d.n] = b
		}
		d.n++
		if d.n > maxSequence {
			d.state = ground
		}
	case b == '[' && d.n == 0:
		d.state = skip
	default:
		d.state = ground
		if d.n <= len(d.param) {
			e.csiDone(d.param[:d.n], b, emit)
		}
	}
}

func (e *Editor) csiDone(param []byte, final byte, emit func(Action)) {
	p, ok := parseParams(param)
	switch {
	case !ok || p.released:
	case final == '~' && p.n[0] == 200:
		e.dec.paste = true
	case final == '~' && p.n[0] == 201:
		e.dec.paste = false
	case final == 'R' && e.measuring:
		e.measured(p.n[1]-1, emit)
	case final == 'R' && e.screen.probe.awaited > 0:
		e.screen.onPosition(p.n[1] - 1)
	case e.dec.paste:
	case final == '~' && p.n[0] == 27:
		e.modified(p.n[2], p.n[1], emit)
	case final == 'u':
		e.modified(p.n[0], p.n[1], emit)
	default:
		e.press(e.dec.withAlt(csiKey(p.n[0], p.n[1], final)), emit)
	}
}

func (e *Editor) stepSS3(b byte, emit func(Action)) {
	d := &e.dec
	switch {
	case control(b) || b >= utf8.RuneSelf:
		d.state = ground
		e.stepGround(b, emit)
	case b < 0x40:
		d.param[0] = b
		d.n++
		if d.n > maxSequence {
			d.state = ground
		}
	default:
		d.state = ground
		first := 0
		if (d.n == 1 || d.n == 3) && d.param[0] >= '0' && d.param[0] <= '9' { // the modifier, alone or after "1;"
			first = int(d.param[0] - '0')
		}
		if !d.paste {
			e.press(d.withAlt(ss3Key(first, b)), emit)
		}
	}
}

// stepString handles a byte of a control string, which ends with BEL or ST. Enter and Ctrl-C
// also end it, so that an unfinished string cannot swallow the user's input.
func (e *Editor) stepString(b byte, emit func(Action)) {
	d := &e.dec
	switch {
	case b == esc:
		d.state = strEsc
	case b == 0x07:
		d.state = ground
		e.stringDone(d.n, emit)
	case b == 0x18 || b == 0x1a || d.n >= maxString:
		d.state = ground
	case b == '\r' || b == '\n' || b == 0x03:
		d.state = ground
		e.stepGround(b, emit)
	default:
		if d.n < len(d.param) {
			d.param[d.n] = b
		}
		d.n++
	}
}

// stringDone handles a complete control string of n bytes. Only the answer to AskBackground is
// used, and only outside a paste.
func (e *Editor) stringDone(n int, emit func(Action)) {
	d := &e.dec
	if !d.osc || d.paste || n > len(d.param) {
		return
	}
	if color, ok := strings.CutPrefix(string(d.param[:n]), "11;"); ok {
		emit(Action{Kind: Background, Text: color})
	}
}

// params holds the numbers between ESC [ and the final byte.
type params struct {
	n        [3]int
	released bool // kitty's protocol: the key was released
}

// parseParams parses the numbers of a control sequence. Of a number with subparameters, it
// returns the first. ok is false if there are private or intermediate bytes, because no
// supported key has them.
func parseParams(param []byte) (p params, ok bool) {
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
			return params{}, false
		}
	}
	p.released = event == 3
	return p, true
}

func control(b byte) bool { return b < 0x20 || b == del }
