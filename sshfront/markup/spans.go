package markup

import "strings"

// Span is the half-open byte range [From, To) of a text.
type Span struct{ From, To int }

// CodeSpans returns the byte ranges of the fenced code blocks and inline code in text, in order. The ranges include
// the backticks.
func CodeSpans(text string) (all []Span) {
	for at := 0; at < len(text); {
		if _, rest, ok := cutFencedBlock(text[at:], true); ok {
			all = append(all, Span{at, len(text) - len(rest)})
			at = len(text) - len(rest)
			continue
		}
		line, _, _ := strings.Cut(text[at:], "\n")
		for i := 0; i < len(line); {
			n := len(line[i:]) - len(strings.TrimLeft(line[i:], "`"))
			if n > 0 {
				if end := codeSpanEnd(line[i:], n); end >= 0 {
					all, n = append(all, Span{at + i, at + i + end}), end
				}
			}
			i += max(n, 1)
		}
		at += len(line) + 1
	}
	return all
}
