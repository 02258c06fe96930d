package markup

import "strings"

// Masked replaces each byte that Mask hides. Messages never contain it.
const Masked = "\x00"

// Strip returns text without the parts that Mask hides.
func Strip(text string) string { return strings.ReplaceAll(Mask(text), Masked, "") }

// Mask hides the markup that does not interrupt a searched phrase: emphasis delimiters, backticks, code fences, the
// brackets and targets of links, and the quote or list marker after a line break. Byte offsets are preserved.
func Mask(text string) string {
	var masked []byte
	mask := func(from, to int) {
		if masked == nil {
			masked = []byte(text)
		}
		clear(masked[from:to])
	}
	at := 0
	for line := range strings.SplitSeq(text, "\n") {
		if n := blockMarkerLen(line); n > 0 && at > 0 {
			mask(at, at+n)
		}
		if ticks, _ := parseFence(line); ticks > 0 {
			mask(at, at+len(line))
		}
		for e := range emphases(line) {
			mask(at+e.From-e.delimiter.len(), at+e.From)
			mask(at+e.To, at+e.To+e.delimiter.len())
		}
		at += len(line) + 1
	}
	for at = 0; ; {
		from, to := findLinkTarget(text[at:])
		if to == 0 {
			break
		}
		if bracket := strings.LastIndexByte(text[at:at+from], '['); bracket >= 0 && text[at+from] == ']' {
			mask(at+bracket, at+bracket+1)
		}
		mask(at+from, at+to)
		at += to
	}
	if masked != nil {
		text = string(masked)
	}
	return strings.ReplaceAll(text, "`", Masked)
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

// findLinkTarget returns the range of the first link target, or 0, 0. A target is "](URL)", or " (URL)" as the
// webhook writes it.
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
