package line

import "unicode"

// Modifier bits of a key sequence. Its second number is 1 plus their sum. Caps Lock and
// Num Lock are ignored.
const (
	modShift = 1 << iota
	modAlt
	modCtrl
	modSuper
	modHyper
	modMeta
)

// modifiers returns the modifier bits of the second number of a key sequence, or 0 if there is
// no such number.
func modifiers(mod int) int { return max(mod-1, 0) & (modMeta<<1 - 1) }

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
		return keyPickOlder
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
		return keyKillBlankLeft
	case 0x19:
		return keyYank
	case 0x1f:
		return keyUndo
	}
	return keyNone
}

// alt handles Alt with an ASCII character, and reports whether the editor has such a key.
func (e *Editor) alt(b byte, emit func(Action)) (known bool) {
	e.dec.pressed = true
	b = byte(unicode.ToLower(rune(b)))
	if b != 'a' && (b < '1' || b > '9') {
		e.press(altKey(b), emit)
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
		return keyPickOlder
	case 'n':
		return keyPickNewer
	case 0x08, del:
		return keyKillWordLeft
	}
	return keyNone
}

// csiKey returns the key of ESC [ first ; mod final, as sent by xterm, tmux, rxvt, PuTTY,
// screen and the Linux console.
func csiKey(first, mod int, final byte) key {
	word := modifiers(mod)&(modAlt|modCtrl) != 0 || (mod == 0 && (first == 5 || first == 3))
	alt := modifiers(mod)&(modAlt|modSuper|modMeta) != 0 || (mod == 0 && first == 3) // xterm's Meta has the bit of kitty's Super
	switch final {
	case 'A':
		return either(alt, keyPickOlder, keyUp)
	case 'B':
		return either(alt, keyPickNewer, keyDown)
	case 'C':
		return either(word, keyWordRight, keyRight)
	case 'D':
		return either(word, keyWordLeft, keyLeft)
	case 'H':
		return keyHome
	case 'F':
		return keyEnd
	case 'Z':
		return keyBackTab
	case '~', '$': // rxvt: $ with Shift, ^ with Ctrl, @ with both
		return tildeKey(first, mod)
	case '^', '@':
		return tildeKey(first, 1+modCtrl)
	}
	return keyNone
}

// withAlt returns the key of a sequence that has one more ESC before it, as rxvt and PuTTY send Alt.
func (d *decoder) withAlt(k key) key {
	switch {
	case d.twice && k == keyUp:
		return keyPickOlder
	case d.twice && k == keyDown:
		return keyPickNewer
	}
	return k
}

func tildeKey(first, mod int) key {
	switch first {
	case 1, 7:
		return keyHome
	case 4, 8:
		return keyEnd
	case 3:
		return either(modifiers(mod)&(modAlt|modCtrl) != 0, keyKillWordRight, keyDelete)
	case 5:
		return keySearchOlder
	case 6:
		return keySearchNewer
	}
	return keyNone
}

func ss3Key(first int, final byte) key {
	switch final {
	case 'c':
		return keyWordRight
	case 'd':
		return keyWordLeft
	case 'w': // PuTTY in rxvt mode
		return keyEnd
	case 'M':
		return keyEnter
	case 'A', 'B', 'C', 'D', 'H', 'F':
		return csiKey(first, 0, final)
	}
	return keyNone
}

// modified handles a key that the terminal sends as a character code with modifiers: ESC [ 27
// ; mod ; code ~ (xterm's modifyOtherKeys) or ESC [ code ; mod u (kitty's protocol). The
// editor does not ask for these formats, but another program may have switched them on and not
// off again.
func (e *Editor) modified(code, mod int, emit func(Action)) {
	e.dec.pressed = true
	mods := modifiers(mod)
	alt, ctrl := mods&modAlt != 0, mods&modCtrl != 0
	switch {
	case mods&(modSuper|modHyper|modMeta) != 0:
	case code == '\r' && mods != 0:
		e.control('\n', emit) // a line break; does not send the draft
	case code == '\t' && mods == modShift:
		e.press(keyBackTab, emit)
	case code == '\r', code == '\t' && mods == 0:
		e.control(byte(code), emit)
	case code == del || code == '\b':
		e.press(either(alt || ctrl, keyKillWordLeft, keyBackspace), emit)
	case code == esc:
		e.escape(emit)
	case code < ' ':
	case ctrl && !alt:
		e.ctrl(unicode.ToLower(rune(code)), emit)
	case alt && !ctrl && code < del:
		e.alt(byte(code), emit)
	case alt || ctrl || unicode.In(rune(code), unicode.Co): // kitty sends its other keys as private use characters
	case mods == modShift:
		e.insert(unicode.ToUpper(rune(code)), emit)
	default:
		e.insert(rune(code), emit)
	}
}

// ctrl handles Ctrl with a character.
func (e *Editor) ctrl(r rune, emit func(Action)) {
	switch {
	case r == '/' || r == '-':
		e.control(0x1f, emit) // the byte that other terminals send for this key
	case r >= '@' && r < del:
		e.control(byte(r)&0x1f, emit)
	}
}

func either(yes bool, a, b key) key {
	if yes {
		return a
	}
	return b
}
