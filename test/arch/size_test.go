package arch

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"testing"
)

const (
	maxFuncLines = 90
	maxFileLines = 800 // This limit is generous, because a file is split when it has two subjects.
)

func TestFilesAndFunctionsAreNotTooLong(t *testing.T) {
	logLargest(t, "lines", linesOfFiles(repository(t)))
	logLargest(t, "lines", linesOfFuncs(repository(t)))
	r := func(files []file, report reporter) {
		check := func(sizes map[string]int, limit int) {
			for name, n := range sizes {
				if n > limit {
					report("%s has %d lines, and the limit is %d: split it", name, n, limit)
				}
			}
		}
		check(linesOfFiles(files), maxFileLines)
		check(linesOfFuncs(files), maxFuncLines)
	}
	enforce(t, r)
	allows(t, r, example("fsm/a.go", strings.Repeat("\n", maxFileLines)))
	refuses(t, r, "fsm/a.go has", example("fsm/a.go", strings.Repeat("\n", maxFileLines+1)))
	refuses(t, r, "long has", example("fsm/a.go", "func long() {"+strings.Repeat("step()\n", maxFuncLines)+"}"))
}

func linesOfFiles(files []file) map[string]int {
	lines := map[string]int{}
	for _, f := range files {
		if !f.test {
			lines[f.path] = strings.Count(f.text, "\n")
		}
	}
	return lines
}

// linesOfFuncs leaves out functions of one or two statements, because a long one is a table: a
// switch over all commands, for example.
func linesOfFuncs(files []file) map[string]int {
	lines := map[string]int{}
	for _, f := range files {
		for _, fn := range f.funcs() {
			if !f.test && fn.Body != nil && len(fn.Body.List) > 2 {
				lines[f.line(fn.Pos())+" "+fn.Name.Name] = positions.Position(fn.End()).Line - positions.Position(fn.Pos()).Line + 1
			}
		}
	}
	return lines
}

func logLargest(t *testing.T, unit string, sizes map[string]int) {
	names := slices.SortedFunc(maps.Keys(sizes), func(a, b string) int { return cmp.Or(sizes[b]-sizes[a], cmp.Compare(a, b)) })
	for _, name := range names[:8] {
		t.Logf("%4d %s  %s", sizes[name], unit, name)
	}
}
