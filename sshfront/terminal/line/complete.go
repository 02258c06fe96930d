package line

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

const maxCandidates = 256 // max number of completion candidates; any further candidates are ignored

// completion holds the candidates that Tab cycles through. Any other key accepts the current candidate and ends the
// completion. The words slice is empty when no completion is active.
type completion struct {
	words       []string // the candidates, followed by the text that the user originally typed
	current     int      // index in the words slice of the candidate that the draft currently shows
	from        int      // byte offset of the current word in the draft
	dir         int      // direction of the last completion: 1 for Tab, -1 for Shift-Tab
	endsInSpace bool     // a space was appended to each candidate
	spaceAdded  bool     // the character before the cursor is a space that completion added
}

// SetCompletions supplies the candidates for a Complete action. Call it from within the emit callback.
//
// A single candidate, with suffix appended, replaces the word before the cursor. If suffix ends in a space and a
// space already follows the cursor, the space is not duplicated. With several candidates, the first is inserted (the
// last for Shift-Tab). Tab and Shift-Tab then cycle through the candidates and the original text without emitting
// further actions, until another key accepts the current one. With no candidates, nothing happens. Candidates that do
// not fit into the draft are skipped. If the user next types punctuation such as a comma, it replaces the added
// space.
func (e *Editor) SetCompletions(words []string, suffix string) {
	if len(words) == 0 {
		return
	}
	if len(words) == 1 {
		e.completeSingleCandidate(words[0], suffix)
		return
	}
	c := completion{from: e.wordStart(), dir: e.completion.dir, endsInSpace: suffix == " "}
	if e.hasSpaceAfterCursor() {
		suffix, c.endsInSpace = strings.TrimSuffix(suffix, " "), false
	}
	for _, w := range words[:min(len(words), maxCandidates)] {
		c.words = append(c.words, truncateUTF8(Sanitize(w), maxWord)+suffix)
	}
	c.words = append(c.words, string(e.draft[c.from:e.cursor]))
	c.current = len(c.words) - 1
	e.cycleCompletion(c, c.dir)
}

// Completing reports whether Tab would replace the word that it has just inserted with another candidate.
func (e *Editor) Completing() bool { return e.completion.words != nil }

// completeSingleCandidate replaces the word before the cursor when there is exactly one candidate.
func (e *Editor) completeSingleCandidate(word, suffix string) {
	short, endsInSpace := strings.CutSuffix(suffix, " ")
	if !endsInSpace || !e.hasSpaceAfterCursor() {
		if e.replaceWord(word + suffix) {
			e.completion.spaceAdded = suffix == " "
		}
	} else if e.replaceWord(word+short) && e.draft[e.cursor] == ' ' {
		e.cursor++
		e.screen.markDirty(changed)
	}
}

func (e *Editor) hasSpaceAfterCursor() bool {
	return e.cursor < len(e.draft) && (e.draft[e.cursor] == ' ' || e.draft[e.cursor] == '\n')
}

// handleTab handles Tab and Shift-Tab.
func (e *Editor) handleTab(dir int, emit func(Action)) {
	e.report(KeyText, '\t')
	if e.completion.words != nil {
		e.cycleCompletion(e.completion, dir)
		return
	}
	e.acceptMatch()
	from := e.wordStart()
	e.completion.dir = dir
	emit(Action{Kind: Complete, Text: string(e.draft[from:e.cursor]), Before: string(e.draft[:from]), Dir: dir})
}

// cycleCompletion replaces the current candidate in the draft with the next one (dir 1) or the previous one (dir -1).
func (e *Editor) cycleCompletion(c completion, dir int) {
	for range c.words {
		c.current = (c.current + dir + len(c.words)) % len(c.words)
		if w := c.words[c.current]; len(e.draft)-(e.cursor-c.from)+len(w) <= e.limit {
			e.replace(c.from, e.cursor, w)
			e.cursor = c.from + len(w)
			break
		}
	}
	c.spaceAdded = c.endsInSpace && c.current < len(c.words)-1
	e.completion = c
}

func (e *Editor) replaceWord(s string) (done bool) {
	s = Sanitize(s)
	from := e.wordStart()
	if len(e.draft)-(e.cursor-from)+len(s) > e.limit {
		return false
	}
	e.replace(from, e.cursor, s)
	e.cursor = from + len(s)
	return true
}

// wordStart returns the start offset of the word before the cursor. Words are separated by whitespace. Because
// Chinese and Japanese are written without spaces, non-ASCII punctuation also separates words, and an @ or # after
// non-ASCII text starts a new word. If the word is longer than maxWord, wordStart returns the cursor offset, so that
// the word is not completed.
func (e *Editor) wordStart() int {
	i := e.cursor
	for i > 0 && e.cursor-i <= maxWord {
		r, n := utf8.DecodeLastRune(e.draft[:i])
		before, _ := utf8.DecodeLastRune(e.draft[:i-n])
		first := i == n || isSpace(before)
		switch {
		case isSpace(r), r >= utf8.RuneSelf && unicode.IsPunct(r) && !isNamePrefix(r) && !(first && isCJKCommandPrefix(r)):
			return i
		case isNamePrefix(r) && (before >= utf8.RuneSelf || strings.ContainsRune("([{\"'", before)):
			return i - n
		}
		i -= n
	}
	if e.cursor-i > maxWord {
		return e.cursor
	}
	return i
}

func isSpace(r rune) bool { return r == ' ' || r == '\n' || r == '\u3000' }

// isNamePrefix reports whether r is the @ before a nickname or the # before a room name, in normal or full width.
func isNamePrefix(r rune) bool { return r == '@' || r == '#' || r == '＠' || r == '＃' }

// isCJKCommandPrefix reports whether r is a character that CJK input methods produce instead of a command's slash or
// an emoji shortcode's colon.
func isCJKCommandPrefix(r rune) bool { return r == '、' || r == '､' || r == '／' || r == '：' }
