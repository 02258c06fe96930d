// Package keycode has the one-time codes by which a user adds the key of a new device. The
// user gets a code on the old device and types it on the new one.
//
// The replicated log has only a code's Proof, from which the code cannot be read. The package
// does not know whose a code is, nor for how long it is valid.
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

// A code has 60 bits. An attacker who has the log must compute a proof for each guess, which
// is 2^74 hashes for all codes. A code is valid for ten minutes.
const (
	Symbols    = 12 // in a code
	group      = 4  // symbols between two blanks
	iterations = 1 << 14
)

// alphabet is Crockford's. It has no I, L, O or U, so that a code that is read aloud is typed
// correctly.
const alphabet = "0123456789ABCDEFGHJKMNPQRSTVWXYZ"

// Code is a string of 12 symbols of the alphabet.
type Code string

// New returns a random code.
func New() Code {
	var b [Symbols]byte
	_, _ = rand.Read(b[:]) // never fails: package rand ends the program instead
	for i := range b {
		b[i] = alphabet[b[i]%byte(len(alphabet))]
	}
	return Code(b[:])
}

// String returns the code in groups: K7QM 2XWD 9FHT. It cannot be mistaken for a name, because
// names have no blanks.
func (c Code) String() string {
	if len(c) != Symbols {
		return string(c)
	}
	return string(c[:group]) + " " + string(c[group:2*group]) + " " + string(c[2*group:])
}

// Proof returns the value that represents the code in the log of a cluster. It takes some milliseconds,
// on purpose.
func (c Code) Proof(cluster string) (p [32]byte) {
	b, err := pbkdf2.Key(sha256.New, string(c), []byte("moniker key code "+cluster), iterations, len(p))
	if err != nil {
		panic("keycode: " + err.Error()) // only for invalid lengths, and these are constant
	}
	return [32]byte(b)
}

// Parse returns the code that a user typed. Upper and lower case, full-width letters, blanks
// and hyphens anywhere, and punctuation around the code are accepted, as are o for 0 and i or l
// for 1.
func Parse(typed string) (Code, bool) {
	var b []byte
	for _, r := range strings.ToUpper(trim(typed)) {
		if separator(r) {
			continue
		}
		c, ok := symbol(r)
		if !ok || len(b) == Symbols {
			return "", false
		}
		b = append(b, c)
	}
	return Code(b), len(b) == Symbols
}

// symbol returns the symbol for which an upper-case letter or a digit stands.
func symbol(r rune) (byte, bool) {
	switch r {
	case 'O':
		r = '0'
	case 'I', 'L':
		r = '1'
	}
	return byte(r), r <= 'Z' && strings.IndexByte(alphabet, byte(r)) >= 0
}

// trim returns typed with letters of the usual width, and without punctuation and blanks around
// it.
func trim(typed string) string {
	return strings.TrimFunc(width.Fold.String(typed), func(r rune) bool {
		return unicode.In(r, unicode.P, unicode.S, unicode.Z, unicode.C)
	})
}

// separator reports whether r may occur between the symbols of a code.
func separator(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Pd, r) }

// maxFound bounds the codes that In returns, because its callers spend milliseconds on each.
const maxFound = 4

// In returns up to four possible codes in a text, the likely ones first. A code may be a line of
// its own, or consecutive words of 4, 8 or 12 symbols.
func In(text string) []Code {
	var mixed, letters []Code
	add := func(typed string) {
		c, ok := Parse(typed)
		switch digits := strings.ContainsAny(typed, "0123456789"); {
		case !ok || len(mixed) == maxFound || slices.Contains(mixed, c) || slices.Contains(letters, c):
		case !digits && len(letters) == maxFound:
		case !digits:
			letters = append(letters, c)
		case strings.ContainsFunc(typed, unicode.IsLetter):
			mixed = append(mixed, c)
		}
	}
	text = width.Fold.String(text)
	for line := range strings.SplitSeq(text, "\n") {
		add(line)
	}
	words := strings.FieldsFunc(text, func(r rune) bool {
		return r >= utf8.RuneSelf || (!unicode.IsLetter(r) && !unicode.IsDigit(r))
	})
	for i := range words {
		row := ""
		for _, w := range words[i:] {
			if len(w)%group != 0 || len(row)+len(w) > Symbols {
				break
			}
			row += w
		}
		add(row)
	}
	found := append(mixed, letters...)
	return found[:min(len(found), maxFound)]
}

// Looks reads text that was typed where a name is expected, and reports whether it is meant as
// a code: it has three groups, or letters and digits change as often as in no name. In doubt it
// is a code, because a code must not become a name that everybody can read.
func Looks(typed string) (Code, bool) {
	c, ok := Parse(typed)
	if !ok {
		return "", false
	}
	typed = trim(typed)
	groups := strings.FieldsFunc(typed, separator)
	if len(groups) > 1 {
		whole := len(groups) == Symbols/group
		for _, g := range groups {
			whole = whole && len(g) == group
		}
		return c, whole && (strings.ContainsFunc(typed, unicode.IsSpace) || strings.ContainsAny(typed, "0123456789"))
	}
	changes := 0
	digit := func(b byte) bool { return b >= '0' && b <= '9' }
	for i := 1; i < len(typed); i++ {
		if digit(typed[i]) != digit(typed[i-1]) {
			changes++
		}
	}
	return c, changes >= 3
}

// Said reads a message before it is sent, and reports whether it is a code and nothing else.
// Some messages are three words of four letters. So one of the groups must have both letters and
// digits, or the line must be in upper case.
func Said(line string) (Code, bool) {
	c, ok := Looks(line)
	if !ok {
		return "", false
	}
	letters := 0
	mixed := false
	small := false
	for _, g := range strings.FieldsFunc(trim(line), separator) {
		d, l := 0, 0
		for i := range len(g) {
			if g[i] >= '0' && g[i] <= '9' {
				d++
				continue
			}
			l++
			small = small || g[i] >= 'a'
		}
		mixed = mixed || (d > 0 && l > 0)
		letters += l
	}
	return c, mixed || (letters > 0 && !small)
}
