package render

import (
	"strings"

	"github.com/clipperhouse/displaywidth"

	"moniker/sshfront/text/safe"
)

// ColumnGap separates two columns of a table.
const ColumnGap = "  "

// minTruncatedWidth is the minimum width of a truncated column. Anything narrower would not be useful.
const minTruncatedWidth = 12

// maxColumnWidth is the width of the widest cell that can widen its column. A longer cell shifts the rest of its own
// row instead, so that it neither pads the other rows nor costs them a column.
const maxColumnWidth = 100

// Table is a table with a header.
type Table struct {
	Columns []Column
	Rows    [][]string // each row has one cell per column

	// Bold reports whether a cell is bold. If the function is nil, no cell is bold.
	Bold func(row, col int) bool
}

// Column is a column of a Table.
type Column struct {
	Title string
	Right bool // cells are aligned right, as is usual for numbers
	Cut   bool // cells may be truncated if they do not fit, even if they are within maxColumnWidth
}

// Text formats the table as lines that each end in '\n'. It shows as many of the leftmost columns as fit into width,
// and always at least one column. Lines exceed width only if the first column cannot be truncated. If width is 0, all
// cells are shown whole. Cells are sanitized by package safe. Cells are shown in bold only if color is true.
func (t Table) Text(width int, color bool) string {
	titles := make([]string, len(t.Columns))
	for i, col := range t.Columns {
		titles[i] = col.Title
	}
	lines := [][]string{titles}
	for _, row := range t.Rows {
		safeRow := make([]string, len(row))
		for i, cell := range row {
			safeRow[i] = safe.Line(cell)
		}
		lines = append(lines, safeRow)
	}
	sizes := t.columnWidths(width, lines)
	var b strings.Builder
	for n, cells := range lines {
		t.writeRow(&b, t.fitRow(width, cells, sizes), sizes, func(col int) bool {
			return color && n > 0 && t.Bold != nil && t.Bold(n-1, col)
		})
	}
	return b.String()
}

// columnWidths returns the widths of the columns that are shown.
func (t Table) columnWidths(width int, lines [][]string) []int {
	var sizes []int
	used := 0
	for i, col := range t.Columns {
		size := 0
		for _, cells := range lines {
			if n := displaywidth.String(cells[i]); n <= maxColumnWidth {
				size = max(size, n)
			}
		}
		if i > 0 {
			used += len(ColumnGap)
		}
		if available := width - used; width > 0 && size > available {
			if i > 0 && (!col.Cut || available < minTruncatedWidth) {
				break
			}
			if col.Cut {
				size = available
			}
		}
		used += size
		sizes = append(sizes, size)
	}
	return sizes
}

// fitRow returns the cells of a row that are shown. The first cell that does not fit into width ends the row, and is
// truncated or dropped.
func (t Table) fitRow(width int, cells []string, sizes []int) []string {
	if width == 0 {
		return cells
	}
	available := width
	for i, size := range sizes {
		n := displaywidth.String(cells[i])
		switch {
		case n <= available:
			available -= max(n, size) + len(ColumnGap)
		case available >= min(size, minTruncatedWidth) && (t.Columns[i].Cut || n > maxColumnWidth):
			return append(cells[:i:i], displaywidth.TruncateString(cells[i], available, "..."))
		default:
			return cells[:max(i, 1)]
		}
	}
	return cells[:len(sizes)]
}

// writeRow writes the cells of one row to b, without trailing spaces.
func (t Table) writeRow(b *strings.Builder, cells []string, sizes []int, bold func(col int) bool) {
	pendingSpaces := 0 // padding that is written only if a non-empty cell follows
	for i, cell := range cells {
		pad := max(sizes[i]-displaywidth.String(cell), 0)
		if i > 0 {
			pendingSpaces += len(ColumnGap)
		}
		if t.Columns[i].Right {
			pendingSpaces += pad
			pad = 0
		}
		if cell == "" {
			pendingSpaces += pad
			continue
		}
		b.WriteString(strings.Repeat(" ", pendingSpaces))
		if bold(i) {
			cell = Bold(cell)
		}
		b.WriteString(cell)
		pendingSpaces = pad
	}
	b.WriteByte('\n')
}

// Bold returns s with the escape sequences for bold text.
func Bold(s string) string { return "\x1b[1m" + s + "\x1b[0m" }
