package markup

import (
	"iter"
	"strings"
)

// Span is the half-open byte range [From, To) of a text.
type Span struct{ From, To int }

// block is one or more whole lines of a message, without the last line break.
type block struct {
	kind blockKind
	from int // offset in the message
	text string
}

type blockKind int

const (
	prose        blockKind = iota // one line that may have inline markup
	fenced                        // code, with the ``` lines around it
	preformatted                  // an indented line, or all lines from a fence that is never closed
)

// codeIndent begins a line of code, or of text that is aligned by hand.
const codeIndent = "    "

// blocks yields the blocks of text, which cover all its lines.
func blocks(text string) iter.Seq[block] {
	return func(yield func(block) bool) {
		for at := 0; at <= len(text); {
			kind, n := measureBlock(text[at:])
			if !yield(block{kind, at, text[at : at+n]}) {
				return
			}
			at += n + 1
		}
	}
}

// measureBlock returns the kind and the length of the first block of text.
func measureBlock(text string) (blockKind, int) {
	first, rest, more := strings.Cut(text, "\n")
	ticks, _ := parseFence(first)
	if ticks == 0 {
		if strings.HasPrefix(first, codeIndent) {
			return preformatted, len(first)
		}
		return prose, len(first)
	}
	for end := len(first); more; {
		var line string
		line, rest, more = strings.Cut(rest, "\n")
		end += 1 + len(line)
		if n, language := parseFence(line); n >= ticks && language == "" {
			return fenced, end
		}
	}
	return preformatted, len(text)
}

// parseFence returns the number of backticks of a code fence, and the name of a language after them, which may be
// empty. The number is zero if the line is not a fence.
func parseFence(line string) (ticks int, language string) {
	line = strings.Trim(line, " ")
	ticks = leadingRunLen(line, "`")
	language = strings.TrimLeft(line[ticks:], " ")
	if ticks < len("```") || !isLanguageName(language) {
		return 0, ""
	}
	return ticks, language
}

// isLanguageName reports whether s could be the name of a language.
func isLanguageName(s string) bool {
	return len(s) <= 20 && strings.Trim(s, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789+#-._") == ""
}

// CodeSpans returns the byte ranges of the fenced code blocks and inline code in text, in order. The ranges include
// the backticks.
func CodeSpans(text string) (all []Span) {
	for b := range blocks(text) {
		if b.kind == fenced {
			all = append(all, Span{b.from, b.from + len(b.text)})
			continue
		}
		at := b.from
		for line := range strings.Lines(b.text) {
			for code := range inlineCode(line) {
				all = append(all, Span{at + code.From, at + code.To})
			}
			at += len(line)
		}
	}
	return all
}

// inlineCode yields the code spans of one line, with their backticks.
func inlineCode(line string) iter.Seq[Span] {
	return func(yield func(Span) bool) {
		for at := 0; ; {
			i := strings.IndexByte(line[at:], '`')
			if i < 0 {
				return
			}
			n, closed := measureCode(line[at+i:])
			at += i + n
			if closed && !yield(Span{at - n, at}) {
				return
			}
		}
	}
}

// measureCode returns the length of the code span at the start of s, which ends with as many backticks as it begins
// with. If the span is not closed, the result is the number of its opening backticks.
func measureCode(s string) (n int, closed bool) {
	ticks := leadingRunLen(s, "`")
	for at := ticks; ; {
		i := strings.IndexByte(s[at:], '`')
		if i < 0 {
			return ticks, false
		}
		n = leadingRunLen(s[at+i:], "`")
		at += i + n
		if n == ticks {
			return at, true
		}
	}
}

// leadingRunLen returns the number of bytes at the start of s that are among chars.
func leadingRunLen(s, chars string) int { return len(s) - len(strings.TrimLeft(s, chars)) }
