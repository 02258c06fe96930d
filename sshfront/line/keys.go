package line

type key uint8

const (
	keyNone key = iota
	keyLeft
	keyRight
	keyUp
	keyDown
	keyHome
	keyEnd
	keyWordLeft
	keyWordRight
	keyBackspace
	keyDelete
	keyKillWordLeft  // Alt-Backspace: removes letters and digits
	keyKillBlankLeft // Ctrl-W: removes up to a blank
	keyKillWordRight
	keyKillEnd
	keyKillStart
	keyYank
	keyTranspose
	keyBackTab
	keySearch      // Ctrl-R: opens a search with a query of its own
	keySearchOlder // Page Up: shows an older line that contains the draft
	keySearchNewer // Ctrl-S and Page Down: the next newer one
	keyCancel      // Ctrl-G: restores the draft from before the search, history or completion
	keyPickOlder
	keyPickNewer
	keyUndo
	keyEnter
)

// control handles one control byte outside a paste.
func (e *Editor) control(b byte, emit func(Action)) {
	switch b {
	case '\r':
		e.dec.cr = true
		e.enter(emit)
		return
	case '\n':
		if e.plain || e.dumb != nil {
			e.enter(emit)
		} else {
			e.rows |= typedRows
			e.insert('\n', emit) // Ctrl-J inserts a line break without sending the draft
		}
		return
	case 0x03:
		e.interrupt(emit)
		return
	case 0:
		if e.plain {
			e.markInvalid(emit) // NUL does not occur in text
			return
		}
	case 0x04:
		if e.search.open {
			e.cancel() // Ctrl-D must not end the session during a search
			return
		}
		switch {
		case len(e.draft) == 0:
			emit(Action{Kind: EOF})
			return
		case e.plain:
			e.markInvalid(emit)
			return
		}
	case '\t':
		if e.plain {
			e.insert('\t', emit)
		} else {
			e.complete(1, emit)
		}
		return
	case 0x0c:
		if !e.plain && e.dumb == nil {
			e.screen.markDirty(changed)
			emit(Action{Kind: Clear})
		}
		return
	}
	e.press(controlKey(b), emit)
}

// press handles one key.
func (e *Editor) press(k key, emit func(Action)) {
	e.dec.pressed = e.dec.pressed || k != keyNone
	if k == keyNone || !e.supports(k) {
		return
	}
	if e.search.open && e.searchKey(k) {
		return
	}
	switch k {
	case keyBackTab, keySearch, keySearchOlder, keySearchNewer, keyCancel:
	default:
		e.endModes()
	}
	switch k {
	case keyLeft:
		e.moveTo(e.prev(e.cursor))
	case keyRight:
		e.moveTo(e.next(e.cursor))
	case keyHome:
		e.moveTo(0)
	case keyEnd:
		e.moveTo(len(e.draft))
	case keyWordLeft:
		e.moveTo(e.wordLeft())
	case keyWordRight:
		e.moveTo(e.wordRight())
	case keyUp:
		e.up(emit)
	case keyDown:
		e.down()
	case keyPickOlder:
		emit(Action{Kind: Pick, Dir: -1})
	case keyPickNewer:
		emit(Action{Kind: Pick, Dir: 1})
	case keyBackTab:
		e.complete(-1, emit)
	case keySearch:
		if e.history.searching {
			e.searchHistory(1) // continue the Page Up search
		} else {
			e.openSearch()
		}
	case keySearchOlder:
		e.searchHistory(1)
	case keySearchNewer:
		e.searchHistory(-1)
	case keyCancel:
		e.cancel()
	case keyEnter:
		e.enter(emit)
	default:
		e.edit(k, emit)
	}
	if len(e.draft) == 0 && !e.plain {
		e.dec.invalid = false // the invalid input was erased
	}
}

// supports reports whether this kind of editor handles k. A plain editor only knows the keys
// that help to type a line without seeing it. A dumb terminal cannot move its cursor into the
// draft.
func (e *Editor) supports(k key) bool {
	switch k {
	case keyBackspace, keyKillStart:
		return true
	case keyKillBlankLeft, keyKillWordLeft, keyUp, keyDown, keyPickOlder, keyPickNewer, keyEnter:
		return !e.plain
	}
	return !e.plain && e.dumb == nil
}

// edit handles the keys that change the draft.
func (e *Editor) edit(k key, emit func(Action)) {
	switch k {
	case keyBackspace:
		from := e.prev(e.cursor)
		e.remove(from+lastSign(e.draft[from:e.cursor]), e.cursor, false)
	case keyDelete:
		e.remove(e.cursor, e.next(e.cursor), false)
	case keyKillWordLeft:
		e.remove(e.wordLeft(), e.cursor, true)
	case keyKillBlankLeft:
		e.remove(e.blankLeft(), e.cursor, true)
	case keyKillWordRight:
		e.remove(e.cursor, e.wordRight(), true)
	case keyKillEnd:
		e.remove(e.cursor, len(e.draft), true)
	case keyKillStart:
		e.remove(0, e.cursor, true)
	case keyYank:
		e.yank(emit)
	case keyTranspose:
		e.transpose()
	case keyUndo:
		e.undo()
	}
}
