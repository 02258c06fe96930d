package admin

import (
	"io"
	"slices"

	"moniker/sshfront/text/render"
)

// column describes one column of a table whose rows have type T.
type column[T any] struct {
	title  string
	cell   func(T) string
	right  bool         // align the cells to the right
	cut    bool         // truncate the cells if the terminal is too narrow
	hidden bool         // omit the column and never call cell
	bold   func(T) bool // reports whether a cell is bold; may be nil
}

// newTable returns a table with one row for each item.
func newTable[T any](items []T, columns []column[T]) render.Table {
	columns = slices.DeleteFunc(slices.Clone(columns), func(col column[T]) bool { return col.hidden })
	t := render.Table{Bold: func(row, col int) bool {
		bold := columns[col].bold
		return bold != nil && bold(items[row])
	}}
	for _, col := range columns {
		t.Columns = append(t.Columns, render.Column{Title: col.title, Right: col.right, Cut: col.cut})
	}
	for _, item := range items {
		row := make([]string, len(columns))
		for i, col := range columns {
			row[i] = col.cell(item)
		}
		t.Rows = append(t.Rows, row)
	}
	return t
}

// showList writes items as a table, or as a JSON array if the call asks for JSON.
func (c *call) showList[T any](items []T, columns []column[T]) error {
	return c.showTable(items, items, columns)
}

// showTable writes rows as a table. If the call asks for JSON, it writes jsonValue instead.
func (c *call) showTable[T any](jsonValue any, rows []T, columns []column[T]) error {
	if c.json {
		return c.showJSON(jsonValue)
	}
	io.WriteString(c.Stdout, newTable(rows, columns).Text(c.Width, c.Color))
	return nil
}
