// Package nick converts a typed nickname into the canonical forms that the state machine compares. It holds all
// Unicode rules for nicknames. The same input gives the same Nickname with every Go version that can build this package.
// To guarantee this, only Unicode 15.0 characters are allowed, the confusables table has a fixed version, and a test
// pins all characters and their forms.
//
// Nicknames consist of letters used in everyday writing and their combining marks, so that no nickname resembles a
// marker in server output. This package does not track who owns a nickname.
package nick

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/ergochat/confusables"
	"golang.org/x/text/cases"
	"golang.org/x/text/secure/precis"
	"golang.org/x/text/unicode/bidi"
	"golang.org/x/text/unicode/norm"
	"golang.org/x/text/unicode/rangetable"
	"golang.org/x/text/width"

	"moniker/sshfront/text/lang"
)

const (
	// MaxLetters is the maximum number of letters, digits and separators (- _ .) in a nickname. Combining marks do
	// not count.
	MaxLetters = 24
	// MaxBytes is the maximum length of Nickname.Display and Nickname.Key. MaxSkeletonBytes is the maximum length of each
	// skeleton.
	MaxBytes         = 128
	MaxSkeletonBytes = 512

	maxInput = 4 * MaxBytes // longer input is rejected at once
	maxMarks = 3            // maximum number of combining marks on one letter

	unicodeVersion = "15.0.0"
)

// Nickname holds the display form of a nickname and the forms used to compare it.
type Nickname struct {
	Display   string    // as typed, in composed form (NFC) and normal width
	Key       string    // PRECIS UsernameCaseMapped form; two nicknames are the same if their keys are equal
	Skeletons [2]string // forms in which look-alike nicknames compare equal; the first is computed from the Display field, and the second from the case-folded Key field (ς becomes σ, ß becomes ss)
}

// Alike reports whether a and b are the same nickname or look the same. That is the case if their keys are equal or
// they share a skeleton.
func Alike(a, b Nickname) bool {
	if a.Key == b.Key {
		return true
	}
	for _, s := range a.Skeletons {
		if s == b.Skeletons[0] || s == b.Skeletons[1] {
			return true
		}
	}
	return false
}

// Parse validates a nickname and computes its canonical forms. Errors are user-facing. For any result n,
// Parse(n.Display) returns n, and Parse(n.Key).Key equals n.Key. Parse is safe for concurrent use.
func Parse(s string) (Nickname, error) {
	if len(s) > maxInput {
		return Nickname{}, errWithSyntaxHint(lang.New("That nickname is too long."))
	}
	display, err := normalize(s)
	if err != nil {
		return Nickname{}, err
	}
	decomposed := decomposeVowels(display)
	key, err := precis.UsernameCaseMapped.String(decomposed)
	if err != nil {
		return Nickname{}, explainPRECISFailure(decomposed)
	}
	again, err := normalize(key)
	if err != nil {
		return Nickname{}, err
	}
	if twice, err := precis.UsernameCaseMapped.String(again); err != nil || twice != key {
		return Nickname{}, explainPRECISFailure(decomposed)
	}
	n := Nickname{Display: display, Key: key, Skeletons: computeSkeletons(display, key, skeleton)}
	if max(len(n.Skeletons[0]), len(n.Skeletons[1])) > MaxSkeletonBytes {
		return Nickname{}, errTooLong(display)
	}
	return n, nil
}

// normalize converts s to NFC and normal width, and validates its characters and length. Where possible, the error
// names the offending character.
func normalize(s string) (string, error) {
	if !utf8.ValidString(s) {
		return "", errWithSyntaxHint(lang.New("That nickname is not valid text."))
	}
	s = norm.NFC.String(width.Fold.String(s))
	if s == "" {
		return "", errWithSyntaxHint(lang.New("A nickname cannot be empty."))
	}
	letters, prev, err := checkLetters(s)
	if err != nil {
		return "", err
	}
	first, _ := utf8.DecodeRuneInString(s)
	switch {
	case letters > MaxLetters || len(s) > MaxBytes:
		return "", errTooLong(s)
	case isSeparator(first):
		return "", errInvalidFirstOrLastRune(first)
	case isSeparator(prev):
		return "", errInvalidFirstOrLastRune(prev)
	case looksLikePunctuation(s):
		return "", errWithSyntaxHint(lang.New("A nickname cannot consist only of strokes such as %q.", string(first)))
	}
	return s, nil
}

// checkLetters checks each character of s. It returns the number of letters and the last one.
func checkLetters(s string) (letters int, prev rune, err error) {
	assigned := rangetable.Assigned(unicodeVersion)
	var prevScript *unicode.RangeTable // script of the previous letter
	marks := 0
	for _, r := range s {
		mark := unicode.Is(unicode.M, r)
		switch {
		case !unicode.Is(assigned, r) || !isAllowedRune(r):
			return 0, 0, errNotAllowed(r)
		case mark || isRepeatOrVowelSign(r):
			if !canFollowScript(r, prevScript) {
				return 0, 0, errMisplacedMark(r, prev)
			}
		case unicode.Is(unicode.L, r):
			prevScript = recommendedScript(r)
		default:
			prevScript = nil
		}
		if !mark {
			letters++
			marks, prev = 0, r
		} else {
			marks++
			if marks > maxMarks {
				return 0, 0, errNotAllowed(r)
			}
		}
	}
	return letters, prev, nil
}

// skeleton returns a form of s that is equal for nicknames that look alike or that Chinese readers consider the same.
// It is safe for concurrent use, because the confusables library only reads its tables and each call has its own
// Caser.
func skeleton(s string) string { return strings.Map(commonVariant, unfoldedSkeleton(s)) }

func computeSkeletons(display, key string, skeleton func(string) string) [2]string {
	return [2]string{skeleton(display), skeleton(cases.Fold().String(key))}
}

// unfoldedSkeleton returns the look-alike form of s without folding variant Chinese characters, as release 0.2.0
// computes it.
func unfoldedSkeleton(s string) string {
	return strings.Map(toSimplified, dropHiddenMarks(strings.Map(foldLookAlike, cases.Fold().String(confusables.SkeletonTweaked(s)))))
}

// foldLookAlike maps characters that look the same in a terminal to one character, in cases that Unicode's
// confusables table misses. Examples are ȷ and j, and Yoruba e̩ and ẹ. It also maps small capitals to Latin
// letters. The table maps Cyrillic м and т to small capitals, so this extra step makes м and т match m and t.
func foldLookAlike(r rune) rune {
	const small, letters = "ᴀʙᴄᴅᴇꜰɢʜɪᴊᴋʟᴍɴᴏᴘʀꜱᴛᴜᴠᴡʏᴢĸʍȷ", "abcdefghijklmnoprstuvwyzkmj"
	if r == '\u0329' {
		return '\u0323'
	}
	at := 0
	for _, c := range small {
		if c == r {
			return rune(letters[at])
		}
		at++
	}
	return r
}

// dropHiddenMarks removes combining marks that cannot be seen. It removes repeated marks. It also removes a combining
// dot above i or j, because those letters already have a dot. Lower-casing İ produces such a combining dot.
func dropHiddenMarks(s string) string {
	var prev rune
	dotted := false
	return strings.Map(func(r rune) rune {
		switch {
		case r == '\u0307' && dotted, r == prev && unicode.Is(unicode.Mn, r):
			return -1
		case !unicode.Is(unicode.M, r):
			dotted = unicode.Is(unicode.Soft_Dotted, r)
		}
		prev = r
		return r
	}, s)
}

// errNotAllowed returns the error for a character that nicknames cannot contain.
func errNotAllowed(r rune) error {
	return &Error{"%s cannot be in a nickname. Use 1 to 24 letters or digits, and - _ . between them.", quoteRune(r)}
}

// Error is a translatable error returned by Parse. It holds an English format string (Format) and its argument
// (About).
type Error struct{ Format, About string }

func (e *Error) Error() string { return fmt.Sprintf(e.Format, e.About) }

// In returns the error message translated into l.
func (e *Error) In(l lang.Lang) string { return l.Text(e.Format, e.About) }

// errWithSyntaxHint returns an error that states the problem, followed by a summary of the nickname rules.
func errWithSyntaxHint(problem *lang.Phrase) error {
	return lang.New("%s Use 1 to 24 letters or digits, and - _ . between them.", problem)
}

// errMisplacedMark returns the error for a combining mark or modifier r that may not follow the character prev. prev
// is 0 if r starts the nickname.
func errMisplacedMark(r, prev rune) error {
	if prev == 0 {
		return errWithSyntaxHint(lang.New("%s cannot be first in a nickname.", quoteRune(r)))
	}
	return errWithSyntaxHint(lang.New("%s cannot follow %s in a nickname.", quoteRune(r), quoteRune(prev)))
}

// quoteRune quotes r for an error message. A character that is invisible or affects the surrounding text is written
// as U+XXXX instead.
func quoteRune(r rune) string {
	switch {
	case r == '"':
		return `'"'`
	case r == '\\':
		return `"\"`
	case r != ' ' && (!unicode.IsGraphic(r) || unicode.In(r, unicode.M, unicode.Z, unicode.Other_Default_Ignorable_Code_Point)):
		return fmt.Sprintf("U+%04X", r)
	}
	return fmt.Sprintf("%q", string(r))
}

func errInvalidFirstOrLastRune(r rune) error {
	return errWithSyntaxHint(lang.New("%q cannot be first or last in a nickname.", string(r)))
}

func errTooLong(s string) error {
	n := 0
	for _, r := range s {
		if !unicode.Is(unicode.M, r) {
			n++
		}
	}
	if n <= MaxLetters {
		return errWithSyntaxHint(lang.New("That nickname is too long."))
	}
	return errWithSyntaxHint(lang.New("That nickname has %d letters.", n))
}

// explainPRECISFailure returns the error for a nickname that passes all other rules but is rejected by PRECIS.
func explainPRECISFailure(s string) error {
	var left, right bool
	for _, r := range s {
		if _, err := precis.UsernameCaseMapped.String(string(r)); err != nil && !unicode.Is(unicode.M, r) &&
			!isRightToLeft(r) && !isSeparator(r) && !unicode.IsDigit(r) {
			return errNotAllowed(r)
		}
		p, _ := bidi.LookupRune(r)
		left = left || p.Class() == bidi.L
		right = right || isRightToLeft(r)
	}
	switch {
	case left && right:
		return lang.New("A nickname cannot mix letters that are written from left to right and from right to left.")
	case right:
		return lang.New("A nickname that is written from right to left must start with a letter, end with a letter or digit, and " +
			"have digits of one kind only.")
	}
	for _, r := range s {
		if _, err := precis.UsernameCaseMapped.String("a" + string(r)); err != nil {
			return errNotAllowed(r)
		}
	}
	// PRECIS applies the Bidi Rule of RFC 5893, which forbids a leading digit, to all text that is not ASCII.
	if first, _ := utf8.DecodeRuneInString(s); unicode.IsDigit(first) {
		return lang.New("A nickname that starts with a digit can have only ASCII characters. Put a letter first.")
	}
	return errWithSyntaxHint(lang.New("That nickname is not allowed."))
}

func isRightToLeft(r rune) bool {
	p, _ := bidi.LookupRune(r)
	return p.Class() == bidi.R || p.Class() == bidi.AL || p.Class() == bidi.AN
}

// Reserved reports whether n is, or looks like, a reserved nickname such as "admin" that could be used to impersonate
// the service.
func Reserved(n Nickname) bool {
	return isReservedSkeleton(n.Skeletons[0]) || isReservedSkeleton(n.Skeletons[1])
}

func isReservedSkeleton(skeleton string) bool {
	switch skeleton {
	case "admin", "administrator", "daemon", "moderator", "moniker", "nobody",
		"operator", "root", "server", "service", "staff", "support", "system",
		"管理员", "系统管理员", "超级管理员", "管理者", "版主", "操作员", "系统", "服务", "服务器", "伺服器",
		"客服", "官方", "工作人员", "技术支持":
		return true
	case "nickserv", "chanserv", "authserv", "hostserv", "operserv": // IRC's services, to which users send passwords
		return true
	}
	return false
}

const maxSuggestions = 98 // maximum number of numeric suffixes to try

// Suggest returns the first of name2, name3, ... that is valid, not reserved, not taken, and
// does not look like name. If name ends in a small number, the count continues from there. A
// name that is too long for the number is shortened. Suggest returns false if all are taken.
func Suggest(name Nickname, taken func(Nickname) bool) (Nickname, bool) {
	base, from := splitNumericSuffix(name.Display)
	for i := from; i < from+maxSuggestions; i++ {
		suffix := fmt.Sprint(i)
		n, err := Parse(truncateForSuffix(base, len(suffix)) + suffix)
		if err == nil && !Alike(n, name) && !Reserved(n) && !taken(n) {
			return n, true
		}
	}
	return Nickname{}, false
}

// splitNumericSuffix splits a trailing number from 2 to 99 off the nickname s. It returns the rest of s and the first
// number to append when suggesting an alternative nickname.
func splitNumericSuffix(s string) (base string, next int) {
	base = strings.TrimRight(s, "0123456789")
	tail := s[len(base):]
	if base == "" || len(tail) == 0 || len(tail) > 2 || tail[0] == '0' || tail == "1" {
		return s, 2
	}
	for _, c := range tail {
		next = next*10 + int(c-'0')
	}
	return base, next + 1
}

// truncateForSuffix truncates s at a character boundary, so that appending suffixLen digits stays within the nickname
// limits.
func truncateForSuffix(s string, suffixLen int) string {
	letters := 0
	for i, r := range s {
		if !unicode.Is(unicode.M, r) {
			letters++
		}
		if letters > MaxLetters-suffixLen || i+utf8.RuneLen(r) > MaxBytes-suffixLen {
			s = s[:i]
			break
		}
	}
	return strings.TrimRight(s, "-_.")
}
