package line

import "unicode/utf8"

// Key says what a decoded key is about to do.
type Key uint8

// The kinds of keys that Observe reports.
const (
	KeyText    Key = iota + 1 // inserts a typed or pasted character, or completes a word
	KeyEdit                   // moves the cursor, or deletes or swaps characters
	KeyCut                    // deletes text that KeyYank can insert again
	KeyYank                   // inserts the text that was cut last
	KeyUndo                   // reverts the last change
	KeyHistory                // browses or searches the history
	KeyEnter                  // submits the draft
)

// Observe makes the editor call f before it applies a key to the draft. r is the first character that a KeyText or a
// KeyYank inserts. f may replace the draft, and the key then applies to the new draft.
func (e *Editor) Observe(f func(k Key, r rune)) { e.observer = f }

func (e *Editor) report(k Key, r rune) {
	if e.observer != nil {
		e.observer(k, r)
	}
}

// reportCommand reports a key that is bound to an editor command.
func (e *Editor) reportCommand(k key) {
	switch k {
	case keySelectOlder, keySelectNewer: // These keys leave the draft alone.
	case keyEnter, keyBackTab: // submitDraft and handleTab report these keys.
	case keyUp, keyDown, keySearch, keySearchOlder, keySearchNewer, keyCancel:
		e.report(KeyHistory, 0)
	case keyKillWordLeft, keyKillToSpaceLeft, keyKillWordRight, keyKillEnd, keyKillStart:
		e.report(KeyCut, 0)
	case keyYank:
		first, _ := utf8.DecodeRune(e.killed)
		e.report(KeyYank, first)
	case keyUndo:
		e.report(KeyUndo, 0)
	default:
		e.report(KeyEdit, 0)
	}
}
