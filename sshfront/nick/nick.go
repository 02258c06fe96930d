// Package nick converts a typed name into the forms that the state machine compares. All
// Unicode rules for names are here. The same input gives the same Name with every version of
// Go that can build this package: only characters of Unicode 15.0 are allowed, the table of
// look-alikes has a fixed version, and a test pins all characters and their forms.
//
// Names consist of letters of everyday writing and the marks that belong to them, so that no
// name looks like a sign of the server. The package does not know who owns a name.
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

	"moniker/sshfront/lang"
)

const (
	// MaxLetters is the maximum number of letters, digits and - _ . in a name. Marks on them
	// do not count.
	MaxLetters = 24
	// MaxBytes is the maximum length of Display and Key, MaxSkeletonBytes that of each
	// skeleton.
	MaxBytes         = 128
	MaxSkeletonBytes = 512

	maxInput = 4 * MaxBytes // longer input is rejected at once
	maxMarks = 3            // maximum number of marks on one letter

	unicodeVersion = "15.0.0"
)

// Name holds the forms in which a name is shown and compared.
type Name struct {
	Display   string    // as typed, in composed form (NFC) and normal width
	Key       string    // PRECIS UsernameCaseMapped form; names with equal keys are the same
	Skeletons [2]string // look-alike forms of Display and of the case-folded Key (ς is σ, ß is ss)
}

// Alike reports whether a and b are the same name or look the same: their keys are equal, or a
// skeleton of a equals a skeleton of b.
func Alike(a, b Name) bool {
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

// Parse converts a typed name. Its error is a message for users. Parse(n.Display) returns n,
// and Parse(n.Key).Key is n.Key. Parse is safe for concurrent use.
func Parse(s string) (Name, error) {
	if len(s) > maxInput {
		return Name{}, withHint(lang.New("That name is too long."))
	}
	display, err := normalize(s)
	if err != nil {
		return Name{}, err
	}
	spelt := decomposeVowels(display)
	key, err := precis.UsernameCaseMapped.String(spelt)
	if err != nil {
		return Name{}, explainPRECIS(spelt)
	}
	again, err := normalize(key)
	if err != nil {
		return Name{}, err
	}
	if twice, err := precis.UsernameCaseMapped.String(again); err != nil || twice != key {
		return Name{}, explainPRECIS(spelt)
	}
	n := Name{Display: display, Key: key, Skeletons: skeletonsOf(display, key, skeleton)}
	if max(len(n.Skeletons[0]), len(n.Skeletons[1])) > MaxSkeletonBytes {
		return Name{}, errTooLong(display)
	}
	return n, nil
}

// normalize composes s, normalises its width and checks the rules for which the error can name
// a character.
func normalize(s string) (string, error) {
	if !utf8.ValidString(s) {
		return "", withHint(lang.New("That name is not valid text."))
	}
	s = norm.NFC.String(width.Fold.String(s))
	if s == "" {
		return "", withHint(lang.New("A name cannot be empty."))
	}
	letters, before, err := checkLetters(s)
	if err != nil {
		return "", err
	}
	first, _ := utf8.DecodeRuneInString(s)
	switch {
	case letters > MaxLetters || len(s) > MaxBytes:
		return "", errTooLong(s)
	case isSeparator(first):
		return "", errAtEdge(first)
	case isSeparator(before):
		return "", errAtEdge(before)
	case onlyStrokes(s):
		return "", withHint(lang.New("A name cannot consist only of strokes such as %q.", string(first)))
	}
	return s, nil
}

// checkLetters checks each character of s. It returns the number of letters and the last one.
func checkLetters(s string) (letters int, before rune, err error) {
	assigned := rangetable.Assigned(unicodeVersion)
	var of *unicode.RangeTable // script of the previous letter
	marks := 0
	for _, r := range s {
		mark := unicode.Is(unicode.M, r)
		switch {
		case !unicode.Is(assigned, r) || !allowed(r):
			return 0, 0, errNotAllowed(r)
		case mark || isRepeatOrVowelSign(r):
			if !mayFollow(r, of) {
				return 0, 0, errCannotFollow(r, before)
			}
		case unicode.Is(unicode.L, r):
			of = script(r)
		default:
			of = nil
		}
		if !mark {
			letters++
			marks, before = 0, r
		} else {
			marks++
			if marks > maxMarks {
				return 0, 0, errNotAllowed(r)
			}
		}
	}
	return letters, before, nil
}

// skeleton returns a form of s that is equal for names that look the same, or that readers of
// Chinese take for the same. It is safe for concurrent use, because the library only reads tables
// and each call has its own Caser.
func skeleton(s string) string { return strings.Map(commonVariant, unfoldedSkeleton(s)) }

func skeletonsOf(display, key string, skeleton func(string) string) [2]string {
	return [2]string{skeleton(display), skeleton(cases.Fold().String(key))}
}

// unfoldedSkeleton is skeleton, except that variants of a Chinese character still differ.
func unfoldedSkeleton(s string) string {
	return strings.Map(simplify, dropHiddenMarks(strings.Map(lookAlike, cases.Fold().String(confusables.SkeletonTweaked(s)))))
}

// lookAlike returns the character that r looks like in a terminal, where Unicode's table
// treats two characters as different: ȷ and j, or Yoruba's e̩ and ẹ. The table also maps small
// capitals to Cyrillic letters, so that м and т would differ from m and t.
func lookAlike(r rune) rune {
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

// dropHiddenMarks removes marks that cannot be seen: a dot above i and j, which already have
// one, and a repeated mark. The lower case of İ also has such a dot.
func dropHiddenMarks(s string) string {
	var before rune
	dotted := false
	return strings.Map(func(r rune) rune {
		switch {
		case r == '\u0307' && dotted, r == before && unicode.Is(unicode.Mn, r):
			return -1
		case !unicode.Is(unicode.M, r):
			dotted = unicode.Is(unicode.Soft_Dotted, r)
		}
		before = r
		return r
	}, s)
}

// errNotAllowed returns the error for a character that names cannot contain.
func errNotAllowed(r rune) error {
	return &Error{"%s cannot be in a name. Use 1 to 24 letters or digits, and - _ . between them.", quoteRune(r)}
}

// Error is an error of Parse with a text that can be translated: the English sentence, with a
// placeholder for About.
type Error struct{ Format, About string }

func (e *Error) Error() string { return fmt.Sprintf(e.Format, e.About) }

// In returns the error in a language.
func (e *Error) In(l lang.Lang) string { return l.Text(e.Format, e.About) }

// withHint adds to what is wrong with a name how names are made.
func withHint(wrong *lang.Phrase) error {
	return lang.New("%s Use 1 to 24 letters or digits, and - _ . between them.", wrong)
}

// errCannotFollow returns the error for a mark or sign that does not belong to the character
// before it, or is at the start (before is 0).
func errCannotFollow(r, before rune) error {
	if before == 0 {
		return withHint(lang.New("%s cannot be first in a name.", quoteRune(r)))
	}
	return withHint(lang.New("%s cannot follow %s in a name.", quoteRune(r), quoteRune(before)))
}

// quoteRune returns a character in quotes. A character that is invisible or changes how the
// line is read is returned as its number.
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

func errAtEdge(r rune) error {
	return withHint(lang.New("%q cannot be first or last in a name.", string(r)))
}

func errTooLong(s string) error {
	n := 0
	for _, r := range s {
		if !unicode.Is(unicode.M, r) {
			n++
		}
	}
	if n <= MaxLetters {
		return withHint(lang.New("That name is too long."))
	}
	return withHint(lang.New("That name has %d letters.", n))
}

// explainPRECIS returns the error for a name that PRECIS rejects and that passed all other
// rules.
func explainPRECIS(s string) error {
	var left, right bool
	for _, r := range s {
		if _, err := precis.UsernameCaseMapped.String(string(r)); err != nil && !unicode.Is(unicode.M, r) && !rightToLeft(r) && !isSeparator(r) && !unicode.IsDigit(r) {
			return errNotAllowed(r)
		}
		p, _ := bidi.LookupRune(r)
		left = left || p.Class() == bidi.L
		right = right || rightToLeft(r)
	}
	switch {
	case left && right:
		return lang.New("A name cannot mix letters that are written from left to right and from right to left.")
	case right:
		return lang.New("A name that is written from right to left must start with a letter, end with a letter or digit, and have digits of one kind only.")
	}
	for _, r := range s {
		if _, err := precis.UsernameCaseMapped.String("a" + string(r)); err != nil {
			return errNotAllowed(r)
		}
	}
	return withHint(lang.New("That name is not allowed."))
}

func rightToLeft(r rune) bool {
	p, _ := bidi.LookupRune(r)
	return p.Class() == bidi.R || p.Class() == bidi.AL || p.Class() == bidi.AN
}

// Reserved reports whether n is a name that could be mistaken for the service, or looks like
// one.
func Reserved(n Name) bool {
	return isReservedSkeleton(n.Skeletons[0]) || isReservedSkeleton(n.Skeletons[1])
}

func isReservedSkeleton(skeleton string) bool {
	switch skeleton {
	case "admin", "administrator", "daemon", "moderator", "moniker", "nobody",
		"operator", "root", "server", "service", "staff", "support", "system",
		"管理员", "系统管理员", "超级管理员", "管理者", "版主", "操作员", "系统", "服务", "服务器", "伺服器",
		"客服", "官方", "工作人员", "技术支持":
		return true
	}
	return false
}

const maxSuggestions = 98 // maximum numbers to try

// Suggest returns the first of name2, name3, ... that is valid, not reserved, not taken, and
// does not look like name. If name ends in a small number, the count continues from there. A
// name that is too long for the number is shortened. Suggest returns false if all are taken.
func Suggest(name Name, taken func(Name) bool) (Name, bool) {
	base, from := splitNumber(name.Display)
	for i := from; i < from+maxSuggestions; i++ {
		suffix := fmt.Sprint(i)
		n, err := Parse(shorten(base, len(suffix)) + suffix)
		if err == nil && !Alike(n, name) && !Reserved(n) && !taken(n) {
			return n, true
		}
	}
	return Name{}, false
}

// splitNumber removes a number from 2 to 99 from the end of s and returns the next number to
// try.
func splitNumber(s string) (base string, next int) {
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

// shorten cuts s after a whole letter, so that room more digits fit.
func shorten(s string, room int) string {
	letters := 0
	for i, r := range s {
		if !unicode.Is(unicode.M, r) {
			letters++
		}
		if letters > MaxLetters-room || i+utf8.RuneLen(r) > MaxBytes-room {
			s = s[:i]
			break
		}
	}
	return strings.TrimRight(s, "-_.")
}
