package markup

import (
	"bytes"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/parser"
	"github.com/yuin/goldmark/text"
	"github.com/yuin/goldmark/util"
)

const (
	maxMarks     = 256 // maximum number of markup delimiters in a line
	maxLineBytes = 4 << 10
)

// newParser returns a Markdown parser that recognizes only paragraphs, code, links and emphasis. The other Markdown
// features are either useless in a chat line or could hide text from the reader.
func newParser() parser.Parser {
	return parser.NewParser(
		parser.WithBlockParsers(util.Prioritized(parser.NewParagraphParser(), 1)),
		parser.WithInlineParsers(
			util.Prioritized(parser.NewCodeSpanParser(), 1),
			util.Prioritized(parser.NewLinkParser(), 2),
			util.Prioritized(parser.NewEmphasisParser(), 3),
		),
	)
}

// formatInline parses emphasis, code spans and links in one line and appends the result to b. It returns false if the
// line must be shown as typed.
//
// First, maskLine decides which characters can be delimiters at all. Then goldmark pairs the delimiters. Finally, the
// syntax tree is matched against the original line byte for byte.
func (r *Reader) formatInline(b *lineBuilder, s string, m Mode) bool {
	if len(s) > maxLineBytes || !strings.ContainsAny(s, "*_`[") {
		return false
	}
	masked, marks := maskLine(s)
	if marks == 0 || marks > maxMarks {
		return false
	}
	lead := len(masked) - len(bytes.TrimLeft(masked, " "))
	p := r.parser.Parse(text.NewReader(masked)).FirstChild()
	if p == nil || p.Kind() != ast.KindParagraph || p.NextSibling() != nil {
		return false
	}
	w := astWalker{b: b, src: s, mode: m, pos: lead}
	b.add(s[:lead], 0)
	if !w.walkChildren(p, 0) {
		return false
	}
	b.add(s[w.pos:], 0) // trailing spaces, which goldmark omits
	return strings.Trim(s[w.pos:], " ") == ""
}

// astWalker matches a syntax tree with the line that it was parsed from. pos is the offset of the
// next byte.
type astWalker struct {
	b    *lineBuilder
	src  string
	mode Mode
	pos  int
}

func (w *astWalker) walkChildren(n ast.Node, face Face) bool {
	for c := n.FirstChild(); c != nil; c = c.NextSibling() {
		if !w.walkNode(c, face) {
			return false
		}
	}
	return true
}

func (w *astWalker) walkNode(n ast.Node, face Face) bool {
	switch n := n.(type) {
	case *ast.Text:
		if n.Segment.Start != w.pos || n.Segment.Stop > len(w.src) {
			return false
		}
		w.pos = n.Segment.Stop
		w.b.addText(w.src[n.Segment.Start:w.pos], face, w.mode)
		return true
	case *ast.Emphasis:
		more := Italic
		if n.Level == 2 {
			more = Bold
		}
		return w.consumeDelimiter(n.Level, face) && w.walkChildren(n, face|more) && w.consumeDelimiter(n.Level, face)
	case *ast.CodeSpan:
		return w.consumeCodeSpan(face)
	case *ast.Link:
		return w.consumeLink(n, face)
	}
	return false
}

// consumeDelimiter consumes an emphasis delimiter of n bytes.
func (w *astWalker) consumeDelimiter(n int, face Face) bool {
	if w.pos+n > len(w.src) || strings.Trim(w.src[w.pos:w.pos+n], "*_") != "" {
		return false
	}
	if w.mode.Marks {
		w.b.add(w.src[w.pos:w.pos+n], face)
	}
	w.pos += n
	return true
}

// consumeCodeSpan consumes a code span. Its backticks always stay, because they show where the code
// starts and ends even without colours.
func (w *astWalker) consumeCodeSpan(face Face) bool {
	rest := w.src[w.pos:]
	ticks := len(rest) - len(strings.TrimLeft(rest, "`"))
	end := codeSpanEnd(rest, ticks)
	if ticks == 0 || end < 0 {
		return false
	}
	w.b.add(rest[:end], face|Code)
	w.pos += end
	return true
}

// codeSpanEnd returns the end of the code span at the start of s, after its closing backticks,
// or a negative number if it is not closed.
func codeSpanEnd(s string, ticks int) int {
	for i := ticks; i < len(s); {
		if s[i] != '`' {
			i++
			continue
		}
		n := 0
		for i < len(s) && s[i] == '`' {
			i++
			n++
		}
		if n == ticks {
			return i
		}
	}
	return -1
}

// consumeLink appends the text of a link followed by its target, so that the text cannot hide where
// the link leads.
func (w *astWalker) consumeLink(n *ast.Link, face Face) bool {
	if len(n.Title) > 0 || w.pos >= len(w.src) || w.src[w.pos] != '[' {
		return false
	}
	w.pos++
	from := w.pos
	if !w.walkChildren(n, face) {
		return false
	}
	end := linkTargetLen(w.src[w.pos:])
	if end < 0 {
		return false
	}
	name, url := w.src[from:w.pos], w.src[w.pos+2:w.pos+end-1]
	if name != url {
		w.b.add(" (", face)
		w.b.add(url, face)
		w.b.add(")", face)
	}
	w.pos += end
	return true
}

// linkTargetLen returns the length of "](URL)" at the start of s, or a negative number if
// there is none.
func linkTargetLen(s string) int {
	if !strings.HasPrefix(s, "](") || !hasURLScheme(s[2:]) {
		return -1
	}
	depth := 0
	for i := 1; i < len(s); i++ {
		switch s[i] {
		case ' ', '<', '>', '\\', '"':
			return -1
		case ']':
			if strings.HasPrefix(s[i:], "](") { // another link starts; stopping here keeps the total work linear
				return -1
			}
		case '(':
			depth++
		case ')':
			depth--
			if depth == 0 {
				return i + 1
			}
		}
	}
	return -1
}

// urlLen returns the length of the URL at the start of s, up to the next whitespace. It returns 0 if s does not start
// with a URL.
func urlLen(s string) int {
	if !hasURLScheme(s) {
		return 0
	}
	if end := strings.IndexAny(s, " \t"); end >= 0 {
		return end
	}
	return len(s)
}

// hasURLScheme reports whether s starts with the scheme of a URL.
func hasURLScheme(s string) bool {
	const maxSchemeLen = 12 // maximum bytes of a scheme
	colon := strings.IndexByte(s[:min(len(s), maxSchemeLen+1)], ':')
	if colon < 1 || strings.Trim(s[:colon], "abcdefghijklmnopqrstuvwxyz+") != "" {
		return false
	}
	return s[:colon] == "mailto" || strings.HasPrefix(s[colon:], "://")
}

// maskLine returns a copy of s in which Markdown syntax that should be literal in chat is overwritten with letters.
// It also returns the number of remaining delimiters. Byte offsets are preserved.
//
//   - URLs contain no delimiters. A bracket is a delimiter only before ](URL).
//   - A run of asterisks or underscores opens emphasis at the start of a word and closes it at the end of a word. A
//     double underscore is literal, because it is common in Python names.
//   - Characters inside code spans are literal.
//   - In Chinese, Japanese and Korean, delimiters directly touch other characters, so Markdown sees no word boundary.
//     These neighbouring characters are masked as well.
func maskLine(s string) (out []byte, marks int) {
	out = []byte(s)
	var opened [2][]openDelimiterRun // stacks of unclosed runs, for asterisks and for underscores
	linkTextEnd := 0                 // end of the text of the last link
	for i := 0; i < len(s); {
		n := 1
		switch c := s[i]; {
		case c == '`':
			n = len(s[i:]) - len(strings.TrimLeft(s[i:], "`"))
			if end := codeSpanEnd(s[i:], n); end >= 0 {
				n = end
				marks++
			} else {
				maskBytes(out[i : i+n])
			}
		case c == '*' || c == '_':
			n = len(s[i:]) - len(strings.TrimLeft(s[i:], "*_"))
			open := &opened[delimiterIndex(c)]
			var last openDelimiterRun
			if len(*open) > 0 {
				last = (*open)[len(*open)-1]
			}
			switch {
			case canOpenEmphasis(s, i, n, last.n == n):
				*open = append(*open, openDelimiterRun{i + n, n})
				maskRunesAroundDelimiter(out, s, i, n, '.', 'x')
			case canCloseEmphasis(s, i, n, last.end):
				*open = (*open)[:len(*open)-1]
				maskRunesAroundDelimiter(out, s, i, n, 'x', '.')
			default:
				maskBytes(out[i : i+n])
				marks -= n
			}
			marks += n
		case c == '[' && startsLink(s[i:]):
			linkTextEnd = i + strings.IndexByte(s[i:], ']')
			marks++
		case c == '[' || c == '!' || c == '\\' || c == '&' || c == '<':
			maskBytes(out[i : i+1])
		case (i == 0 || !isWordByte(s[i-1])) && !isLinkTarget(s, i):
			if a := urlLen(s[i:]); a > 0 {
				if i < linkTextEnd {
					a = min(a, linkTextEnd-i)
				}
				maskBytes(out[i : i+a])
				n = a
			}
		}
		i += n
	}
	return out, marks
}

// openDelimiterRun is a run of n delimiters that has opened emphasis and is not closed yet.
type openDelimiterRun struct{ end, n int }

func delimiterIndex(c byte) int {
	if c == '_' {
		return 1
	}
	return 0
}

// maskRunesAroundDelimiter overwrites the non-ASCII characters on either side of the delimiter run s[i:i+n] with the
// given ASCII bytes.
func maskRunesAroundDelimiter(out []byte, s string, i, n int, before, after byte) {
	fill := func(b []byte, c byte) {
		for i := range b {
			if b[i] >= utf8.RuneSelf {
				b[i] = c
			}
		}
	}
	_, size := utf8.DecodeLastRuneInString(s[:i])
	fill(out[i-size:i], before)
	_, size = utf8.DecodeRuneInString(s[i+n:])
	fill(out[i+n:i+n+size], after)
}

// maskBytes overwrites b with letters, so that the parser sees no markup in it.
func maskBytes(b []byte) {
	for i := range b {
		b[i] = 'x'
	}
}

func isWordByte(c byte) bool {
	return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c >= utf8.RuneSelf || c == '_'
}

// startsLink reports whether the bracket at the start of s belongs to a link.
func startsLink(s string) bool {
	i := strings.IndexByte(s[1:], ']') + 1
	return i > 1 && strings.IndexByte(s[1:i], '[') < 0 && strings.TrimSpace(s[1:i]) != "" && linkTargetLen(s[i:]) > 0
}

// isLinkTarget reports whether a URL at s[i] is the target of a link.
func isLinkTarget(s string, i int) bool { return strings.HasSuffix(s[:i], "](") }

// canOpenEmphasis reports whether the delimiter run s[i:i+n] may open emphasis. The run must follow a word boundary
// and precede a word. The caller sets emphasisOpen if an earlier run of the same delimiter is still unclosed. If
// emphasisOpen is set, a non-ASCII letter or punctuation mark before the run does not count as a word boundary.
func canOpenEmphasis(s string, i, n int, emphasisOpen bool) bool {
	if isLiteralDelimiterRun(s[i : i+n]) {
		return false
	}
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
	if from == 0 || isLiteralDelimiterRun(s[i:i+n]) {
		return false
	}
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

// isLiteralDelimiterRun reports whether a run of asterisks and underscores is always treated as literal text.
func isLiteralDelimiterRun(run string) bool { return len(run) > 3 || strings.Contains(run, "__") }

func isQuote(r rune) bool { return r == '"' || r == '\'' }

func isLetter(r rune) bool { return unicode.In(r, unicode.L, unicode.N, unicode.M) }
