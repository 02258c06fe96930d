package main

import (
	"bytes"
	"encoding/xml"
	"fmt"
	"strings"

	"github.com/gdamore/tcell/v3/color"
	"github.com/gdamore/tcell/v3/vt"
)

// These sizes are in SVG user units.
const (
	fontSize   = 14
	cellWidth  = 8.4
	rowHeight  = 19
	baseline   = 14 // distance from the top of a row to the text baseline
	margin     = 14
	titleSpace = 30

	titleBaseline = 20
	windowGap     = 10
)

// fonts lists the monospace fonts of macOS, Windows and Linux. It omits emoji fonts, because they also contain
// digits, which some viewers would use instead of the monospace digits.
const fonts = "ui-monospace, SFMono-Regular, Menlo, Consolas, 'DejaVu Sans Mono', 'Liberation Mono', monospace"

// window is a terminal's screen with a title.
type window struct {
	title  string
	screen [][]vt.Cell
	cursor vt.Coord
}

func (w window) width() int  { return int(cellWidth*float64(len(w.screen[0]))) + 2*margin }
func (w window) height() int { return titleSpace + rowHeight*len(w.screen) + 2*margin }

// drawSVG renders the windows below each other.
func drawSVG(windows ...window) []byte {
	var body bytes.Buffer
	width, top := 0, 0
	for _, w := range windows {
		w.draw(&body, top)
		width = max(width, w.width())
		top += w.height() + windowGap
	}
	const document = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" width="%[1]d" height="%[2]d" ` +
		`font-family="%s" font-size="%d" fill="#d1d7e0">` + "\n%s</svg>\n"
	return fmt.Appendf(nil, document, width, top-windowGap, fonts, fontSize, &body)
}

// draw renders the window on a dark background. It supports only the styles that the chat uses: foreground colours,
// bold, dim, italic and underline. Each row is an SVG text element, so that the text can be selected. Each run of text
// has an explicit position and length, because character widths differ between fonts.
func (w window) draw(b *bytes.Buffer, top int) {
	fmt.Fprintf(b, `<rect y="%d" width="%d" height="%d" rx="8" fill="#0d1117"/>`+"\n", top, w.width(), w.height())
	fmt.Fprintf(b, `<path d="M0 %d.5H%d" stroke="#30363d"/>`+"\n", top+titleSpace, w.width())
	fmt.Fprintf(b, `<text x="%d" y="%d" text-anchor="middle" fill="#9198a1">%s</text>`+"\n", w.width()/2, top+titleBaseline, escape(w.title))
	top += titleSpace + margin
	fmt.Fprintf(b, `<rect x="%.1f" y="%d" width="%.1f" height="%d" fill="#9198a1"/>`+"\n",
		columnX(int(w.cursor.X)), top+rowHeight*int(w.cursor.Y), cellWidth, rowHeight-1)
	for y, row := range w.screen {
		all := splitIntoRuns(row)
		if len(all) == 0 {
			continue
		}
		fmt.Fprintf(b, `<text y="%d" xml:space="preserve">`, top+rowHeight*y+baseline)
		for _, r := range all {
			fmt.Fprintf(b, `<tspan x="%.1f"`, columnX(r.column))
			if r.width > 1 && r.width == len(r.text) { // several ASCII characters, as opposed to one wide character
				fmt.Fprintf(b, ` textLength="%.1f"`, cellWidth*float64(r.width))
			}
			fmt.Fprintf(b, `%s>%s</tspan>`, styleAttributes(r.style), escape(r.text))
		}
		b.WriteString("</text>\n")
	}
}

// columnX returns the x coordinate of a column's left edge.
func columnX(column int) float64 { return margin + cellWidth*float64(column) }

func escape(s string) string {
	var b strings.Builder
	xml.EscapeText(&b, []byte(s))
	return b.String()
}

// styleAttributes returns the SVG attributes for a style, each preceded by a space.
func styleAttributes(s vt.Style) string {
	var b strings.Builder
	if c := s.Fg(); c != color.Silver { // Silver is the emulator's default foreground colour.
		fmt.Fprintf(&b, ` fill="%s"`, c.CSS())
	}
	for _, a := range []struct {
		attr vt.Attr
		svg  string
	}{
		{vt.Bold, ` font-weight="bold"`},
		{vt.Dim, ` fill-opacity=".7"`},
		{vt.Italic, ` font-style="italic"`},
		{vt.Underline, ` text-decoration="underline"`},
	} {
		if s.Attr()&a.attr != 0 {
			b.WriteString(a.svg)
		}
	}
	return b.String()
}

// textRun is a sequence of adjacent cells with the same style.
type textRun struct {
	text          string
	column, width int
	style         vt.Style
}

// splitIntoRuns splits a row into text runs and drops trailing spaces. Each non-ASCII character gets its own run,
// because it may be rendered in a font with a different width.
func splitIntoRuns(row []vt.Cell) []textRun {
	for len(row) > 0 && strings.TrimSpace(row[len(row)-1].C) == "" {
		row = row[:len(row)-1]
	}
	var all []textRun
	canExtend := false // whether the next character may continue the last run
	for x := 0; x < len(row); {
		c := row[x]
		c.W = max(c.W, 1)
		if c.C == "" {
			c.C = " "
		}
		ascii := len(c.C) == 1
		if last := len(all) - 1; canExtend && ascii && c.S.Equal(all[last].style) {
			all[last].text += c.C
			all[last].width++
		} else {
			all = append(all, textRun{c.C, x, c.W, c.S})
		}
		canExtend = ascii
		x += c.W
	}
	return all
}
