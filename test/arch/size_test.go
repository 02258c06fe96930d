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
	maxFileLines = 800 // This limit is generous, because files are split by subject and not by length.
)

func TestFilesAndFunctionsAreNotTooLong(t *testing.T) {
	logLargest(t, "lines", fileLineCounts(repoFiles(t)))
	logLargest(t, "lines", funcLineCounts(repoFiles(t)))
	r := func(files []sourceFile, report reporter) {
		check := func(sizes map[string]int, limit int) {
			for name, n := range sizes {
				if n > limit {
					report("%s has %d lines, and the limit is %d: split it", name, n, limit)
				}
			}
		}
		check(fileLineCounts(files), maxFileLines)
		check(funcLineCounts(files), maxFuncLines)
	}
	enforceRule(t, r)
	assertAllows(t, r, exampleFile("fsm/a.go", strings.Repeat("\n", maxFileLines)))
	assertRejects(t, r, "fsm/a.go has", exampleFile("fsm/a.go", strings.Repeat("\n", maxFileLines+1)))
	assertRejects(t, r, "long has", exampleFile("fsm/a.go", "func long() {"+strings.Repeat("step()\n", maxFuncLines)+"}"))
}

func fileLineCounts(files []sourceFile) map[string]int {
	lines := map[string]int{}
	for _, f := range files {
		if !f.test {
			lines[f.path] = strings.Count(f.text, "\n")
		}
	}
	return lines
}

// funcLineCounts returns the number of lines of each non-test function. It omits functions with one or two
// statements, because such a function is long only if it is a table, such as a switch over all commands.
func funcLineCounts(files []sourceFile) map[string]int {
	lines := map[string]int{}
	for _, f := range files {
		for _, fn := range f.funcs() {
			if !f.test && fn.Body != nil && len(fn.Body.List) > 2 {
				lines[f.position(fn.Pos())+" "+fn.Name.Name] = fileSet.Position(fn.End()).Line - fileSet.Position(fn.Pos()).Line + 1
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
