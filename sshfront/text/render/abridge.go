package render

import (
	"bytes"
	"slices"
	"strings"
	"unicode/utf8"

	"moniker/sshfront/text/markup"
	"moniker/sshfront/text/match"
	"moniker/sshfront/text/safe"
)

const (
	abridgedRows  = 5 // rows of text that an abridged message keeps
	minHiddenRows = 6 // a message stays whole if fewer rows would be hidden, because abridging adds up to three rows
)

// Abridged appends a message, but only a few rows of it if it is long. These are the first rows, or the first row and
// the rows around a search word or a mention. The text that footer returns for the number of hidden rows follows. It
// starts in the first column, so that message text cannot imitate it. Cache.Message describes the other arguments.
func Abridged(dst []byte, style *Style, s Said, mark byte, own bool, footer func(hidden int) string) []byte {
	if style.Width <= 0 {
		return s.draw(dst, style, mark, own)
	}
	st, text := s.textStyle(style), ExpandTabs(safe.Text(s.Text))
	lines, ok := st.markupLines(text, mark == '>')
	if !ok {
		lines = markup.PlainLines(text)
	}
	heading := startMessage(s.appendQuote(nil, st), st, s.Clock, mark, s.Nick, s.color(), own)
	heading.startText(text, lines)
	layOut := func(lines []markup.Line) []screenRow {
		w := heading
		w.dst = slices.Clone(w.dst)
		w.writeLines(lines)
		return st.screenRows(st.endRow(w.dst))
	}
	rows, first := layOut(lines), len(layOut(nil))-1
	hidden := len(rows) - first - abridgedRows
	if hidden < minHiddenRows {
		return s.draw(dst, style, mark, own)
	}
	// The match starts in this row, or in the next one if the rest of its word does not fit.
	match := len(layOut(st.linesUpToMatch(lines, mark == '>'))) - 1
	if match < first+abridgedRows-1 {
		dst = st.appendRows(dst, rows[:first+abridgedRows])
	} else {
		from := min(match-1, len(rows)-(abridgedRows-1))
		dst = st.appendOmission(st.appendRows(dst, rows[:first+1]), "...")
		dst = st.appendRows(dst, rows[from:from+abridgedRows-1])
	}
	if note := safe.Line(s.Note); note != "" {
		w := lineWrapper{st: st, dst: appendSpaces(dst, heading.hang), col: heading.hang, hang: heading.hang}
		w.writeLine(annotationLine(note))
		dst = st.endRow(w.dst)
	}
	return st.appendOmission(dst, footer(hidden))
}

// linesUpToMatch cuts lines after the first character of the rarest search word, or else of the first mention. It
// returns nil if there is neither.
func (st Style) linesUpToMatch(lines []markup.Line, mentioned bool) []markup.Line {
	text := joinLines(lines)
	at, fewest := -1, len(text)
	for matched := range match.TermMatches(text, st.Words) {
		if n := countRuns(matched); n > 0 && n < fewest {
			at, fewest = slices.Index(matched, true), n
		}
	}
	if at < 0 && mentioned {
		search := match.MentionSearch{Nick: st.Nick, Keywords: st.Keywords}
		for at = range search.All(text, false, nil) {
			break
		}
	}
	if at < 0 {
		return nil
	}
	_, size := utf8.DecodeRuneInString(text[at:])
	lines = slices.Clone(lines[:strings.Count(text[:at], "\n")+1])
	lines[len(lines)-1].Text = text[strings.LastIndexByte(text[:at], '\n')+1 : at+size]
	return lines
}

// countRuns returns the number of runs of true values.
func countRuns(matched []bool) (n int) {
	for i, is := range matched {
		if is && (i == 0 || !matched[i-1]) {
			n++
		}
	}
	return n
}

// screenRow is the output that fills one row of the terminal.
type screenRow struct {
	face  []byte // the SGR sequences that are active at the start of the row
	drawn []byte // has no line ending if the terminal wraps the row
}

// screenRows splits rendered lines into rows, also where the terminal wraps a long word.
func (st Style) screenRows(drawn []byte) (rows []screenRow) {
	for line := range bytes.Lines(drawn) {
		text := strings.TrimRight(string(line), "\r\n")
		var face, faceAtStart []byte
		start, col := 0, 0
		for i := 0; i < len(text); {
			if text[i] == '\x1b' {
				sgr := text[i : i+strings.IndexByte(text[i:], 'm')+1]
				face = append(face, sgr...)
				if sgr == "\x1b[m" {
					face = nil
				}
				i += len(sgr)
				continue
			}
			run, _, _ := strings.Cut(text[i:], "\x1b")
			n, cells := st.fitPrefix(run, st.Width-col)
			switch {
			case n > 0:
				i, col = i+n, col+cells
			case col == 0: // One character is wider than the terminal.
				i, col = i+len(run), st.Width
			default:
				rows = append(rows, screenRow{faceAtStart, line[start:i]})
				start, col = i, 0
				faceAtStart = face
			}
		}
		rows = append(rows, screenRow{faceAtStart, line[start:]})
	}
	return rows
}

// appendRows appends consecutive rows as complete lines.
func (st Style) appendRows(dst []byte, rows []screenRow) []byte {
	dst = append(dst, rows[0].face...)
	for _, r := range rows {
		dst = append(dst, r.drawn...)
	}
	if dst[len(dst)-1] != '\n' {
		dst = st.endRow(st.resetSGR(dst))
	}
	return dst
}

// appendOmission appends a row that stands for hidden rows.
func (st Style) appendOmission(dst []byte, text string) []byte {
	w := lineWrapper{st: st, dst: append(st.appendSGR(dst, 2), "-- "...), col: 3, hang: 3}
	w.writePlainLines(safe.Line(text))
	return st.endRow(st.resetSGR(w.dst))
}
