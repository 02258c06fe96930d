package match

import (
	"iter"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"moniker/sshfront/text/markup"
	"moniker/sshfront/text/nick"
)

// Work limits for one MentionSearch.
const (
	maxLookups       = 1_000   // max number of nickname lookups, each of which locks the state machine
	maxExaminedBytes = 1 << 20 // maximum total bytes of text to examine in detail; only texts with a possible mention count towards the limit
)

// MentionSearch finds mentions of one user in many texts, and limits the total work. Once a limit is reached, it
// prefers false positives to missed mentions. After maxLookups nickname lookups, it assumes that no other nicknames
// exist. After examining maxExaminedBytes bytes, it counts every match as a mention unless the match is inside a
// Latin word.
type MentionSearch struct {
	Nick        string
	OtherNicks  string      // the user's other nicknames, separated by spaces
	Keywords    string      // space-separated keywords, which match anywhere as whole words
	NeedsSign   bool        // match only @nickname, and only outside code
	OtherOwners OtherOwners // recognizes other users' nicknames that fold to the same string; may be nil

	lookups, examined int
}

// OtherOwners lets a mention search distinguish users whose nicknames become equal once case and accents are removed,
// such as José and Jose.
type OtherOwners interface {
	// Own reports whether the given nickname is owned by another user, not by the user whose mentions are being
	// searched for.
	Own(name string) bool
}

// Reset restores the full work budget.
func (s *MentionSearch) Reset() { s.lookups, s.examined = 0, 0 }

// In reports whether text mentions the nickname. Spellings are compared after folding (see Fold). The nickname must
// be a separate word, and must not be part of a link or an address. Without a leading @, it must not be part of a
// path or of code either. A verbatim text has no markup, so it contains no code.
//
// Chinese and Japanese have no spaces around a nickname, and Korean appends particles. In these scripts, a match
// counts as a mention unless the match is part of a longer nickname. The isPresent callback reports whether such a
// longer nickname exists, and may be nil.
func (s *MentionSearch) In(text string, verbatim bool, isPresent func(longer string) bool) bool {
	for range s.All(text, verbatim, isPresent) {
		return true
	}
	return false
}

func (s *MentionSearch) isOverBudget() bool { return s.examined > maxExaminedBytes }

// All yields the byte range of each mention in text. It yields matches of the user's nicknames first, and
// then matches of the user's keywords. Searching for one nickname or keyword takes time linear in the length of text.
func (s *MentionSearch) All(text string, verbatim bool, isPresent func(string) bool) iter.Seq2[int, int] {
	return func(yield func(from, to int) bool) {
		more := s.yieldNicknameMentions(s.Nick, text, verbatim, isPresent, yield)
		for name, rest := "", s.OtherNicks; more && rest != ""; {
			name, rest, _ = strings.Cut(rest, " ")
			more = s.yieldNicknameMentions(name, text, verbatim, isPresent, yield)
		}
		for word, rest := "", s.Keywords; more && rest != ""; {
			word, rest, _ = strings.Cut(rest, " ")
			more = yieldKeywordMatches(word, text, yield)
		}
	}
}

// yieldKeywordMatches calls yield for each whole-word match of a keyword in text. It returns false if yield stopped
// the iteration.
func yieldKeywordMatches(word, text string, yield func(from, to int) bool) bool {
	for from, to := findMentionCandidate(text, word, 0); from >= 0; from, to = findMentionCandidate(text, word, to) {
		o := occurrence{text[:from], text[from:to], text[to:]}
		if o.isWholeWord() && !yield(from, to) {
			return false
		}
	}
	return true
}

// isOtherUsersNickname reports whether the text that matched the user's nickname is actually the nickname of another
// user. For example, Jose matches José because matching ignores accents.
func (s *MentionSearch) isOtherUsersNickname(spelling, name string) bool {
	if s.OtherOwners == nil || strings.EqualFold(spelling, name) {
		return false
	}
	s.lookups++
	return s.lookups <= maxLookups && s.OtherOwners.Own(spelling)
}

// yieldNicknameMentions calls yield for each mention of name in text. It returns false if yield stopped the
// iteration.
func (s *MentionSearch) yieldNicknameMentions(name, text string, verbatim bool, isPresent func(string) bool, yield func(from, to int) bool) bool {
	from, to := findMentionCandidate(text, name, 0)
	if from < 0 { // fast path: nearly all texts have no match
		return true
	}
	isNickname := func(name string) bool {
		if isPresent == nil {
			return false
		}
		s.lookups++
		return s.lookups <= maxLookups && isPresent(name)
	}
	var code, links, addresses []markup.Span
	s.examined += len(text)
	if !s.isOverBudget() {
		links, addresses = addressSpans(text, isNickname)
		if !verbatim {
			code = markup.CodeSpans(text)
		}
	}
	isMention := func(o occurrence) bool {
		at := len(o.before)
		if s.NeedsSign && (!o.hasAtSign() || spansContain(&code, at)) {
			return false
		}
		if s.isOtherUsersNickname(o.name, name) {
			return false
		}
		if o.hasAtSign() {
			return !spansContain(&links, at) && !o.isAtSignPartOfAddress(isNickname) && o.isWholeNickname(isNickname)
		}
		return !spansContain(&links, at) && !spansContain(&code, at) && !spansContain(&addresses, at) && o.isWholeNickname(isNickname)
	}
	for ; from >= 0; from, to = findMentionCandidate(text, name, to) {
		if (s.isOverBudget() || isMention(occurrence{text[:from], text[from:to], text[to:]})) && !yield(from, to) {
			return false
		}
	}
	return true
}

// spansContain reports whether any of the sorted spans contains the given offset. It discards the spans that end
// before the offset, so offsets must be checked in increasing order.
func spansContain(spans *[]markup.Span, at int) bool {
	for len(*spans) > 0 && (*spans)[0].To <= at {
		*spans = (*spans)[1:]
	}
	return len(*spans) > 0 && (*spans)[0].From <= at
}

// findMentionCandidate returns the byte range of the next match of name that could be a mention, or -1, -1. It skips
// two common false positives: matches inside a Latin word, and short words that have different accents and no leading
// @.
func findMentionCandidate(text, name string, at int) (from, to int) {
	for from, to = findFolded(text, name, at); from >= 0; from, to = findFolded(text, name, to) {
		o := occurrence{text[:from], text[from:to], text[to:]}
		if !isInsideASCIIWord(text, from) && !isInsideASCIIWord(text, to) && (o.hasAtSign() || !isShortWordWithOtherAccents(o.name, name)) {
			break
		}
	}
	return from, to
}

// isInsideASCIIWord reports whether the offset lies between two ASCII letters or digits.
func isInsideASCIIWord(text string, at int) bool {
	return at > 0 && at < len(text) && text[at-1]|text[at] < utf8.RuneSelf && isWordRune(rune(text[at-1])) && isWordRune(rune(text[at]))
}

// occurrence is a match of a nickname or keyword, together with the text before and after it.
type occurrence struct{ before, name, after string }

// hasAtSign reports whether the match is preceded by an @.
func (o occurrence) hasAtSign() bool { return lastRune(o.before) == '@' || lastRune(o.before) == '＠' }

// isWholeWord reports whether the match is not part of a longer word.
func (o occurrence) isWholeWord() bool {
	right := firstRune(o.after)
	return o.mayHaveWordBoundaryAtStart(lastRune(o.before)) && o.mayHaveWordBoundaryAtEnd(right) && !unicode.Is(unicode.M, right) && !o.isInContraction()
}

// isWholeNickname reports whether the match stands alone as a nickname, instead of being part of a word or of a
// longer nickname.
func (o occurrence) isWholeNickname(isNickname func(string) bool) bool {
	left, right := lastRune(trimTrailingSeparator(o.before)), firstRune(trimLeadingSeparator(o.after))
	switch sign := lastRune(o.before); {
	case sign == '#' || sign == '＃' || sign == '$', sign == ':' && firstRune(o.after) == ':': // a #room, $variable or :emoji:
		return false
	case o.isInContraction(), unicode.Is(unicode.M, right):
		return false
	case !isWordRune(left) && !isWordRune(right):
		return true
	}
	return o.mayHaveWordBoundaryAtStart(left) && o.mayHaveWordBoundaryAtEnd(right) && !o.isPartOfLongerNickname(isNickname)
}

// isInContraction reports whether the match is part of a contraction, such as "don" in "don't" or "ll" in "we'll".
func (o occurrence) isInContraction() bool {
	for _, apostrophe := range [...]string{"'", "’"} {
		if rest, is := strings.CutPrefix(o.after, apostrophe); is && strings.EqualFold(firstWord(rest), "t") {
			return true
		}
		if word, is := strings.CutSuffix(o.before, apostrophe); is && isWordRune(lastRune(word)) && len(o.name) <= 2 {
			return true
		}
	}
	return false
}

// mayHaveWordBoundaryAtStart reports whether there can be a word boundary between the preceding character r and the
// match.
func (o occurrence) mayHaveWordBoundaryAtStart(r rune) bool {
	own, other := classifyScript(firstRune(o.name)), classifyScript(r)
	switch {
	case !isWordRune(r):
		return true
	case own != other:
		return !o.isShort() || o.hasHonorific()
	case own == hiragana:
		return o.hasHonorific() || (!o.isShort() && strings.ContainsRune(kanaParticles, r))
	}
	return o.isLongEnoughForScript(own)
}

// mayHaveWordBoundaryAtEnd reports whether there can be a word boundary between the match and the following character
// r.
func (o occurrence) mayHaveWordBoundaryAtEnd(r rune) bool {
	own, other := classifyScript(lastRune(o.name)), classifyScript(r)
	switch {
	case !isWordRune(r):
		return true
	case own == spaced && other == spaced:
		return false
	case o.hasAtSign() || o.hasHonorific():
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
	return o.isLongEnoughForScript(own)
}

// Particles and honorifics that can directly follow a name in Japanese and Korean.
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

// isShort reports whether the match is a single character or a number. Such matches often occur by chance in words
// and dates.
func (o occurrence) isShort() bool {
	return utf8.RuneCountInString(o.name) == 1 || !strings.ContainsFunc(o.name, unicode.IsLetter)
}

// isLongEnoughForScript reports whether the match is long enough to count as a nickname even when it directly touches
// other letters of script s.
func (o occurrence) isLongEnoughForScript(s scriptClass) bool {
	const minLetters = 5 // about two syllables in Thai and related scripts
	return (s == han && !o.isShort()) || (s == unspaced && utf8.RuneCountInString(o.name) >= minLetters)
}

// isPartOfLongerNickname reports whether the match and some adjacent letters form another user's nickname.
func (o occurrence) isPartOfLongerNickname(isNickname func(string) bool) bool {
	const around = 3 // max letters per side when extending the match in both directions
	left, right := "", ""
	var lefts []string
	for range nick.MaxLetters {
		r, size := utf8.DecodeLastRuneInString(o.before[:len(o.before)-len(left)])
		if !isWordRune(r) && !isNicknameSeparator(r) {
			break
		}
		left = o.before[len(o.before)-len(left)-size:]
		lefts = append(lefts, left)
		if isNickname(left + o.name) {
			return true
		}
	}
	for i := range nick.MaxLetters {
		r, size := utf8.DecodeRuneInString(o.after[len(right):])
		if !isWordRune(r) && !isNicknameSeparator(r) {
			break
		}
		right = o.after[:len(right)+size]
		both := func(left string) bool { return isNickname(left + o.name + right) }
		if both("") || (i < around && slices.ContainsFunc(lefts[:min(len(lefts), around)], both)) {
			return true
		}
	}
	return false
}

// scriptClass is a group of writing systems that share the same word boundary rules.
type scriptClass int

const (
	spaced scriptClass = iota // digits, and scripts such as Latin that separate words with spaces
	han
	hiragana
	katakana
	hangul
	unspaced // Thai, Lao, Khmer, Myanmar and Tibetan
)

func classifyScript(r rune) scriptClass {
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

func isWordRune(r rune) bool {
	if r < utf8.RuneSelf {
		return (r|0x20 >= 'a' && r|0x20 <= 'z') || (r >= '0' && r <= '9')
	}
	return unicode.In(r, unicode.L, unicode.N, unicode.M)
}

// isNicknameSeparator reports whether r is punctuation that may occur inside a nickname. It prevents "bob" from
// matching in "bob-at-home".
func isNicknameSeparator(r rune) bool { return r == '-' || r == '.' || r == '_' }

func trimLeadingSeparator(s string) string {
	if isNicknameSeparator(firstRune(s)) {
		return s[1:]
	}
	return s
}

func trimTrailingSeparator(s string) string {
	if isNicknameSeparator(lastRune(s)) {
		return s[:len(s)-1]
	}
	return s
}

// firstWord returns the word at the start of s, truncated to the maximum length of a nickname.
func firstWord(s string) string {
	s = s[:min(len(s), nick.MaxBytes)]
	return s[:len(s)-len(strings.TrimLeftFunc(s, isWordRune))]
}

func firstRune(s string) rune {
	r, _ := utf8.DecodeRuneInString(s)
	return r
}

func lastRune(s string) rune {
	r, _ := utf8.DecodeLastRuneInString(s)
	return r
}
