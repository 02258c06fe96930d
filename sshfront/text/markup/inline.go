package markup

import (
	"iter"
	"strings"
	"unicode"
	"unicode/utf8"
)

// maxDelimiterLen is the length of the longest run of asterisks and underscores that can mark emphasis.
const maxDelimiterLen = 3

// delimiter describes a run of asterisks and underscores. It omits their order, so that "_**" closes "**_".
type delimiter struct{ asterisks, underscores int }

// parseDelimiter reports whether a run can mark emphasis. Two underscores cannot, because Python's names have them.
func parseDelimiter(run string) (d delimiter, ok bool) {
	d.underscores = strings.Count(run, "_")
	d.asterisks = len(run) - d.underscores
	return d, len(run) <= maxDelimiterLen && d.underscores < 2
}

func (d delimiter) len() int { return d.asterisks + d.underscores }

func (d delimiter) face() (f Face) {
	if d.asterisks >= 2 {
		f |= Bold
	}
	if d.asterisks%2 == 1 || d.underscores == 1 {
		f |= Italic
	}
	return f
}

// emphasis is the text between two equal delimiters.
type emphasis struct {
	Span
	delimiter delimiter
}

// emphases yields the emphasized parts of one line. A delimiter opens emphasis at the start of a word, and the next
// equal delimiter at the end of a word closes it. Code spans contain no delimiters.
func emphases(line string) iter.Seq[emphasis] {
	return func(yield func(emphasis) bool) {
		var opened [maxDelimiterLen + 1][2]int // for each delimiter, where its unclosed emphasis starts, or zero
		for i, n := 0, 0; ; i += n {
			next := strings.IndexAny(line[i:], "*_`")
			if next < 0 {
				return
			}
			i += next
			if line[i] == '`' {
				n, _ = measureCode(line[i:])
				continue
			}
			n = leadingRunLen(line[i:], "*_")
			d, ok := parseDelimiter(line[i : i+n])
			if !ok {
				continue
			}
			switch from := &opened[d.asterisks][d.underscores]; {
			case canOpenEmphasis(line, i, n, *from > 0):
				*from = i + n
			case *from > 0 && canCloseEmphasis(line, i, n, *from):
				if !yield(emphasis{Span{*from, i}, d}) {
					return
				}
				*from = 0
			}
		}
	}
}

// canOpenEmphasis reports whether the delimiter run s[i:i+n] may open emphasis. The run must follow a word boundary
// and precede a word. The caller sets emphasisOpen if an earlier run of the same delimiter is still unclosed. If
// emphasisOpen is set, a non-ASCII letter or punctuation mark before the run does not count as a word boundary.
func canOpenEmphasis(s string, i, n int, emphasisOpen bool) bool {
	before, _ := utf8.DecodeLastRuneInString(s[:i])
	after, _ := utf8.DecodeRuneInString(s[i+n:])
	start := i == 0 || strings.ContainsRune(" ([{\"'-", before) || (!emphasisOpen && (isNonASCIIPunct(before) || isBoldNextToCJK(s[i:i+n], before)))
	return start && i+n < len(s) && !(isQuote(before) && isQuote(after)) &&
		(isLetter(after) || strings.ContainsRune("\"'`[#@:(", after) || after > 0x2000)
}

// canCloseEmphasis reports whether the delimiter run s[i:i+n] may close the emphasis around s[from:i]. The run must
// follow a word and precede a word boundary. It may follow a full stop only if the emphasized text has several words,
// because a file glob can also end in ".*".
func canCloseEmphasis(s string, i, n, from int) bool {
	words := strings.Contains(s[from:i], " ")
	if s[i] == '_' && !words && strings.Contains(s[from:i], "_") {
		return false // an identifier such as _a_name_
	}
	before, _ := utf8.DecodeLastRuneInString(s[:i])
	after, _ := utf8.DecodeRuneInString(s[i+n:])
	ends := isLetter(before) || strings.ContainsRune("\"'`)]!?:+%", before) || before > 0x2000 ||
		(strings.ContainsRune(".,", before) && words)
	return ends && !(isQuote(before) && isQuote(after)) &&
		(i+n == len(s) || strings.ContainsRune(" .,;:!?)]}\"'-…", after) || isNonASCIIPunct(after) || isBoldNextToCJK(s[i:i+n], after))
}

// isNonASCIIPunct reports whether r is punctuation beyond ASCII, such as ： or 「.
func isNonASCIIPunct(r rune) bool { return r >= utf8.RuneSelf && unicode.IsPunct(r) }

// isBoldNextToCJK reports whether run is "**" and its neighbour r is a Chinese, Japanese or Korean letter. These
// scripts put no spaces around delimiters. A single asterisk does not qualify, because it may mean multiplication.
func isBoldNextToCJK(run string, r rune) bool {
	return run == "**" && unicode.In(r, unicode.Han, unicode.Hiragana, unicode.Katakana, unicode.Hangul)
}

func isQuote(r rune) bool { return r == '"' || r == '\'' }

func isLetter(r rune) bool { return unicode.In(r, unicode.L, unicode.N, unicode.M) }
