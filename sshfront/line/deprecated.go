package line

// ReplaceWord replaces the word before the cursor with s and moves the cursor to the end of s. The replaced word is
// the one that a Complete action reports in Text. ReplaceWord does nothing if the draft would exceed its limit.
//
// Deprecated: It exists only for programs that were written against earlier releases.
func (e *Editor) ReplaceWord(s string) { e.replaceWord(s) }
