package line

import "unicode"

// These are the modifier bits of a key sequence. The sequence's second parameter is 1 plus the sum of the bits. Caps
// Lock and Num Lock are ignored.
const (
	modShift = 1 << iota
	modAlt
	modCtrl
	modSuper
	modHyper
	modMeta
)

// modifierBits decodes the modifier parameter of a key sequence. It returns 0 if the parameter was absent.
func modifierBits(mod int) int { return max(mod-1, 0) & (modMeta<<1 - 1) }

func controlKey(b byte) key {
	switch b {
	case 0x01:
		return keyHome
	case 0x02:
		return keyLeft
	case 0x04:
		return keyDelete
	case 0x05:
		return keyEnd
	case 0x06:
		return keyRight
	case 0x07:
		return keyCancel
	case 0x08, del:
		return keyBackspace
	case 0x0b:
		return keyKillEnd
	case 0x0e:
		return keyDown
	case 0x0f:
		return keySelectOlder
	case 0x10:
		return keyUp
	case 0x12:
		return keySearch
	case 0x13:
		return keySearchNewer
	case 0x14:
		return keyTranspose
	case 0x15:
		return keyKillStart
	case 0x17:
		return keyKillToSpaceLeft
	case 0x19:
		return keyYank
	case 0x1f:
		return keyUndo
	}
	return keyNone
}

// handleAltKey handles Alt plus an ASCII character, and reports whether that combination is bound.
func (e *Editor) handleAltKey(b byte, emit func(Action)) (known bool) {
	e.dec.pressed = true
	b = byte(unicode.ToLower(rune(b)))
	if b != 'a' && (b < '1' || b > '9') {
		e.handleKey(altKey(b), emit)
		return altKey(b) != keyNone
	}
	e.cancelSearch()
	emit(Action{Kind: Go, Text: string(rune(b))})
	return true
}

func altKey(b byte) key {
	switch b {
	case 'b':
		return keyWordLeft
	case 'f':
		return keyWordRight
	case 'd':
		return keyKillWordRight
	case 'p':
		return keySelectOlder
	case 'n':
		return keySelectNewer
	case 0x08, del:
		return keyKillWordLeft
	}
	return keyNone
}

// decodeCSIKey returns the key for the sequence "ESC [ <first> ; <mod> <final>", as sent by xterm, tmux, rxvt, PuTTY,
// screen and the Linux console.
func decodeCSIKey(first, mod int, final byte) key {
	word := modifierBits(mod)&(modAlt|modCtrl) != 0 || (mod == 0 && (first == 5 || first == 3))
	// treat Super like Alt, because xterm reports Meta in the bit that kitty uses for Super
	alt := modifierBits(mod)&(modAlt|modSuper|modMeta) != 0 || (mod == 0 && first == 3)
	switch final {
	case 'A':
		return chooseKey(alt, keySelectOlder, keyUp)
	case 'B':
		return chooseKey(alt, keySelectNewer, keyDown)
	case 'C':
		return chooseKey(word, keyWordRight, keyRight)
	case 'D':
		return chooseKey(word, keyWordLeft, keyLeft)
	case 'H':
		return keyHome
	case 'F':
		return keyEnd
	case 'Z':
		return keyBackTab
	case '~', '$': // rxvt replaces the final ~ with $ if Shift is held, with ^ if Ctrl is held, and with @ if both are held
		return decodeTildeSequence(first, mod)
	case '^', '@':
		return decodeTildeSequence(first, 1+modCtrl)
	}
	return keyNone
}

// applyAltPrefix returns the Alt variant of k if the sequence began with an extra ESC, which is how rxvt and PuTTY
// encode Alt.
func (d *decoder) applyAltPrefix(k key) key {
	switch {
	case d.doubleEsc && k == keyUp:
		return keySelectOlder
	case d.doubleEsc && k == keyDown:
		return keySelectNewer
	}
	return k
}

func decodeTildeSequence(first, mod int) key {
	switch first {
	case 1, 7:
		return keyHome
	case 4, 8:
		return keyEnd
	case 3:
		return chooseKey(modifierBits(mod)&(modAlt|modCtrl) != 0, keyKillWordRight, keyDelete)
	case 5:
		return keySearchOlder
	case 6:
		return keySearchNewer
	}
	return keyNone
}

func decodeSS3Key(first int, final byte) key {
	switch final {
	case 'c':
		return keyWordRight
	case 'd':
		return keyWordLeft
	case 'w': // PuTTY in rxvt mode sends ESC O w for the End key
		return keyEnd
	case 'M':
		return keyEnter
	case 'A', 'B', 'C', 'D', 'H', 'F':
		return decodeCSIKey(first, 0, final)
	}
	return keyNone
}

// handleModifiedKey handles a key that the terminal sends as a character code with modifiers: ESC [ 27
// ; mod ; code ~ (xterm's modifyOtherKeys) or ESC [ code ; mod u (kitty's protocol). The
// editor does not ask for these formats, but another program may have switched them on and not
// off again.
func (e *Editor) handleModifiedKey(code, mod int, emit func(Action)) {
	e.dec.pressed = true
	mods := modifierBits(mod)
	alt, ctrl := mods&modAlt != 0, mods&modCtrl != 0
	switch {
	case mods&(modSuper|modHyper|modMeta) != 0:
	case code == '\r' && mods != 0:
		e.handleControlByte('\n', emit) // insert a line break instead of submitting the draft
	case code == '\t' && mods == modShift:
		e.handleKey(keyBackTab, emit)
	case code == '\r', code == '\t' && mods == 0:
		e.handleControlByte(byte(code), emit)
	case code == del || code == '\b':
		e.handleKey(chooseKey(alt || ctrl, keyKillWordLeft, keyBackspace), emit)
	case code == esc:
		e.handleEscKey(emit)
	case code < ' ':
	case ctrl && !alt:
		e.handleCtrlKey(unicode.ToLower(rune(code)), emit)
	case alt && !ctrl && code < del:
		e.handleAltKey(byte(code), emit)
	case alt || ctrl || unicode.In(rune(code), unicode.Co): // kitty encodes special keys that produce no text as Unicode private use characters
	case mods == modShift:
		e.insert(unicode.ToUpper(rune(code)), emit)
	default:
		e.insert(rune(code), emit)
	}
}

// handleCtrlKey handles Ctrl with a character.
func (e *Editor) handleCtrlKey(r rune, emit func(Action)) {
	switch {
	case r == '/' || r == '-':
		e.handleControlByte(0x1f, emit) // traditional terminals send 0x1f for Ctrl-/ and Ctrl-minus
	case r >= '@' && r < del:
		e.handleControlByte(byte(r)&0x1f, emit)
	}
}

func chooseKey(cond bool, a, b key) key {
	if cond {
		return a
	}
	return b
}
