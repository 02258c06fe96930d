package line

// ReplaceWord replaces the word before the cursor, which is the Text of a Complete action, by
// s and moves the cursor after it. It does nothing if the draft would exceed its limit.
//
// Deprecated: It exists only for programs that were written against earlier releases.
func (e *Editor) ReplaceWord(s string) { e.replaceWord(s) }
