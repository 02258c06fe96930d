// Package words splits command lines into words: those of `ssh host COMMAND`, and slash commands.
// A command takes its words with Cut, up to where its free text begins. That text stays as typed.
//
// Every kind of blank separates words. Quotes and \ work as in a shell, and nothing else does. Unlike
// a shell, the package keeps what people do not mean as quoting: an apostrophe after a letter, as
// in don't, and a backslash before one, as in C:\Users. It also takes the typographic quotes that
// phones, editors and input methods put around a word.
package words

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"moniker/sshfront/lang"
)

// ErrQuote is the error for a quote that is not closed.
var ErrQuote = lang.New("a quote is not closed")

// IsBlank reports whether r separates words. Invisible blanks count, because they come along when a
// command is copied from a page or saved by an editor.
func IsBlank(r rune) bool { return unicode.IsSpace(r) || r == 0x200b || r == 0xfeff || r == 0x2800 }

// Trim returns s without the blanks around it.
func Trim(s string) string { return strings.TrimFunc(s, IsBlank) }

// Cut returns the first word of s, and the rest as it was typed without the blanks before it. If a
// quote is not closed, the error is ErrQuote and the word is what was typed up to the next blank.
func Cut(s string) (word, rest string, err error) { return cut(s, true) }

// CutQuoted returns the text in the quotes with which s begins, as it was typed, and what follows them. A
// quote closes only before a blank or the end. It reports false if there are no such quotes around a text.
func CutQuoted(s string) (inner, rest string, ok bool) {
	opener, start := utf8.DecodeRuneInString(s)
	closers := closersOf(opener)
	if opener == '"' || opener == '\'' {
		closers = string(opener)
	}
	if closers == "" {
		return "", s, false
	}
	for i, r := range s[start:] {
		if strings.ContainsRune(closers, r) {
			inner, rest = s[start:start+i], s[start+i+utf8.RuneLen(r):]
			if next, _ := utf8.DecodeRuneInString(rest); rest == "" || IsBlank(next) {
				return inner, rest, Trim(inner) != ""
			}
		}
	}
	return "", s, false
}

// Split returns all words of s.
func Split(s string) ([]string, error) { return split(s, true) }

// SplitProse is Split for a line whose words may be parts of a text. It keeps typographic quotes.
func SplitProse(s string) ([]string, error) { return split(s, false) }

func split(s string, typographic bool) (all []string, err error) {
	for word := ""; strings.TrimLeftFunc(s, IsBlank) != ""; all = append(all, word) {
		if word, s, err = cut(s, typographic); err != nil {
			return nil, err
		}
	}
	return all, nil
}

func cut(s string, typographic bool) (word, rest string, err error) {
	s = strings.TrimLeftFunc(s, IsBlank)
	var b strings.Builder
	closers := ""      // of the open quote
	inLetters := false // the last character was a letter or digit outside of quotes
	i := 0
scan:
	for i < len(s) {
		r, size := utf8.DecodeRuneInString(s[i:])
		typed := s[i : i+size]
		next, nextSize := utf8.DecodeRuneInString(s[i+size:])
		mayQuote := !inLetters || s[0] == '-' || strings.HasPrefix(s[i:], `"'"`) // -n'5', it"'"s
		inLetters = false
		switch {
		case closers != "" && strings.ContainsRune(closers, r):
			closers = ""
		case r == '\\' && nextSize > 0 && escapes(closers, next):
			b.WriteString(s[i+size : i+size+nextSize])
			size += nextSize
		case closers != "":
			b.WriteString(typed)
		case IsBlank(r):
			break scan
		case (r == '\'' || r == '"') && mayQuote:
			closers = typed
		case typographic && (i == 0 || s[i-1] == '=') && closersOf(r) != "":
			closers = closersOf(r)
		default:
			b.WriteString(typed)
			inLetters = unicode.In(r, unicode.L, unicode.N)
		}
		i += size
	}
	word = b.String()
	if closers != "" {
		i = strings.IndexFunc(s, IsBlank)
		if i < 0 {
			i = len(s)
		}
		word, err = s[:i], ErrQuote
	}
	return word, strings.TrimLeftFunc(s[i:], IsBlank), err
}

// escapes reports whether a backslash takes the special meaning from next, inside the quote that
// closers end.
func escapes(closers string, next rune) bool {
	if closers != "" {
		return closers == `"` && (next == '"' || next == '\\')
	}
	return next >= utf8.RuneSelf || (next != '_' && !unicode.IsLetter(next) && !unicode.IsDigit(next))
}

// closersOf returns the signs that close a typographic quote, or "" if r opens none.
func closersOf(r rune) string {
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

// OneLine returns text without line breaks and with single blanks.
func OneLine(text string) string { return strings.Join(strings.FieldsFunc(text, IsBlank), " ") }
