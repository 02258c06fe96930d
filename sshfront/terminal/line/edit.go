package line

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"moniker/sshfront/text/safe"
)

// closingPunctuation lists the characters that follow a word without a space. If the user types such a character
// right after tab completion, the character replaces the space that the completion added.
const closingPunctuation = ".,;:!?)，。、；：！？）"

// insert inserts r at the cursor, unless r is not allowed there (see Sanitize) or the draft is
// full. While a search is open, r extends the query instead.
func (e *Editor) insert(r rune, emit func(Action)) {
	e.report(KeyText, r)
	if e.search.open && e.dec.paste && (r < ' ' || len(e.search.query)+utf8.RuneLen(r) > maxWord) {
		e.convertQueryToDraft()
	}
	if e.search.open && r != '\n' {
		e.extendQuery(r)
		return
	}
	if e.completion.spaceAdded && strings.ContainsRune(closingPunctuation, r) {
		e.remove(e.cursor-1, e.cursor, false)
	}
	e.endCompletionAndSearch()
	before, size := utf8.DecodeLastRune(e.draft[:e.cursor])
	if size == 0 {
		before = '\n'
	}
	if r != '\n' && r != '\t' && (!safe.Visible(r) || (safe.Joiner(r) && !safe.Joins(before, r))) {
		return
	}
	if e.overflowed {
		return
	}
	if len(e.draft)+utf8.RuneLen(r) > e.limit {
		e.overflowed = true
		emit(Action{Kind: Overflow})
		return
	}
	if e.cursor == 0 {
		e.startsWithPaste = e.dec.paste
	}
	appended := e.cursor == len(e.draft) && r >= ' ' && r < del && before < utf8.RuneSelf
	var buf [utf8.UTFMax]byte
	n := utf8.EncodeRune(buf[:], r)
	e.recordTyped(n)
	e.draft = append(e.draft, buf[:n]...)
	copy(e.draft[e.cursor+n:], e.draft[e.cursor:len(e.draft)-n])
	copy(e.draft[e.cursor:], buf[:n])
	e.cursor += n
	if appended {
		e.screen.recordAppendedByte(byte(r))
	} else {
		e.screen.markDirty(changed)
	}
}

// yank inserts the most recently killed text at the cursor. It inserts nothing unless the entire text fits in the
// draft.
func (e *Editor) yank(emit func(Action)) {
	if len(e.draft)+len(e.killed) > e.limit {
		if !e.overflowed {
			e.overflowed = true
			emit(Action{Kind: Overflow})
		}
		return
	}
	e.replace(e.cursor, e.cursor, string(e.killed))
	e.cursor += len(e.killed)
}

// remove deletes the bytes [from, to) of the draft and moves the cursor to the start of that range. If saveForYank is
// true, Ctrl-Y can reinsert the text.
func (e *Editor) remove(from, to int, saveForYank bool) {
	if from >= to {
		return
	}
	if saveForYank {
		e.killed = append(e.killed[:0:0], e.draft[from:to]...)
	}
	e.replace(from, to, "")
	e.cursor = from
}

// replace replaces the bytes [from, to) of the draft with s. The cursor moves only if it would otherwise be past the
// end of the draft.
func (e *Editor) replace(from, to int, s string) {
	e.completion = completion{dir: e.completion.dir}
	if from == to && s == "" {
		return
	}
	e.undoLog.add(draftChange{at: from, n: len(s), old: string(e.draft[from:to]), cursor: e.cursor})
	if len(s) < to-from {
		e.overflowed = false
	}
	e.draft = slices.Replace(e.draft, from, to, []byte(s)...)
	e.cursor = min(e.cursor, len(e.draft))
	e.screen.markDirty(changed)
}

func (e *Editor) moveCursor(i int) {
	if i != e.cursor {
		e.cursor = i
		e.screen.markDirty(changed)
	}
}

// nextGraphemeBoundary returns the end of the grapheme cluster that contains offset i.
func (e *Editor) nextGraphemeBoundary(i int) int {
	for at := e.findKnownBoundary(i); at < len(e.draft); {
		n, _ := graphemeAt(e.draft, at, false)
		at += n
		if at > i {
			return at
		}
	}
	return len(e.draft)
}

// prevGraphemeBoundary returns the last grapheme cluster boundary before offset i.
func (e *Editor) prevGraphemeBoundary(i int) int {
	at := e.findKnownBoundary(i - 1)
	for at < len(e.draft) {
		n, _ := graphemeAt(e.draft, at, false)
		if at+n >= i {
			break
		}
		at += n
	}
	return at
}

// backspaceOffset returns the offset within a grapheme cluster from which Backspace deletes. In scripts such as Thai,
// Devanagari and Hangul jamo, a cluster is typed as several characters, so Backspace deletes only the last character.
// In other scripts and in emoji, Backspace deletes the whole cluster.
func backspaceOffset(cluster []byte) int {
	r, _ := utf8.DecodeRune(cluster)
	if !unicode.IsLetter(r) || unicode.In(r, unicode.Latin, unicode.Greek, unicode.Cyrillic, unicode.Han, unicode.Hiragana, unicode.Katakana) {
		return 0
	}
	n := len(cluster)
	for n > 0 {
		r, size := utf8.DecodeLastRune(cluster[:n])
		n -= size
		if !safe.Joiner(r) { // a joiner is invisible, so it is deleted together with the preceding character
			break
		}
	}
	return n
}

// findKnownBoundary returns a grapheme cluster boundary at or before i from which to scan forward. It searches back
// at most maxGraphemeBytes. Inside a longer run of combining characters, it falls back to a rune boundary.
func (e *Editor) findKnownBoundary(i int) int {
	low := max(0, i-maxGraphemeBytes)
	for i = min(i, len(e.draft)-1); i > low; i-- {
		if !utf8.RuneStart(e.draft[i]) {
			continue
		}
		r, _ := utf8.DecodeRune(e.draft[i:])
		before, _ := utf8.DecodeLastRune(e.draft[:i])
		if isNonCombining(r) && isNonCombining(before) {
			return i
		}
	}
	for i > 0 && !utf8.RuneStart(e.draft[i]) {
		i--
	}
	return max(i, 0)
}

// maxWordSearch is the maximum number of bytes that a word-wise movement or deletion scans for a word boundary.
const maxWordSearch = 1 << 10

// prevWordStart returns the start of the word before the cursor, at a cluster boundary.
func (e *Editor) prevWordStart() int {
	i, inside := e.cursor, false
	for i > max(0, e.cursor-maxWordSearch) {
		r, n := utf8.DecodeLastRune(e.draft[:i])
		if inside && !isWordRune(r) {
			break
		}
		inside = inside || isWordRune(r)
		i -= n
	}
	if i > 0 && i < e.cursor {
		i = e.prevGraphemeBoundary(e.nextGraphemeBoundary(i))
	}
	return i
}

func (e *Editor) nextWordEnd() int {
	i, inside := e.cursor, false
	for i < min(len(e.draft), e.cursor+maxWordSearch) {
		r, n := utf8.DecodeRune(e.draft[i:])
		if inside && !isWordRune(r) {
			break
		}
		inside = inside || isWordRune(r)
		i += n
	}
	if i < len(e.draft) && e.prevGraphemeBoundary(e.nextGraphemeBoundary(i)) < i {
		i = e.nextGraphemeBoundary(i)
	}
	return i
}

func isWordRune(r rune) bool {
	return r == '_' || r == zwj || r == zwnj || unicode.In(r, unicode.L, unicode.N, unicode.M)
}

func (e *Editor) prevSpaceDelimitedWordStart() int {
	i := e.cursor
	for i > 0 && e.draft[i-1] <= ' ' {
		i--
	}
	for i > 0 && e.draft[i-1] > ' ' {
		i--
	}
	return i
}

// transpose swaps the grapheme clusters on either side of the cursor, or the last two clusters if the cursor is at
// the end of the draft.
func (e *Editor) transpose() {
	mid := e.cursor
	if mid == len(e.draft) {
		mid = e.prevGraphemeBoundary(mid)
	}
	from, to := e.prevGraphemeBoundary(mid), e.nextGraphemeBoundary(mid)
	if from == mid || mid == to {
		return
	}
	swapped := string(e.draft[mid:to]) + string(e.draft[from:mid])
	e.replace(from, to, swapped)
	e.cursor = to
}
