package markup

import (
	"cmp"
	"slices"
	"strings"

	"github.com/kyokomi/emoji/v2"
)

const maxShortcodeLen = 40 // maximum bytes between the colons

// Emojize replaces shortcodes such as :smile: with emoji. Unknown shortcodes are left unchanged.
func Emojize(s string) string {
	var out []byte
	from := 0
	for i := strings.IndexByte(s, ':'); i >= 0; {
		n := strings.IndexByte(s[i+1:], ':')
		if n < 0 {
			break
		}
		end := i + n + 2
		if e, ok := lookupEmoji(s[i:end]); ok && (i == from || (s[i-1] != ':' && !isWordOrPathByte(s[i-1]))) && (end == len(s) || !isWordOrPathByte(s[end])) {
			out = append(append(out, s[from:i]...), e...)
			from = end
			if from == len(s) {
				break
			}
			i = strings.IndexByte(s[from:], ':')
			if i >= 0 {
				i += from
			}
			continue
		}
		i = end - 1
	}
	if out == nil {
		return s
	}
	return string(append(out, s[from:]...))
}

// Emoji returns the emoji for a shortcode, which must include the colons.
func Emoji(code string) (string, bool) {
	if len(code) < 3 || code[0] != ':' || code[len(code)-1] != ':' {
		return "", false
	}
	return lookupEmoji(code)
}

// lookupEmoji returns the emoji for a shortcode. The caller must ensure that the code starts and ends with a colon.
func lookupEmoji(code string) (string, bool) {
	if len(code) > maxShortcodeLen+2 || !isShortcodeName(code[1:len(code)-1]) {
		return "", false
	}
	e, ok := emoji.CodeMap()[code]
	return strings.TrimRight(e, " "), ok
}

// isShortcodeName reports whether s can be the name of a shortcode, which consists of lower-case letters, digits, _,
// + and -. Numeric names other than 100 and 1234 are rejected, so that a time such as 10:30:15 is left unchanged.
func isShortcodeName(s string) bool {
	if s == "" || strings.Trim(s, "abcdefghijklmnopqrstuvwxyz0123456789_+-") != "" {
		return false
	}
	return s == "100" || s == "1234" || strings.Trim(s, "0123456789") != ""
}

// isWordOrPathByte reports whether a colon next to b belongs to a word or an address.
func isWordOrPathByte(b byte) bool {
	return (b >= 'a' && b <= 'z') || (b >= 'A' && b <= 'Z') || (b >= '0' && b <= '9') || b == '/' || b == '\\'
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
