package render

import (
	"iter"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"moniker/sshfront/markup"
	"moniker/sshfront/nick"
)

// Bounds of one MentionSearch.
const (
	maxLookups  = 1_000   // calls of present, each of which takes the lock of the state
	maxExamined = 1 << 20 // bytes of texts that have the letters of the name
)

// MentionSearch looks for a name in many texts, with bounds on the work for all of them. Past maxLookups
// no other name counts as present. Past maxExamined the letters of the name count unless they are inside a
// Latin word, so that no mention is missed.
type MentionSearch struct {
	Name       string
	OtherNames string // of the same user, separated by blanks
	Keywords   string // words that count wherever no letter or digit touches them, separated by blanks
	NeedsSign  bool   // only @name counts, and not in code
	Rivals     Rivals // may be nil

	lookups, examined int
}

// Rivals tells apart users whose names have the same folded form, such as José and Jose.
type Rivals interface {
	// Own reports whether a name belongs to another user than the one who is looked for.
	Own(name string) bool
}

// Reset renews the bounds.
func (s *MentionSearch) Reset() { s.lookups, s.examined = 0, 0 }

// In reports whether text mentions the nickname. The nickname must be a word of its own, in any spelling that Fold makes
// equal, and not part of a link or an address. Without @, it must not be part of a path or of code either. A verbatim
// text has no markup, so it contains no code.
//
// Chinese and Japanese have no spaces around a nickname, and Korean appends particles. In these scripts the nickname
// counts unless it is part of a longer nickname for which present returns true. present may be nil.
func (s *MentionSearch) In(text string, verbatim bool, present func(longer string) bool) bool {
	for range s.all(text, verbatim, present) {
		return true
	}
	return false
}

func (s *MentionSearch) spent() bool { return s.examined > maxExamined }

// all yields the start and end of each mention in text, first those of the names and then those of each
// keyword. Its work for each is linear in the text.
func (s *MentionSearch) all(text string, verbatim bool, present func(string) bool) iter.Seq2[int, int] {
	return func(yield func(from, to int) bool) {
		more := s.each(s.Name, text, verbatim, present, yield)
		for name, rest := "", s.OtherNames; more && rest != ""; {
			name, rest, _ = strings.Cut(rest, " ")
			more = s.each(name, text, verbatim, present, yield)
		}
		for word, rest := "", s.Keywords; more && rest != ""; {
			word, rest, _ = strings.Cut(rest, " ")
			more = eachKeyword(word, text, yield)
		}
	}
}

// eachKeyword yields the occurrences of one keyword. It reports false if yield has.
func eachKeyword(word, text string, yield func(from, to int) bool) bool {
	for from, to := findWord(text, word, 0); from >= 0; from, to = findWord(text, word, to) {
		o := occurrence{text[:from], text[from:to], text[to:]}
		if o.isWord() && !yield(from, to) {
			return false
		}
	}
	return true
}

// isRival reports whether a spelling of a name is the name of another user.
func (s *MentionSearch) isRival(spelling, name string) bool {
	if s.Rivals == nil || strings.EqualFold(spelling, name) {
		return false
	}
	s.lookups++
	return s.lookups <= maxLookups && s.Rivals.Own(spelling)
}

// each yields the mentions of one name. It reports false if yield has.
func (s *MentionSearch) each(name, text string, verbatim bool, present func(string) bool, yield func(from, to int) bool) bool {
	from, to := findWord(text, name, 0)
	if from < 0 { // so it is with nearly all texts
		return true
	}
	known := func(name string) bool {
		if present == nil {
			return false
		}
		s.lookups++
		return s.lookups <= maxLookups && present(name)
	}
	var code, links, addresses []markup.Span
	s.examined += len(text)
	if !s.spent() {
		links, addresses = addressSpans(text, known)
		if !verbatim {
			code = markup.CodeSpans(text)
		}
	}
	counts := func(o occurrence) bool {
		at := len(o.before)
		if s.NeedsSign && (!o.hasSign() || covers(&code, at)) {
			return false
		}
		if s.isRival(o.name, name) {
			return false
		}
		if o.hasSign() {
			return !covers(&links, at) && !o.signIsOfAddress(known) && o.isName(known)
		}
		return !covers(&links, at) && !covers(&code, at) && !covers(&addresses, at) && o.isName(known)
	}
	for ; from >= 0; from, to = findWord(text, name, to) {
		if (s.spent() || counts(occurrence{text[:from], text[from:to], text[to:]})) && !yield(from, to) {
			return false
		}
	}
	return true
}

// covers reports whether one of some spans has an offset. It drops those that end before.
func covers(spans *[]markup.Span, at int) bool {
	for len(*spans) > 0 && (*spans)[0].To <= at {
		*spans = (*spans)[1:]
	}
	return len(*spans) > 0 && (*spans)[0].From <= at
}

// findWord returns the next spelling of a name that may be a mention, or -1. It passes over the letters inside a
// Latin word, and over other words without an @, because both are frequent.
func findWord(text, name string, at int) (from, to int) {
	for from, to = find(text, name, at); from >= 0; from, to = find(text, name, to) {
		o := occurrence{text[:from], text[from:to], text[to:]}
		if !splitsWord(text, from) && !splitsWord(text, to) && (o.hasSign() || !isOtherWord(o.name, name)) {
			break
		}
	}
	return from, to
}

// splitsWord reports whether an offset is between two letters or digits of ASCII.
func splitsWord(text string, at int) bool {
	return at > 0 && at < len(text) && text[at-1]|text[at] < utf8.RuneSelf && inWord(rune(text[at-1])) && inWord(rune(text[at]))
}

// occurrence is a text, cut around the letters of a name.
type occurrence struct{ before, name, after string }

// hasSign reports whether the letters follow an @.
func (o occurrence) hasSign() bool { return lastRune(o.before) == '@' || lastRune(o.before) == '＠' }

// isWord reports whether the letters are no part of a longer word.
func (o occurrence) isWord() bool {
	right := firstRune(o.after)
	return o.mayStartAfter(lastRune(o.before)) && o.mayEndBefore(right) && !unicode.Is(unicode.M, right) && !o.inContraction()
}

// isName reports whether the letters are the name, and not part of a word or of a longer name.
func (o occurrence) isName(known func(string) bool) bool {
	left, right := lastRune(trimJoinerRight(o.before)), firstRune(trimJoinerLeft(o.after))
	switch sign := lastRune(o.before); {
	case sign == '#' || sign == '＃' || sign == '$', sign == ':' && firstRune(o.after) == ':': // a room, a variable, an emoji
		return false
	case o.inContraction(), unicode.Is(unicode.M, right):
		return false
	case !inWord(left) && !inWord(right):
		return true
	}
	return o.mayStartAfter(left) && o.mayEndBefore(right) && !o.inLongerName(known)
}

// inContraction reports whether the letters are the don of don't, or the ll of we'll.
func (o occurrence) inContraction() bool {
	for _, apostrophe := range [...]string{"'", "’"} {
		if rest, is := strings.CutPrefix(o.after, apostrophe); is && strings.EqualFold(firstWord(rest), "t") {
			return true
		}
		if word, is := strings.CutSuffix(o.before, apostrophe); is && inWord(lastRune(word)) && len(o.name) <= 2 {
			return true
		}
	}
	return false
}

// mayStartAfter reports whether the name can begin a word after the character r.
func (o occurrence) mayStartAfter(r rune) bool {
	own, other := scriptOf(firstRune(o.name)), scriptOf(r)
	switch {
	case !inWord(r):
		return true
	case own != other:
		return !o.isShort() || o.hasHonorific()
	case own == hiragana:
		return o.hasHonorific() || (!o.isShort() && strings.ContainsRune(kanaParticles, r))
	}
	return o.standsOut(own)
}

// mayEndBefore reports whether the name can end a word before the character r.
func (o occurrence) mayEndBefore(r rune) bool {
	own, other := scriptOf(lastRune(o.name)), scriptOf(r)
	switch {
	case !inWord(r):
		return true
	case own == spaced && other == spaced:
		return false
	case o.hasSign() || o.hasHonorific():
		return true
	case o.isShort():
		return false
	case own != other:
		return true
	case own == hiragana:
		return strings.ContainsRune(kanaParticles, r)
	case own == hangul:
		return slices.Contains(strings.Fields(hangulParticles), firstWord(o.after))
	}
	return o.standsOut(own)
}

// What follows a name in Japanese and Korean.
const (
	kanaParticles   = "はがをにへとのもでかねよ"
	hangulParticles = "이 가 은 는 을 를 의 도 만 와 과 랑 이랑 하고 에게 에게는 에게도 에게서 한테 한테는 한테도 한테서 께 께서 아 야 이가 이는 이를 이도 이한테 이야 보다 처럼 입니다 예요 이에요"
	honorifics      = "さん さま ちゃん くん 様 님 씨"
)

func (o occurrence) hasHonorific() bool {
	for h := range strings.FieldsSeq(honorifics) {
		if strings.HasPrefix(o.after, h) {
			return true
		}
	}
	return false
}

// isShort reports whether the name is one character or a number, which many words and dates contain.
func (o occurrence) isShort() bool {
	return utf8.RuneCountInString(o.name) == 1 || !strings.ContainsFunc(o.name, unicode.IsLetter)
}

// standsOut reports whether the name is long enough to be recognised between letters of its own script.
func (o occurrence) standsOut(s script) bool {
	const syllables = 5 // letters of Thai and its neighbours that make two
	return (s == han && !o.isShort()) || (s == unspaced && utf8.RuneCountInString(o.name) >= syllables)
}

// inLongerName reports whether the name and some letters next to it are the name of another user.
func (o occurrence) inLongerName(known func(string) bool) bool {
	const around = 3 // letters on each side that are tried together
	left, right := "", ""
	var lefts []string
	for range nick.MaxLetters {
		r, size := utf8.DecodeLastRuneInString(o.before[:len(o.before)-len(left)])
		if !inWord(r) && !joinsName(r) {
			break
		}
		left = o.before[len(o.before)-len(left)-size:]
		lefts = append(lefts, left)
		if known(left + o.name) {
			return true
		}
	}
	for i := range nick.MaxLetters {
		r, size := utf8.DecodeRuneInString(o.after[len(right):])
		if !inWord(r) && !joinsName(r) {
			break
		}
		right = o.after[:len(right)+size]
		both := func(left string) bool { return known(left + o.name + right) }
		if both("") || (i < around && slices.ContainsFunc(lefts[:min(len(lefts), around)], both)) {
			return true
		}
	}
	return false
}

// script is a group of letters in which words end in the same way.
type script int

const (
	spaced script = iota // Latin and most others, and digits
	han
	hiragana
	katakana
	hangul
	unspaced // Thai and its neighbours
)

func scriptOf(r rune) script {
	switch {
	case r < utf8.RuneSelf:
		return spaced
	case unicode.In(r, unicode.Han, unicode.Bopomofo):
		return han
	case unicode.Is(unicode.Hiragana, r):
		return hiragana
	case unicode.Is(unicode.Katakana, r) || r == 'ー':
		return katakana
	case unicode.Is(unicode.Hangul, r):
		return hangul
	case unicode.In(r, unicode.Thai, unicode.Lao, unicode.Khmer, unicode.Myanmar, unicode.Tibetan):
		return unspaced
	}
	return spaced
}

func inWord(r rune) bool {
	if r < utf8.RuneSelf {
		return (r|0x20 >= 'a' && r|0x20 <= 'z') || (r >= '0' && r <= '9')
	}
	return unicode.In(r, unicode.L, unicode.N, unicode.M)
}

// joinsName reports whether r may occur between the letters of a name: bob is not in bob-at-home.
func joinsName(r rune) bool { return r == '-' || r == '.' || r == '_' }

func trimJoinerLeft(s string) string {
	if joinsName(firstRune(s)) {
		return s[1:]
	}
	return s
}

func trimJoinerRight(s string) string {
	if joinsName(lastRune(s)) {
		return s[:len(s)-1]
	}
	return s
}

// firstWord returns the word at the start of s, but no more of it than a name can hold.
func firstWord(s string) string {
	s = s[:min(len(s), nick.MaxBytes)]
	return s[:len(s)-len(strings.TrimLeftFunc(s, inWord))]
}

func firstRune(s string) rune {
	r, _ := utf8.DecodeRuneInString(s)
	return r
}

func lastRune(s string) rune {
	r, _ := utf8.DecodeLastRuneInString(s)
	return r
}
