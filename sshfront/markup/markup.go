// Package markup parses the markup in chat messages: emphasis, code, quotes, lists, links and emoji shortcodes. It
// returns the text to display and a Face (an abstract style) for each part. The renderer decides how each face looks.
// The package does not depend on terminals, colours, connections or the chat, and loads nothing from the network.
//
// Chat conventions take priority over Markdown. Line breaks, spaces and block markers (>, -, 1.) stay as typed. Only
// code fences are removed, as are emphasis delimiters if the terminal can display emphasis. Asterisks in arithmetic
// and file globs, underscores in names, backslashes, smileys and shell commands are not markup; see inline.go for the
// rules. No text is ever hidden. A line that cannot be fully parsed is shown as typed.
//
// The cost of parsing is bounded. A line with more than maxMarks delimiters is shown as typed, and syntax
// highlighting has its own limits (see code.go).
package markup

import "strings"

// Face is a bit set that describes the style of a piece of text. Bold, Italic and Faint can be combined with each
// other and with at most one of the remaining values.
type Face uint16

// The faces. Zero is plain text.
const (
	Bold Face = 1 << iota
	Italic
	Faint // a block quote or a code comment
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

// Line is one logical line of a parsed message. Its first row is indented by Indent cells, and wrapped rows by
// Indent+Hang cells.
type Line struct {
	Text   string
	Runs   []Run // contiguous style runs that cover the entire text, in order; empty if the text is unstyled
	Indent int
	Hang   int
}

// Mode holds a user's display settings for markup.
type Mode struct {
	AsTyped bool // do not interpret Markdown
	Marks   bool // retain emphasis delimiters, for terminals that cannot display emphasis
	Emoji   bool // replace shortcodes such as :tada: with emoji
}

// codeIndent is the indent of code in cells.
const codeIndent = 4

// May reports whether text may contain markup. It is fast. It may return true for text without
// markup, but never false for text with markup. Most messages have none.
func May(text string, m Mode) bool {
	return (m.Emoji && strings.Count(text, ":") > 1) || (!m.AsTyped && (strings.ContainsAny(text, "*_`[") || hasBlockMarker(text)))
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

// Read parses the markup in text and returns the lines to display. The only characters that it adds are emoji, and a
// space and parentheses around a link target.
func (r *Reader) Read(text string, m Mode) []Line {
	var out []Line
	rest := text
	for more := true; more; {
		if f, after, ok := cutFencedBlock(rest, !m.AsTyped); ok {
			out = append(out, r.formatCodeBlock(f)...)
			rest, more = after, after != ""
			rest = strings.TrimPrefix(rest, "\n")
			continue
		}
		var line string
		line, rest, more = strings.Cut(rest, "\n")
		out = append(out, r.parseLine(line, m))
		if n, info := parseFence(line); n >= 3 && isLanguageName(info) {
			m = Mode{AsTyped: true} // a fence that is never closed: show the rest as typed
		}
	}
	return out
}

// parseLine parses one line that is not inside a fenced code block.
func (r *Reader) parseLine(s string, m Mode) Line {
	if m.AsTyped {
		return r.parseLineBody(s, "", 0, m)
	}
	body := strings.TrimLeft(s, " ")
	indent := len(s) - len(body)
	switch {
	case indent >= codeIndent: // indented code, or text aligned by hand
		return Line{Text: s}
	case strings.HasPrefix(body, "> "):
		return r.parseLineBody(body[2:], s[:indent+2], Faint, m)
	}
	n := listMarkerLen(body)
	return r.parseLineBody(body[n:], s[:indent+n], 0, m)
}

// parseLineBody parses the inline markup in s and returns it as a Line that starts with prefix. The prefix holds any
// indentation and quote or list marker, and is not parsed.
func (r *Reader) parseLineBody(s, prefix string, face Face, m Mode) Line {
	b := lineBuilder{face: face}
	b.add(prefix, 0)
	if m.AsTyped || !r.formatInline(&b, s, m) {
		b.truncate(len(prefix))
		b.addText(s, 0, m)
	}
	l := b.build()
	l.Hang = len(strings.TrimLeft(prefix, " "))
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

// fencedBlock is a code block enclosed in ``` lines.
type fencedBlock struct {
	language string
	lines    []string
	rows     []string // all rows including the fences, as typed
}

// cutFencedBlock cuts a fenced code block off the start of text. A block must be closed, and only
// the name of a language may follow the opening fence.
func cutFencedBlock(text string, allowed bool) (f fencedBlock, rest string, ok bool) {
	if !allowed || !strings.HasPrefix(strings.TrimLeft(text, " "), "```") {
		return f, text, false
	}
	first, rest, more := strings.Cut(text, "\n")
	ticks, info := parseFence(first)
	if !more || !isLanguageName(info) {
		return f, text, false
	}
	f = fencedBlock{language: info, rows: []string{first}}
	for more {
		var line string
		line, rest, more = strings.Cut(rest, "\n")
		f.rows = append(f.rows, line)
		if n, info := parseFence(line); n >= ticks && info == "" {
			if len(f.lines) == 0 {
				break // an empty block is shown as typed, because it would otherwise disappear
			}
			if more {
				rest = "\n" + rest
			}
			return f, rest, true
		}
		f.lines = append(f.lines, line)
	}
	return f, text, false
}

// parseFence returns the number of backticks at the start of a line, and the text after them.
func parseFence(s string) (ticks int, info string) {
	s = strings.TrimLeft(s, " ")
	info = strings.TrimLeft(s, "`")
	return len(s) - len(info), strings.Trim(info, " ")
}

// isLanguageName reports whether s could be the name of a language.
func isLanguageName(s string) bool {
	return len(s) <= 20 && strings.Trim(s, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789+#-._") == ""
}

// lineBuilder collects the text and the faces of a line.
type lineBuilder struct {
	text []byte
	runs []Run
	face Face // base style that is combined with the style of every part of the line
}

// add appends s, styled with face combined with the line's base face.
func (b *lineBuilder) add(s string, face Face) {
	if s == "" {
		return
	}
	b.text = append(b.text, s...)
	face |= b.face
	if n := len(b.runs); n > 0 && b.runs[n-1].Face == face {
		b.runs[n-1].End = len(b.text)
		return
	}
	b.runs = append(b.runs, Run{len(b.text), face})
}

// truncate shortens the line to its first n bytes. Those bytes must all have the same style.
func (b *lineBuilder) truncate(n int) {
	b.text = b.text[:n]
	b.runs = b.runs[:min(len(b.runs), 1)]
	if len(b.runs) > 0 {
		b.runs[0].End = n
	}
	if n == 0 {
		b.runs = nil
	}
}

// addText appends message text, replacing shortcodes with emoji if m.Emoji is set.
func (b *lineBuilder) addText(s string, face Face, m Mode) {
	if m.Emoji {
		s = Emojize(s)
	}
	b.add(s, face)
}

func (b *lineBuilder) build() Line {
	l := Line{Text: string(b.text), Runs: b.runs}
	if len(l.Runs) == 1 && l.Runs[0].Face == 0 {
		l.Runs = nil
	}
	return l
}
