// Package doctable keeps the generated tables of the manual equal to the program. In a Markdown page, such a table
// stands between the comments "<!-- begin NAME -->" and "<!-- end -->".
package doctable

import (
	"os"
	"slices"
	"strings"
	"testing"
)

// Page is a Markdown file with generated tables.
type Page struct {
	Path   string
	Update bool // rewrite a table that differs, instead of failing the test
}

// Want checks that the named table has exactly the given header and rows, whose cells are separated by " | ".
func (p Page) Want(t *testing.T, name, header string, rows []string) {
	t.Helper()
	page, err := os.ReadFile(p.Path)
	if err != nil {
		t.Fatal(err)
	}
	const end = "<!-- end -->"
	begin := "<!-- begin " + name + " -->\n"
	before, rest, _ := strings.Cut(string(page), begin)
	got, after, found := strings.Cut(rest, end)
	if !found {
		t.Fatalf("%s has no table between %q and %q", p.Path, begin, end)
	}
	want := "| " + header + " |\n|" + strings.Repeat("---|", strings.Count(header, "|")+1) + "\n| " + strings.Join(rows, " |\n| ") + " |\n"
	switch {
	case got == want:
	case p.Update:
		if err := os.WriteFile(p.Path, []byte(before+begin+want+end+after), 0o644); err != nil {
			t.Fatal(err)
		}
	default:
		t.Errorf("the table %q of %s is out of date: run .ci/run update\nonly on the page:\n%s\nonly in the program:\n%s",
			name, p.Path, linesMissingFrom(want, got), linesMissingFrom(got, want))
	}
}

// linesMissingFrom returns the lines that occur in its second argument but not in its first.
func linesMissingFrom(text, other string) string {
	have := slices.Collect(strings.Lines(text))
	return strings.Join(slices.DeleteFunc(slices.Collect(strings.Lines(other)), func(l string) bool { return slices.Contains(have, l) }), "")
}
