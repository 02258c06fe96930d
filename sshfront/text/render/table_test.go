package render

import (
	"strings"
	"testing"

	"github.com/clipperhouse/displaywidth"
)

func TestTableDropsColumnsAndNeverWraps(t *testing.T) {
	table := Table{
		Columns: []Column{{Title: "NAME", Cut: true}, {Title: "STATE"}, {Title: "N", Right: true}},
		Rows:    [][]string{{"漢字漢字", "x", "1,000"}, {"a", "", "1"}},
	}
	for width := 3; width < 40; width++ {
		for line := range strings.Lines(table.Text(width, false)) {
			if n := displaywidth.String(strings.TrimSuffix(line, "\n")); n > width {
				t.Errorf("%d cells at %d: %q", n, width, line)
			}
		}
	}
	for width, want := range map[int]string{
		0:  "NAME      STATE      N\n漢字漢字  x      1,000\na                    1\n",
		21: "NAME      STATE\n漢字漢字  x\na\n",
		5:  "NAME\n漢...\na\n",
	} {
		if got := table.Text(width, false); got != want {
			t.Errorf("%d: %q", width, got)
		}
	}
}

func TestWideColumnIsTruncatedToMinimumWidthAndThenDropped(t *testing.T) {
	table := Table{
		Columns: []Column{{Title: "KEY"}, {Title: "NOTE", Cut: true}, {Title: "BY"}},
		Rows:    [][]string{{"1234567890", "a note of 23 characters", "bob"}},
	}
	for width, want := range map[int]string{
		40: "KEY         NOTE                     BY\n1234567890  a note of 23 characters  bob\n",
		39: "KEY         NOTE\n1234567890  a note of 23 characters\n",
		24: "KEY         NOTE\n1234567890  a note of...\n",
		23: "KEY\n1234567890\n",
		9:  "KEY\n1234567890\n", // the KEY column does not allow truncation
	} {
		if got := table.Text(width, false); got != want {
			t.Errorf("%d: %q", width, got)
		}
	}
}

func TestTableCellsAreSanitized(t *testing.T) {
	table := Table{
		Columns: []Column{{Title: "NAME"}, {Title: "STATE"}},
		Rows:    [][]string{{"\x1b[31m👩‍👧\u202e", "up\ndown"}},
		Bold:    func(row, col int) bool { return row == 0 && col == 1 },
	}
	if got := table.Text(0, false); got != "NAME    STATE\n[31m👩‍👧  up down\n" {
		t.Errorf("Text = %q, want aligned columns without bold", got)
	}
	if got := table.Text(0, true); got != "NAME    STATE\n[31m👩‍👧  \x1b[1mup down\x1b[0m\n" {
		t.Errorf("Text = %q, want aligned columns with the state in bold", got)
	}
}

func TestLongCellChangesOnlyItsOwnRow(t *testing.T) {
	long := strings.Repeat("x", maxColumnWidth+1)
	for _, cut := range []bool{true, false} {
		short := Table{
			Columns: []Column{{Title: "BY"}, {Title: "COMMAND", Cut: cut}, {Title: "ERROR", Cut: true}, {Title: "N", Right: true}},
			Rows:    [][]string{{"bob", "ban add eve", "-", "1"}},
		}
		table := Table{Columns: short.Columns, Rows: append(short.Rows, []string{"ann", long, "no room on the disk", "2"})}
		short.Rows = append(short.Rows[:1:1], []string{"ann", "", "no room on the disk", "2"})
		for width, want := range map[int]string{
			0:   "ann  " + long + "  no room on the disk  2\n",
			130: "ann  " + long + "  no room on the disk  2\n",
			129: "ann  " + long + "  no room on the disk\n",
			120: "ann  " + long + "  no room o...\n",
			119: "ann  " + long + "\n",
			40:  "ann  " + long[:32] + "...\n",
		} {
			others, _, _ := strings.Cut(short.Text(width, false), "ann")
			if got := table.Text(width, false); got != others+want {
				t.Errorf("at %d columns the table is\n%swant\n%s", width, got, others+want)
			}
		}
	}
}
