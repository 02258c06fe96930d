// Package words splits command lines into words, for both `ssh host COMMAND` and slash commands. A command reads its
// arguments one at a time with Cut, so that any free text after them stays as typed.
//
// Any Unicode whitespace separates words. Quotes and backslashes work as in a shell, but no other shell syntax is
// supported. Unlike in a shell, an apostrophe after a letter (don't) and a backslash before a letter (C:\Users) are
// literal. The package also accepts the typographic quotes that phones, editors and input methods produce.
//
// It also defines the whitespace that may stand between the words of a searched phrase.
package words

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"moniker/sshfront/text/lang"
)

// ErrQuote is the error for a quote that is not closed.
var ErrQuote = lang.New("a quote is not closed")

// IsSpace reports whether r separates words. Zero-width spaces count too, because they can slip in when a command is
// copied from a web page or saved by an editor.
func IsSpace(r rune) bool { return unicode.IsSpace(r) || r == 0x200b || r == 0xfeff || r == 0x2800 }

// Trim returns s without leading and trailing whitespace.
func Trim(s string) string { return strings.TrimFunc(s, IsSpace) }

// EndsWithEmptyArgument reports whether a command line has a blank after its last word. That is all that remains of an
// empty last argument, because ssh joins its arguments with blanks. A line end alone does not count.
func EndsWithEmptyArgument(line string) bool {
	return strings.Contains(line[len(strings.TrimRightFunc(line, IsSpace)):], " ")
}

// Cut returns the first word of s and the unparsed remainder, without its leading whitespace. If a quote is not
// closed, Cut returns ErrQuote, and the word is the raw input up to the next whitespace.
func Cut(s string) (word, rest string, err error) { return cut(s, true) }

// KeepIndent returns the rest of a line, as Cut has returned it. If the rest has several lines, it gets back the indent
// of the first one, which is all whitespace after the separating character or the last line end.
func KeepIndent(line, rest string) string {
	if !strings.Contains(Trim(rest), "\n") {
		return rest
	}
	before := line[:len(line)-len(rest)]
	gap := before[len(strings.TrimRightFunc(before, IsSpace)):]
	_, separator := utf8.DecodeRuneInString(gap)
	return gap[max(separator, strings.LastIndexByte(gap, '\n')+1):] + rest
}

// CutQuoted splits a quoted string off the start of s. It returns the raw text between the quotes and the remainder.
// A closing quote counts only before whitespace or at the end of s. ok is false if s does not start with quoted,
// non-blank text.
func CutQuoted(s string) (inner, rest string, ok bool) {
	opener, start := utf8.DecodeRuneInString(s)
	closers := closingQuotes(opener)
	if opener == '"' || opener == '\'' {
		closers = string(opener)
	}
	if closers == "" {
		return "", s, false
	}
	for i, r := range s[start:] {
		if strings.ContainsRune(closers, r) {
			inner, rest = s[start:start+i], s[start+i+utf8.RuneLen(r):]
			if next, _ := utf8.DecodeRuneInString(rest); rest == "" || IsSpace(next) {
				return inner, rest, Trim(inner) != ""
			}
		}
	}
	return "", s, false
}

// Split returns all words of s.
func Split(s string) ([]string, error) { return split(s, true) }

// SplitProse splits s into words, treating typographic quotes as ordinary characters. It is for command lines that
// may contain free text.
func SplitProse(s string) ([]string, error) { return split(s, false) }

func split(s string, typographic bool) (all []string, err error) {
	for word := ""; strings.TrimLeftFunc(s, IsSpace) != ""; all = append(all, word) {
		if word, s, err = cut(s, typographic); err != nil {
			return nil, err
		}
	}
	return all, nil
}

func cut(s string, typographic bool) (word, rest string, err error) {
	s = strings.TrimLeftFunc(s, IsSpace)
	var b strings.Builder
	closers := ""      // characters that close the currently open quote
	inLetters := false // the last character was a letter or digit outside of quotes
	i := 0
scan:
	for i < len(s) {
		r, size := utf8.DecodeRuneInString(s[i:])
		typed := s[i : i+size]
		next, nextSize := utf8.DecodeRuneInString(s[i+size:])
		// a quote may also open in the middle of a word, as in the flag -n'5' and the shell idiom it"'"s
		mayQuote := !inLetters || s[0] == '-' || strings.HasPrefix(s[i:], `"'"`)
		inLetters = false
		switch {
		case closers != "" && strings.ContainsRune(closers, r):
			closers = ""
		case r == '\\' && nextSize > 0 && isEscapable(closers, next):
			b.WriteString(s[i+size : i+size+nextSize])
			size += nextSize
		case closers != "":
			b.WriteString(typed)
		case IsSpace(r):
			break scan
		case (r == '\'' || r == '"') && mayQuote:
			closers = typed
		case typographic && (i == 0 || s[i-1] == '=') && closingQuotes(r) != "":
			closers = closingQuotes(r)
		default:
			b.WriteString(typed)
			inLetters = unicode.In(r, unicode.L, unicode.N)
		}
		i += size
	}
	word = b.String()
	if closers != "" {
		i = strings.IndexFunc(s, IsSpace)
		if i < 0 {
			i = len(s)
		}
		word, err = s[:i], ErrQuote
	}
	return word, strings.TrimLeftFunc(s[i:], IsSpace), err
}

// isEscapable reports whether a backslash escapes the rune that follows it. closers holds the closing characters of
// the enclosing quote, and is empty outside quotes.
func isEscapable(closers string, next rune) bool {
	if closers != "" {
		return closers == `"` && (next == '"' || next == '\\')
	}
	return next >= utf8.RuneSelf || (next != '_' && !unicode.IsLetter(next) && !unicode.IsDigit(next))
}

// closingQuotes returns the characters that can close the typographic quote r, or "" if r is not an opening quote.
func closingQuotes(r rune) string {
	switch r {
	case '“', '”', '„', '＂':
		return `”“＂"`
	case '‘', '‚', '＇':
		return "’‘＇'"
	case '«', '»':
		return "»«"
	case '「':
		return "」"
	}
	return ""
}

// CollapseWhitespace trims text and replaces each run of whitespace, including line breaks, with a single space.
func CollapseWhitespace(text string) string {
	return strings.Join(strings.FieldsFunc(text, IsSpace), " ")
}

// IsASCII reports whether s has only ASCII characters.
func IsASCII(s string) bool {
	for i := range len(s) {
		if s[i] >= utf8.RuneSelf {
			return false
		}
	}
	return true
}
