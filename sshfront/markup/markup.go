// Package markup reads the markup in chat messages: emphasis, code, quotes, lists, links and
// the short codes of emoji. It returns the text to show and the face of each part; the
// renderer decides how a face looks. The package knows nothing of terminals, colours,
// connections or the chat, and loads nothing from the network.
//
// It puts chat before Markdown. The lines and blanks of a message stay as typed, and so do the
// marks that start a block (>, -, 1.). Only code fences are removed, and the marks of emphasis
// if the terminal can show emphasis. Stars in arithmetic and file patterns, underscores in
// names, backslashes, smileys and shell commands are not markup; see inline.go for the rules.
// No text is hidden: if a line is not fully understood, it is shown as typed.
//
// The work is limited. A line with more than maxMarks marks is shown as typed, and
// highlighting of code has limits of its own (see code.go).
package markup

import "strings"

// Face describes a part of a text. It can combine the first three values with at most one of
// the others.
type Face uint16

// The faces. Zero is plain text.
const (
	Bold Face = 1 << iota
	Italic
	Faint // a quote, a comment
	Code
	Keyword
	Literal // a string
	Number
	Name // the name of a function or a type
)

// Run is a part of a line with a single face. It ends before byte End.
type Run struct {
	End  int
	Face Face
}

// Line is one line to show. Its first row is indented by Indent cells. Rows that continue it
// are indented by Hang more.
type Line struct {
	Text   string
	Runs   []Run // in order and without gaps, up to the end of Text; empty if all text is plain
	Indent int
	Hang   int
}

// Mode holds the reader's settings for markup.
type Mode struct {
	AsTyped bool // do not read Markdown
	Marks   bool // keep the marks of emphasis, because the terminal cannot show emphasis
	Emoji   bool // replace short codes such as :tada: by emoji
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

// Read reads the markup of text. It adds no text except emoji, and a blank and brackets around
// the target of a link.
func (r *Reader) Read(text string, m Mode) []Line {
	var out []Line
	rest := text
	for more := true; more; {
		if f, after, ok := cutFence(rest, !m.AsTyped); ok {
			out = append(out, r.code(f)...)
			rest, more = after, after != ""
			rest = strings.TrimPrefix(rest, "\n")
			continue
		}
		var line string
		line, rest, more = strings.Cut(rest, "\n")
		out = append(out, r.line(line, m))
		if n, info := parseFence(line); n >= 3 && isLanguageName(info) {
			m = Mode{AsTyped: true} // a fence that is never closed: show the rest as typed
		}
	}
	return out
}

// line reads one line outside code blocks.
func (r *Reader) line(s string, m Mode) Line {
	if m.AsTyped {
		return r.text(s, "", 0, m)
	}
	body := strings.TrimLeft(s, " ")
	blanks := len(s) - len(body)
	switch {
	case blanks >= codeIndent: // indented code, or text aligned by hand
		return Line{Text: s}
	case strings.HasPrefix(body, "> "):
		return r.text(body[2:], s[:blanks+2], Faint, m)
	}
	n := listMarkerLen(body)
	return r.text(body[n:], s[:blanks+n], 0, m)
}

// text reads the text of a line after lead. lead starts a block and stays as typed.
func (r *Reader) text(s, lead string, face Face, m Mode) Line {
	b := lineBuilder{face: face}
	b.add(lead, 0)
	if m.AsTyped || !r.inline(&b, s, m) {
		b.truncate(len(lead))
		b.addText(s, 0, m)
	}
	l := b.build()
	l.Hang = len(strings.TrimLeft(lead, " "))
	return l
}

// listMarkerLen returns the length of the marker that starts a list item, including its blank:
// "- ", "1. ". It returns zero if there is none.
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

// fence is a fenced code block.
type fence struct {
	language string
	lines    []string
	rows     []string // all rows including the fences, as typed
}

// cutFence cuts a fenced code block off the start of text. A block must be closed, and only
// the name of a language may follow the opening fence.
func cutFence(text string, allowed bool) (f fence, rest string, ok bool) {
	if !allowed || !strings.HasPrefix(strings.TrimLeft(text, " "), "```") {
		return f, text, false
	}
	first, rest, more := strings.Cut(text, "\n")
	ticks, info := parseFence(first)
	if !more || !isLanguageName(info) {
		return f, text, false
	}
	f = fence{language: info, rows: []string{first}}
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
	face Face // applies to the whole line
}

// add appends s with the given face and the face of the line.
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

// truncate removes all but the first n bytes, which must have a single face.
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

// addText appends text of a message and replaces short codes if m says so.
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
