// Package keycode implements the one-time codes with which a user adds the SSH key of a new device. The user gets a
// code on the old device and types it on the new one.
//
// The replicated log stores only a hash of the code (see Code.Proof), from which the code cannot be recovered. This
// package does not track who owns a code or when it expires.
package keycode

import (
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/width"
)

// A code has 59 bits of entropy and is valid for ten minutes. An attacker who reads the hash of a code from the Raft
// log needs 2^14 hash iterations to test each guess, so an exhaustive search costs 2^73 hashes.
const (
	Symbols    = 12 // number of symbols in a code
	groupSize  = 4  // number of symbols in each space-separated group
	iterations = 1 << 14
)

// alphabet is Crockford's Base32 alphabet. It omits I, L, O and U to prevent mistakes when a code is read aloud and
// typed.
const alphabet = "0123456789ABCDEFGHJKMNPQRSTVWXYZ"

// Code is a one-time code of 12 Crockford Base32 symbols.
type Code string

// minAlternations is how often input must alternate between letters and digits to resemble a code.
const minAlternations = 2

// New returns a random code that still resembles a code after any one typo. That holds for about half of all codes,
// so it costs about one bit of entropy.
func New() Code {
	for {
		var b [Symbols]byte
		_, _ = rand.Read(b[:]) // never fails: package rand ends the program instead
		for i := range b {
			b[i] = alphabet[b[i]%byte(len(alphabet))]
		}
		alternations := 0
		for group := range slices.Chunk(b[:], groupSize) {
			alternations += countAlternations(string(group))
		}
		if alternations >= minAlternations+2 { // a typo removes at most two
			return Code(b[:])
		}
	}
}

// String formats the code in groups of four, as in K7QM 2XWD 9FHT. The result cannot be mistaken for a nickname,
// because nicknames contain no spaces.
func (c Code) String() string {
	if len(c) != Symbols {
		return string(c)
	}
	return string(c[:groupSize]) + " " + string(c[groupSize:2*groupSize]) + " " + string(c[2*groupSize:])
}

// Proof returns the PBKDF2 hash of the code, which the given cluster stores in its Raft log instead of the code
// itself. Hashing is deliberately slow and takes several milliseconds.
func (c Code) Proof(cluster string) (p [32]byte) {
	b, err := pbkdf2.Key(sha256.New, string(c), []byte("moniker key code "+cluster), iterations, len(p))
	if err != nil {
		panic("keycode: " + err.Error()) // unreachable: Key fails only on invalid lengths, and the lengths are constant
	}
	return [32]byte(b)
}

// Parse parses a code that a user typed. It ignores case, character width, spaces, hyphens and surrounding
// punctuation. It reads o as 0, and i or l as 1.
func Parse(input string) (Code, bool) {
	var b []byte
	for _, r := range strings.ToUpper(normalizeInput(input)) {
		if isSeparator(r) {
			continue
		}
		c, ok := normalizeSymbol(r)
		if !ok || len(b) == Symbols {
			return "", false
		}
		b = append(b, c)
	}
	return Code(b), len(b) == Symbols
}

// normalizeSymbol maps an upper-case letter or a digit to a symbol of the code alphabet, and reports whether r is
// valid.
func normalizeSymbol(r rune) (byte, bool) {
	switch r {
	case 'O':
		r = '0'
	case 'I', 'L':
		r = '1'
	}
	return byte(r), r <= 'Z' && strings.IndexByte(alphabet, byte(r)) >= 0
}

// normalizeInput converts full-width characters to their normal width and trims surrounding punctuation and
// whitespace.
func normalizeInput(input string) string {
	return strings.TrimFunc(width.Fold.String(input), func(r rune) bool {
		return unicode.In(r, unicode.P, unicode.S, unicode.Z, unicode.C)
	})
}

// isSeparator reports whether r may occur between the symbols of a code.
func isSeparator(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Pd, r) }

// maxCandidates limits how many codes the In function returns, because callers spend milliseconds hashing each code.
const maxCandidates = 4

// In searches text for possible codes and returns up to four, most likely first. A candidate is either a whole line
// or a run of words that each have 4, 8 or 12 symbols.
func In(text string) []Code {
	var mixed, letters []Code
	add := func(input string) {
		c, ok := Parse(input)
		switch digits := strings.ContainsAny(input, "0123456789"); {
		case !ok || len(mixed) == maxCandidates || slices.Contains(mixed, c) || slices.Contains(letters, c):
		case !digits && len(letters) == maxCandidates:
		case !digits:
			letters = append(letters, c)
		case strings.ContainsFunc(input, unicode.IsLetter):
			mixed = append(mixed, c)
		}
	}
	text = width.Fold.String(text)
	for line := range strings.SplitSeq(text, "\n") {
		add(line)
	}
	words := strings.FieldsFunc(text, isNotAlphanumeric)
	for i := range words {
		joined := ""
		for _, w := range words[i:] {
			if len(w)%groupSize != 0 || len(joined)+len(w) > Symbols {
				break
			}
			joined += w
		}
		if len(joined) == Symbols {
			add(joined)
		}
	}
	found := append(mixed, letters...)
	return found[:min(len(found), maxCandidates)]
}

// Looks reports whether the text that a user entered as a nickname looks like a one-time code, and returns the code.
// The text must either have three groups, or alternate between letters and digits more often than nicknames do.
// Doubtful input counts as a code, because a code must not leak as a publicly visible nickname.
func Looks(input string) (Code, bool) {
	c, ok := Parse(input)
	if !ok {
		return "", false
	}
	input = normalizeInput(input)
	groups := strings.FieldsFunc(input, isSeparator)
	if len(groups) > 1 {
		wellGrouped := len(groups) == Symbols/groupSize
		for _, g := range groups {
			wellGrouped = wellGrouped && len(g) == groupSize
		}
		return c, wellGrouped && (strings.ContainsFunc(input, unicode.IsSpace) || strings.ContainsAny(input, "0123456789"))
	}
	return c, countAlternations(input) >= 3
}

// countAlternations returns how often a word changes between digits and other characters.
func countAlternations(word string) (n int) {
	digit := func(b byte) bool { return b >= '0' && b <= '9' }
	for i := 1; i < len(word); i++ {
		if digit(word[i]) != digit(word[i-1]) {
			n++
		}
	}
	return n
}

// Said reports whether an outgoing chat message consists only of a one-time code, and returns the code. An ordinary
// message of three four-letter words has the same shape as a code. The message therefore counts as a code only if it
// is in upper case or one of its words mixes letters and digits.
func Said(line string) (Code, bool) {
	c, ok := Looks(line)
	if !ok {
		return "", false
	}
	return c, isUnlikeWords(strings.FieldsFunc(normalizeInput(line), isSeparator))
}

// Resembles reports whether input could be a code in which one symbol is wrong, missing or extra. Words and nicknames
// often begin or end with a number, so input must alternate between letters and digits at least twice. A few real
// nicknames still resemble a code, so callers must leave the user a way to continue.
func Resembles(input string) bool {
	groups := strings.Fields(strings.ReplaceAll(normalizeInput(input), "-", ""))
	if len(groups) != 1 && len(groups) != Symbols/groupSize {
		return false
	}
	size := Symbols / len(groups)
	typos, alternations := 0, 0
	for _, g := range groups {
		if strings.ContainsFunc(g, isNotAlphanumeric) {
			return false
		}
		typos += max(len(g)-size, size-len(g))
		alternations += countAlternations(g)
	}
	return typos <= 1 && alternations >= minAlternations
}

// isNotAlphanumeric reports whether r is neither an ASCII letter nor an ASCII digit.
func isNotAlphanumeric(r rune) bool {
	return r >= utf8.RuneSelf || (!unicode.IsLetter(r) && !unicode.IsDigit(r))
}

// isUnlikeWords reports whether the groups are in upper case, or one of them mixes letters and digits.
func isUnlikeWords(groups []string) bool {
	letters := 0
	mixed := false
	hasLower := false
	for _, g := range groups {
		d, l := 0, 0
		for i := range len(g) {
			if g[i] >= '0' && g[i] <= '9' {
				d++
				continue
			}
			l++
			hasLower = hasLower || g[i] >= 'a'
		}
		mixed = mixed || (d > 0 && l > 0)
		letters += l
	}
	return mixed || (letters > 0 && !hasLower)
}
