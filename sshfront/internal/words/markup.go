package words

import "strings"

// Masked replaces each byte that MaskMarkup hides. Messages never contain it.
const Masked = "\x00"

// WithoutMarkup returns text without the parts that MaskMarkup hides.
func WithoutMarkup(text string) string { return strings.ReplaceAll(MaskMarkup(text), Masked, "") }

// MaskMarkup hides the markup that stays on the screen but does not interrupt a searched phrase: backticks, link
// targets, and the quote or list marker after a line break. Byte offsets are preserved.
func MaskMarkup(text string) string {
	text = strings.ReplaceAll(text, "`", Masked)
	var masked []byte
	mask := func(from, to int) {
		if masked == nil {
			masked = []byte(text)
		}
		clear(masked[from:to])
	}
	at := 0
	for line := range strings.Lines(text) {
		if n := blockMarkerLen(line); n > 0 && at > 0 {
			mask(at, at+n)
		}
		at += len(line)
	}
	for at = 0; ; {
		from, to := findLinkTarget(text[at:])
		if to == 0 {
			break
		}
		mask(at+from, at+to)
		at += to
	}
	if masked == nil {
		return text
	}
	return string(masked)
}

// blockMarkerLen returns the length of the quote and list markers at the start of a line, such as "> 1. ".
func blockMarkerLen(line string) (n int) {
	for {
		rest, signs := strings.TrimLeft(line[n:], " "), ">-*+"
		for rest != "" && rest[0] >= '0' && rest[0] <= '9' {
			rest, signs = rest[1:], ".)"
		}
		if len(rest) < 2 || rest[1] != ' ' || strings.IndexByte(signs, rest[0]) < 0 {
			return n
		}
		n = len(line) - len(rest) + 2
	}
}

// findLinkTarget returns the range of the first link target, or 0, 0. A target is typed as "](URL)" and displayed as
// " (URL)".
func findLinkTarget(text string) (from, to int) {
	for {
		n := strings.Index(text[to:], "://")
		if n < 0 {
			return 0, 0
		}
		before := strings.TrimRight(text[to:to+n], "abcdefghijklmnopqrstuvwxyz+")
		from, to = to+len(before)-2, to+n+1
		if !strings.HasSuffix(before, "](") && !strings.HasSuffix(before, " (") {
			continue
		}
		for depth := 1; to < len(text) && text[to] > ' '; to++ {
			switch text[to] {
			case '(':
				depth++
			case ')':
				depth--
			}
			if depth == 0 {
				return from, to + 1
			}
		}
	}
}
