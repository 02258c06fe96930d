package slash

import (
	"strings"

	"github.com/clipperhouse/displaywidth"

	"moniker/fsm/id"
	"moniker/sshfront/text/fsmtime"
	"moniker/sshfront/text/render"
)

func formatUTC(w id.Wall) string { return fsmtime.ToTime(w).UTC().Format("15:04") }

// wrapItems returns head followed by the items joined with sep, wrapped to width cells. A width of 0 disables
// wrapping. Continuation lines are indented by indent cells. Lines break only between items, unless sep is a space.
// In that case the items are prose, which can also break between Chinese characters.
func wrapItems(width, indent int, head string, items []string, sep string) string {
	mark := strings.TrimRight(sep, " ")
	var b strings.Builder
	b.WriteString(head)
	col, gap := displaywidth.String(head), ""
	for i, item := range items {
		if i < len(items)-1 {
			item += mark
		}
		pieces := []string{item}
		if sep == " " {
			pieces = render.Pieces(item)
		}
		for j, piece := range pieces {
			cells := displaywidth.String(piece)
			if width > 0 && i+j > 0 && col+len(gap)+cells > width {
				b.WriteString("\n" + strings.Repeat(" ", indent))
				col, gap = indent, ""
			}
			b.WriteString(gap + piece)
			col, gap = col+len(gap)+cells, ""
		}
		if !strings.HasSuffix(item, "，") && !strings.HasSuffix(item, "；") { // full-width punctuation includes its own spacing
			gap = sep[len(mark):]
		}
	}
	return b.String()
}

// wrapText word-wraps text to the width of the user's terminal.
func (c Call) wrapText(text string) string { return wrapItems(c.Width, 0, "", render.Words(text), " ") }

// formatTable lays out a table for the user's terminal. It truncates the first column if even that column does not
// fit.
func (c Call) formatTable(columns []render.Column, rows [][]string) string {
	columns[0].Cut = true
	return strings.TrimSuffix(render.Table{Columns: columns, Rows: rows}.Text(c.Width, false), "\n")
}

// listSeparator returns the localized separator for list items.
func (c Call) listSeparator() string { return c.Lang.Text(", ") }

// padRight pads s with spaces to the given number of cells.
func padRight(cells int, s string) string {
	return s + strings.Repeat(" ", max(cells-displaywidth.String(s), 0))
}

// filterByPrefix returns the words that begin with prefix, ignoring case.
func filterByPrefix(all []string, prefix string) (found []string) {
	for _, w := range all {
		if strings.HasPrefix(strings.ToLower(w), strings.ToLower(prefix)) {
			found = append(found, w)
		}
	}
	return found
}
