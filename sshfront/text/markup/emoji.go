package markup

import (
	"cmp"
	"iter"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/kyokomi/emoji/v2"
)

// BeforeFirstWord matches the signs and emoji with which a text begins. It takes any shortcode for an emoji, because
// teams define their own. It also knows the emoji that Unicode counts as a letter or digit: U+2139 and the keycaps.
var BeforeFirstWord = regexp.MustCompile(`^(?::[\pL\pN_+-]+:|\x{2139}|\d\x{FE0F}?\x{20E3}|[^\pL\pN])*`)

// Emojize replaces each known shortcode, such as :smile:, that stands between blanks or the ends of a line and outside
// code. Other shortcodes may be part of a command or an address, as in grep ':x:' /etc/passwd.
func Emojize(text string) string {
	if strings.Count(text, ":") < 2 {
		return text
	}
	var out []byte
	copied := 0
	for b := range blocks(text) {
		if b.kind != prose {
			continue
		}
		for code, e := range loneShortcodes(b.text) {
			out = append(out, text[copied:b.from+code.From]...)
			out = append(out, e...)
			copied = b.from + code.To
		}
	}
	if out == nil {
		return text
	}
	return string(out) + text[copied:]
}

// loneShortcodes yields the shortcodes of one line that Emojize replaces, and their emoji.
func loneShortcodes(line string) iter.Seq2[Span, string] {
	return func(yield func(Span, string) bool) {
		for i, n := 0, 0; ; i += n {
			next := strings.IndexAny(line[i:], ":`")
			if next < 0 {
				return
			}
			i += next
			n = 1
			if line[i] == '`' {
				n, _ = measureCode(line[i:])
				continue
			}
			if before, _ := utf8.DecodeLastRuneInString(line[:i]); i > 0 && !unicode.IsSpace(before) {
				continue
			}
			word := line[i:]
			if end := strings.IndexFunc(word, unicode.IsSpace); end >= 0 {
				word = word[:end]
			}
			if e, ok := Emoji(word); ok && !yield(Span{i, i + len(word)}, e) {
				return
			}
		}
	}
}

// Emoji returns the emoji for a shortcode, which must include the colons.
func Emoji(code string) (string, bool) {
	if len(code) < 3 || code[0] != ':' || code[len(code)-1] != ':' || !isShortcodeName(code[1:len(code)-1]) {
		return "", false
	}
	e, ok := emoji.CodeMap()[code]
	return strings.TrimRight(e, " "), ok
}

// isShortcodeName reports whether s can be the name of a shortcode, which consists of lower-case letters, digits, _,
// + and -. The only numeric name is 100, because :1234: is a port in "listen tcp :1234: bind".
func isShortcodeName(s string) bool {
	if s == "" || strings.Trim(s, "abcdefghijklmnopqrstuvwxyz0123456789_+-") != "" {
		return false
	}
	return s == "100" || strings.Trim(s, "0123456789") != ""
}

// Codes returns up to limit shortcodes that start with prefix, including their colons. The shortest come first,
// because they are the most common and the closest to the prefix.
func Codes(prefix string, limit int) []string {
	var out []string
	for code := range emoji.CodeMap() {
		if strings.HasPrefix(code, prefix) && isShortcodeName(code[1:len(code)-1]) {
			out = append(out, code)
		}
	}
	slices.SortFunc(out, func(a, b string) int { return cmp.Or(len(a)-len(b), strings.Compare(a, b)) })
	return out[:min(len(out), limit)]
}
