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
	keyKillWordLeft    // Alt-Backspace: deletes the word of letters and digits before the cursor
	keyKillToSpaceLeft // Ctrl-W: deletes back to the previous whitespace
	keyKillWordRight
	keyKillEnd
	keyKillStart
	keyYank
	keyTranspose
	keyBackTab
	keySearch      // Ctrl-R: opens an incremental history search
	keySearchOlder // Page Up: shows an older line that contains the draft
	keySearchNewer // Ctrl-S and Page Down: shows the next newer match
	keyCancel      // Ctrl-G: cancels a search, history browsing or completion, and restores the draft
	keySelectOlder
	keySelectNewer
	keyUndo
	keyEnter
)

// handleControlByte handles one control byte outside a paste.
func (e *Editor) handleControlByte(b byte, emit func(Action)) {
	switch b {
	case '\r':
		e.dec.cr = true
		e.submitDraft(emit)
		return
	case '\n':
		if e.plain || e.dumb != nil {
			e.submitDraft(emit)
		} else {
			e.lineBreaks |= typedLineBreaks
			e.insert('\n', emit) // Ctrl-J inserts a line break without sending the draft
		}
		return
	case 0x03:
		e.handleInterrupt(emit)
		return
	case 0:
		if e.plain {
			e.markInvalid(emit) // valid text contains no NUL bytes, so treat the line as wrongly encoded
			return
		}
	case 0x04:
		if e.search.open {
			e.cancelAndRestoreDraft() // Ctrl-D must not end the session during a search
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
			e.handleTab(1, emit)
		}
		return
	case 0x0c:
		if !e.plain && e.dumb == nil {
			e.screen.markDirty(changed)
			emit(Action{Kind: Clear})
		}
		return
	}
	e.handleKey(controlKey(b), emit)
}

// handleKey performs the editor command that is bound to k.
func (e *Editor) handleKey(k key, emit func(Action)) {
	e.dec.pressed = e.dec.pressed || k != keyNone
	if k == keyNone || !e.supportsKey(k) {
		return
	}
	e.reportCommand(k)
	if e.search.open && e.handleSearchKey(k) {
		return
	}
	switch k {
	case keyBackTab, keySearch, keySearchOlder, keySearchNewer, keyCancel:
	default:
		e.endCompletionAndSearch()
	}
	switch k {
	case keyLeft:
		e.moveCursor(e.prevGraphemeBoundary(e.cursor))
	case keyRight:
		e.moveCursor(e.nextGraphemeBoundary(e.cursor))
	case keyHome:
		e.moveCursor(0)
	case keyEnd:
		e.moveCursor(len(e.draft))
	case keyWordLeft:
		e.moveCursor(e.prevWordStart())
	case keyWordRight:
		e.moveCursor(e.nextWordEnd())
	case keyUp:
		e.showOlderHistory(emit)
	case keyDown:
		e.showNewerHistory()
	case keySelectOlder:
		emit(Action{Kind: Pick, Dir: -1})
	case keySelectNewer:
		emit(Action{Kind: Pick, Dir: 1})
	case keyBackTab:
		e.handleTab(-1, emit)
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
		e.cancelAndRestoreDraft()
	case keyEnter:
		e.submitDraft(emit)
	default:
		e.handleEditKey(k, emit)
	}
	if len(e.draft) == 0 && !e.plain {
		e.dec.invalid = false // the invalid input was erased
	}
}

// supportsKey reports whether this kind of editor handles k. A plain editor supports only the keys that are useful
// without echo. A dumb terminal supports no keys that move the cursor within the draft.
func (e *Editor) supportsKey(k key) bool {
	switch k {
	case keyBackspace, keyKillStart:
		return true
	case keyKillToSpaceLeft, keyKillWordLeft, keyUp, keyDown, keySelectOlder, keySelectNewer, keyEnter:
		return !e.plain
	}
	return !e.plain && e.dumb == nil
}

// handleEditKey handles the keys that change the draft.
func (e *Editor) handleEditKey(k key, emit func(Action)) {
	switch k {
	case keyBackspace:
		from := e.prevGraphemeBoundary(e.cursor)
		e.remove(from+backspaceOffset(e.draft[from:e.cursor]), e.cursor, false)
	case keyDelete:
		e.remove(e.cursor, e.nextGraphemeBoundary(e.cursor), false)
	case keyKillWordLeft:
		e.remove(e.prevWordStart(), e.cursor, true)
	case keyKillToSpaceLeft:
		e.remove(e.prevSpaceDelimitedWordStart(), e.cursor, true)
	case keyKillWordRight:
		e.remove(e.cursor, e.nextWordEnd(), true)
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
