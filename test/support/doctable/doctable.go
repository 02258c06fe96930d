// Package doctable keeps the generated tables of the manual equal to the program. In a Markdown page, such a table
// stands between the comments "<!-- begin NAME -->" and "<!-- end -->".
package doctable

import (
	"os"
	"strings"
	"testing"

	"moniker/test/support/golden"
)

// Page is a Markdown file with generated tables.
type Page struct {
	Path string
}

// Want checks that the named table has exactly the given header and rows, whose cells are separated by " | ". With
// -update it rewrites the table, as package golden describes.
func (p Page) Want(t *testing.T, name, header string, rows []string) {
	t.Helper()
	page, err := os.ReadFile(p.Path)
	if err != nil {
		t.Fatal(err)
	}
	const end = "<!-- end -->"
	begin := "<!-- begin " + name + " -->\n"
	before, rest, _ := strings.Cut(string(page), begin)
	_, after, found := strings.Cut(rest, end)
	if !found {
		t.Fatalf("%s has no table between %q and %q", p.Path, begin, end)
	}
	want := "| " + header + " |\n|" + strings.Repeat("---|", strings.Count(header, "|")+1) + "\n| " + strings.Join(rows, " |\n| ") + " |\n"
	golden.Check(t, p.Path, before+begin+want+end+after)
}
