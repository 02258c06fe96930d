// Package markup finds the markup in chat messages: emphasis, code, quotes, lists and emoji shortcodes. It returns a
// Face (an abstract style) for each part of a line. The renderer decides how each face looks. The package does not
// depend on terminals, colours, connections or the chat, and loads nothing from the network.
//
// Markup adds style, and adds or removes no character, because any line may be a command that a reader copies.
// Delimiters, the brackets of links and the lines of code fences therefore stay as typed. The one exception is a
// shortcode that stands alone outside code, which becomes an emoji.
//
//	markup.go  lines and their faces
//	blocks.go  which parts of a text are code
//	inline.go  which asterisks and underscores are emphasis
//	code.go    syntax highlighting, and the limits on its cost
//	emoji.go   shortcodes
//	mask.go    the markup that a searched phrase may skip
//	reader.go  the cache of parsed messages
package markup

import "strings"

// Face is a bit set that describes the style of a piece of text. Bold, Italic and Faint can be combined with each
// other and with at most one of the remaining values.
type Face uint16

// The faces. Zero is plain text.
const (
	Bold Face = 1 << iota
	Italic
	Faint // a block quote, a code fence or a comment in code
	Code
	Keyword
	Literal // a string literal
	Number
	Name // the name of a function or a type
)

// Run is a part of a line that has a single style. The End field is its exclusive end offset in bytes.
type Run struct {
	End  int
	Face Face
}

// Line is one logical line of a parsed message.
type Line struct {
	Text string
	Runs []Run // contiguous style runs that cover the entire text, in order; empty if the text is unstyled
	Hang int   // wrapped rows are indented by this many more cells than the first row
}

// Mode holds a user's display settings for markup.
type Mode struct {
	AsTyped bool // add no style
	Emoji   bool // replace shortcodes such as :tada: with emoji
}

const quoteMarker = "> "

// May reports whether text may contain markup. It is fast. It may return true for text without
// markup, but never false for text with markup. Most messages have none.
func May(text string, m Mode) bool {
	return (m.Emoji && strings.Count(text, ":") > 1) || (!m.AsTyped && (strings.ContainsAny(text, "*_`") || hasBlockMarker(text)))
}

// hasBlockMarker reports whether a line may start a quote or a list item.
func hasBlockMarker(text string) bool {
	for {
		if s := strings.TrimLeft(text, " "); s != "" && (listMarkerLen(s) > 0 || s[0] == '>') {
			return true
		}
		i := strings.IndexByte(text, '\n')
		if i < 0 {
			return false
		}
		text = text[i+1:]
	}
}

// Read returns the lines of text with their styles.
func (r *Reader) Read(text string, m Mode) (lines []Line) {
	if m.Emoji {
		text = Emojize(text)
	}
	for b := range blocks(text) {
		switch {
		case m.AsTyped || b.kind == preformatted:
			lines = append(lines, PlainLines(b.text)...)
		case b.kind == fenced:
			lines = append(lines, r.styleFencedBlock(b.text)...)
		default:
			lines = append(lines, styleProse(b.text))
		}
	}
	return lines
}

// PlainLines splits text into unstyled lines.
func PlainLines(text string) (lines []Line) {
	for l := range strings.SplitSeq(text, "\n") {
		lines = append(lines, Line{Text: l})
	}
	return lines
}

// styleProse returns one line outside code blocks with its style.
func styleProse(s string) Line {
	body := strings.TrimLeft(s, " ")
	l := Line{Text: s, Hang: listMarkerLen(body)}
	faces := make([]Face, len(s))
	add := func(to Span, face Face) {
		for i := to.From; i < to.To; i++ {
			faces[i] |= face
		}
	}
	if strings.HasPrefix(body, quoteMarker) {
		l.Hang = len(quoteMarker)
		add(Span{0, len(s)}, Faint)
	}
	for code := range inlineCode(s) {
		add(code, Code)
	}
	for e := range emphases(s) {
		add(e.Span, e.delimiter.face()) // Delimiters get no style, because an underline would hide an underscore.
	}
	for i, face := range faces {
		if i+1 == len(faces) || faces[i+1] != face {
			l.Runs = append(l.Runs, Run{i + 1, face})
		}
	}
	if len(l.Runs) == 1 && l.Runs[0].Face == 0 {
		l.Runs = nil
	}
	return l
}

// listMarkerLen returns the length of the list marker at the start of s, including the space after it, as in "- " or
// "1. ". It returns 0 if there is none.
func listMarkerLen(s string) int {
	switch {
	case len(s) < 2:
		return 0
	case (s[0] == '-' || s[0] == '*' || s[0] == '+') && s[1] == ' ':
		return 2
	}
	n := 0
	for n < len(s) && n < 4 && s[n] >= '0' && s[n] <= '9' {
		n++
	}
	if n > 0 && n+1 < len(s) && (s[n] == '.' || s[n] == ')') && s[n+1] == ' ' {
		return n + 2
	}
	return 0
}
