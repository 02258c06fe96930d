package arch

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

const (
	maxFilesOfType = 6 // A type whose methods need more files is several types.
	maxFuncLines   = 90
	// A file is split when it has two subjects. This limit is generous, so that it gives no reason
	// to spread a type over more files.
	maxFileLines = 800
)

// exception allows the methods of a type to be in exactly this number of files.
type exception struct {
	files  int
	reason string
}

// spreadTypes lists the types that exceed maxFilesOfType.
var spreadTypes = map[string]exception{
	// The state of these types is small or cannot be divided, and each file adds one subject.
	"cmd/moniker/admin.call":  {32, "it holds only a request and its options, and each admin command has a file"},
	"fsm.tx":                  {19, "it is what a command may use while it runs, and the commands have a file for each subject"},
	"fsm.State":               {14, "it holds all tables, and a query stands beside the commands of its subject"},
	"fsm/lease.Table":         {8, "one step changes leases, sessions and names together"},
	"test/chaos/stage.Stage":  {14, "each kind of fault has a file and acts on the whole cluster"},
	"test/chaos/stage.node":   {9, "each kind of fault has a file and acts on a node's process or folder"},
	"test/linear.testCluster": {13, "each kind of fault, client and check has a file and acts on the whole cluster"},
	"test/model.move":         {9, "each actor of the model has a file, and all actors change one state"},

	// These types have several jobs.
	"cmd/moniker/demo.demo":         {8, "it starts the nodes, writes the users' SSH files and runs the console"},
	"sshfront.Server":               {8, "it accepts connections, runs their handshakes and watches them"},
	"sshfront/internal/host.Client": {7, "it decides on access and rate, and opens each kind of session"},
	"sshfront/line.Editor":          {17, "it decodes keys, edits the draft and draws it"},
	"transport.Port":                {7, "it accepts and dials connections, admits joining nodes and rotates certificates"},
}

func TestMethodsOfATypeAreInFewFiles(t *testing.T) {
	logLargest(t, "files", filesOfTypes(repository(t)))
	enforce(t, fewFilesOfType(spreadTypes))

	spread := func(n int) (files []file) {
		for i := range n {
			files = append(files, example(fmt.Sprintf("fsm/%d.go", i), "func (*T[E]) a() {}; func (T[E]) b() {}"))
		}
		return files
	}
	const n = maxFilesOfType
	allows(t, fewFilesOfType(nil), append(spread(n), example("fsm/a_test.go", "func (T) c() {}"), example("fsm/room/a.go", "func (T) c() {}"))...)
	refuses(t, fewFilesOfType(nil), "split the type", spread(n+1)...)
	r := fewFilesOfType(map[string]exception{"fsm.T": {n + 2, "it is an example"}})
	allows(t, r, spread(n+2)...)
	refuses(t, r, "split the type", spread(n+3)...)
	refuses(t, r, "lower its count", spread(n+1)...)
	refuses(t, r, "remove it", spread(n)...)
	refuses(t, r, "remove it", example("fsm/a.go", ""))
}

func fewFilesOfType(exceptions map[string]exception) rule {
	return func(files []file, report reporter) {
		counts := filesOfTypes(files)
		for typ, n := range counts {
			if limit := max(maxFilesOfType, exceptions[typ].files); n > limit {
				report("the methods of %s are in %d files, and the limit is %d: split the type, or join files", typ, n, limit)
			}
		}
		for typ, e := range exceptions {
			if n := counts[typ]; n <= maxFilesOfType {
				report("%s needs no exception (%s): remove it from spreadTypes", typ, e.reason)
			} else if n < e.files {
				report("the methods of %s are in %d files: lower its count in spreadTypes", typ, n)
			}
		}
	}
}

// filesOfTypes returns for each type how many files declare its methods, without tests.
func filesOfTypes(files []file) map[string]int {
	counts := map[string]int{}
	for _, f := range files {
		seen := map[string]bool{}
		for _, fn := range f.funcs() {
			if typ := receiver(fn); typ != "" && !f.test && !seen[typ] {
				seen[typ] = true
				counts[f.pkg+"."+typ]++
			}
		}
	}
	return counts
}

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
