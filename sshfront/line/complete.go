package line

import (
	"strings"
	"unicode"
	"unicode/utf8"
)

const maxCandidates = 256 // further candidates are ignored

// completion holds the candidates that Tab cycles through, until another key accepts one. If
// words is empty, no completion is active.
type completion struct {
	words       []string // the candidates, and last the text that the user typed
	current     int      // index of the word that is in the draft
	from        int      // offset of that word
	dir         int      // direction of the last Complete action
	endsInBlank bool     // a blank was added to each candidate
	blankAdded  bool     // the character before the cursor is an added blank
}

// SetCompletions answers a Complete action. Call it from within emit.
//
// A single word replaces the word before the cursor and is followed by after. If a blank
// already follows, it serves as the blank at the end of after. Of several words, the draft
// gets the first one (the last one for Shift-Tab). Tab and Shift-Tab then cycle through the
// words and the typed text without further actions, until any other key accepts the current
// word. Without words, nothing happens. Words that do not fit into the draft are skipped. If
// the user types punctuation such as a comma next, it replaces the added blank.
func (e *Editor) SetCompletions(words []string, after string) {
	if len(words) == 0 {
		return
	}
	if len(words) == 1 {
		e.completeOnly(words[0], after)
		return
	}
	c := completion{from: e.wordStart(), dir: e.completion.dir, endsInBlank: after == " "}
	if e.blankFollows() {
		after, c.endsInBlank = strings.TrimSuffix(after, " "), false
	}
	for _, w := range words[:min(len(words), maxCandidates)] {
		c.words = append(c.words, cut(Sanitize(w), maxWord)+after)
	}
	c.words = append(c.words, string(e.draft[c.from:e.cursor]))
	c.current = len(c.words) - 1
	e.cycle(c, c.dir)
}

// completeOnly completes with the only candidate.
func (e *Editor) completeOnly(word, after string) {
	short, blank := strings.CutSuffix(after, " ")
	if !blank || !e.blankFollows() {
		if e.replaceWord(word + after) {
			e.completion.blankAdded = after == " "
		}
	} else if e.replaceWord(word+short) && e.draft[e.cursor] == ' ' {
		e.cursor++
		e.screen.markDirty(changed)
	}
}

func (e *Editor) blankFollows() bool {
	return e.cursor < len(e.draft) && (e.draft[e.cursor] == ' ' || e.draft[e.cursor] == '\n')
}

// complete handles Tab and Shift-Tab.
func (e *Editor) complete(dir int, emit func(Action)) {
	if e.completion.words != nil {
		e.cycle(e.completion, dir)
		return
	}
	e.acceptMatch()
	from := e.wordStart()
	e.completion.dir = dir
	emit(Action{Kind: Complete, Text: string(e.draft[from:e.cursor]), Before: string(e.draft[:from]), Dir: dir})
}

// cycle puts the next word of c in direction dir into the draft.
func (e *Editor) cycle(c completion, dir int) {
	for range c.words {
		c.current = (c.current + dir + len(c.words)) % len(c.words)
		if w := c.words[c.current]; len(e.draft)-(e.cursor-c.from)+len(w) <= e.limit {
			e.replace(c.from, e.cursor, w)
			e.cursor = c.from + len(w)
			break
		}
	}
	c.blankAdded = c.endsInBlank && c.current < len(c.words)-1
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

// wordStart returns the start of the word before the cursor. Words are separated by blanks, and by
// punctuation beyond ASCII, because Chinese and Japanese have no blanks. There a word also starts
// at the @ or # of a name. A word longer than maxWord is not completed: wordStart then returns the
// cursor.
func (e *Editor) wordStart() int {
	i := e.cursor
	for i > 0 && e.cursor-i <= maxWord {
		r, n := utf8.DecodeLastRune(e.draft[:i])
		before, _ := utf8.DecodeLastRune(e.draft[:i-n])
		first := i == n || isBlank(before)
		switch {
		case isBlank(r), r >= utf8.RuneSelf && unicode.IsPunct(r) && !isNameSign(r) && !(first && isCommandSign(r)):
			return i
		case isNameSign(r) && (before >= utf8.RuneSelf || strings.ContainsRune("([{\"'", before)):
			return i - n
		}
		i -= n
	}
	if e.cursor-i > maxWord {
		return e.cursor
	}
	return i
}

func isBlank(r rune) bool { return r == ' ' || r == '\n' || r == '\u3000' }

// isNameSign reports whether r comes before the name of a user or a room.
func isNameSign(r rune) bool { return r == '@' || r == '#' || r == '＠' || r == '＃' }

// isCommandSign reports whether r may be typed for the slash of a command or the colon of an emoji.
func isCommandSign(r rune) bool { return r == '、' || r == '､' || r == '／' || r == '：' }
