package chat

import (
	"strings"

	"github.com/clipperhouse/displaywidth"

	"moniker/fsm/id"
	"moniker/sshfront/fsmtime"
	"moniker/sshfront/render"
)

func utc(w id.Wall) string { return fsmtime.ToTime(w).UTC().Format("15:04") }

// flow returns head and items, with sep between the items, in rows of width cells; 0 means
// one row. All rows but the first are indented by indent cells. Rows break only between items. If sep
// is a blank, the items are prose, which also breaks between Chinese characters.
func flow(width, indent int, head string, items []string, sep string) string {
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
		if !strings.HasSuffix(item, "，") && !strings.HasSuffix(item, "；") { // these have their blank built in
			gap = sep[len(mark):]
		}
	}
	return b.String()
}

// sentence returns text in rows of the user's terminal that break between words.
func (c Call) sentence(text string) string { return flow(c.Width, 0, "", render.Words(text), " ") }

// table returns rows below their titles, laid out for the user's terminal. The first column
// is cut if not even that fits.
func (c Call) table(columns []render.Column, rows [][]string) string {
	columns[0].Cut = true
	return strings.TrimSuffix(render.Table{Columns: columns, Rows: rows}.Text(c.Width, false), "\n")
}

// comma returns what stands between the items of a list.
func (c Call) comma() string { return c.Lang.Text(", ") }

// padTo fills s with blanks up to a number of cells.
func padTo(cells int, s string) string {
	return s + strings.Repeat(" ", max(cells-displaywidth.String(s), 0))
}

// withPrefix returns the words that begin with prefix, in upper or lower case.
func withPrefix(all []string, prefix string) (found []string) {
	for _, w := range all {
		if strings.HasPrefix(strings.ToLower(w), strings.ToLower(prefix)) {
			found = append(found, w)
		}
	}
	return found
}
