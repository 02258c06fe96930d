package arch

import (
	"go/ast"
	"os"
	"slices"
	"strings"
	"testing"
)

// order lists the directories from the lowest to the highest. A package belongs to the row of its closest directory,
// and may import only that row and the rows before it.
var order = []string{
	"fsm",
	"transport",
	"cluster",

	"sshfront/wakeup",
	"sshfront/text",
	"sshfront/limit",
	"sshfront/reconnect",
	"sshfront/chat",
	"sshfront/slash",
	"sshfront/exec",
	"sshfront/bot",
	"sshfront/terminal",
	"sshfront",

	"cmd/moniker/cli",
	"cmd/moniker/node",
	"cmd/moniker/backup",
	"cmd/moniker/admin",
	"cmd/moniker/client",
	"cmd/moniker/demo",
	"cmd/moniker/app",
	"cmd/moniker/package",
	"cmd/moniker",

	"test",
}

// keptApart lists, for a directory, the lower ones that it must not import either.
var keptApart = map[string][]string{
	"transport":                {"fsm"},
	"sshfront":                 {"transport", "cluster"},
	"test/support/fakecluster": {"transport", "cluster"},
	"test/support/fronttest":   {"transport", "cluster"},
}

// rowOf returns the index of a package's row in order, or -1. The rows sshfront and cmd/moniker stand only for those two
// packages, so a new directory below them needs a row.
func rowOf(pkg string) int {
	return slices.IndexFunc(order, func(dir string) bool {
		return pkg == dir || isUnderDir(pkg, dir) && dir != "sshfront" && dir != "cmd/moniker"
	})
}

func topLevelDir(pkg string) string {
	top, _, _ := strings.Cut(pkg, "/")
	return top
}

// mayImport reports whether a file may import a package of this module. A test may also import its whole top-level
// directory and the shared libraries.
func (f sourceFile) mayImport(pkg string) bool {
	if f.test && (topLevelDir(pkg) == topLevelDir(f.pkg) || mayUseLibrary(topLevelDir(f.pkg), pkg)) {
		return true
	}
	for dir, others := range keptApart {
		if isUnderDir(f.pkg, dir) && isUnderDir(pkg, others...) {
			return false
		}
	}
	return rowOf(pkg) <= rowOf(f.pkg)
}

// mayUseLibrary reports whether the tests of a top-level directory may import a package as a shared library. A library
// that imports a higher directory is not for the tests of a lower one.
func mayUseLibrary(top, pkg string) bool {
	switch {
	case isUnderDir(pkg, "test/support/ledger", "test/support/raftpeer"):
		return false
	case pkg == "test/support/cmdtest":
		return top == "cmd"
	case isUnderDir(pkg, "test/support/fake", "test/support/fakecluster", "test/support/fronttest", "test/support/testkey"):
		return top == "sshfront" || top == "cmd"
	}
	return isUnderDir(pkg, "test/support")
}

func TestImportsRespectLayers(t *testing.T) {
	r := func(files []sourceFile, report reporter) {
		for _, f := range files {
			if rowOf(f.pkg) < 0 {
				report("%s: Go code belongs in a directory of the table in imports_test.go", f.path)
				continue
			}
			for _, imp := range f.imports() {
				localPath, ok := strings.CutPrefix(imp, "moniker/")
				if ok && !f.mayImport(localPath) {
					report("%s: %s may not import %s", f.path, order[rowOf(f.pkg)], imp)
				}
				if ok && isUnderDir(f.pkg, "test/support/rig") && !isUnderDir(localPath, "test/support/long", "test/support/ports", "test/support/sources") {
					report("%s: the tests of every package may import the rig, so it may not import %s", f.path, imp)
				}
				if strings.HasPrefix(imp, "github.com/hashicorp/raft") && !isUnderDir(f.pkg, "cluster", "test") {
					report("%s: only package cluster may import raft", f.path)
				}
			}
		}
	}
	enforceRule(t, r)
	assertRejects(t, r, "Go code belongs in", exampleFile("util/a.go", ""))
	assertRejects(t, r, "Go code belongs in", exampleFile("sshfront/util/a.go", ""))
	assertRejects(t, r, "sshfront/slash may not import", exampleFile("sshfront/slash/a.go", `import "moniker/cluster"`))
	assertRejects(t, r, "transport may not import", exampleFile("transport/a.go", `import "moniker/fsm"`))
	assertRejects(t, r, "sshfront/chat may not import", exampleFile("sshfront/chat/host/a.go", `import "moniker/sshfront/slash"`))
	assertRejects(t, r, "sshfront/slash may not import", exampleFile("sshfront/slash/a.go", `import "moniker/sshfront"`))
	assertRejects(t, r, "backup may not import", exampleFile("cmd/moniker/backup/nodebackup/a.go", `import "moniker/cmd/moniker/admin"`))
	assertRejects(t, r, "cluster may not import", exampleFile("cluster/a_test.go", `import "moniker/test/support/fronttest"`))
	assertRejects(t, r, "sshfront may not import", exampleFile("sshfront/a_test.go", `import "moniker/test/support/cmdtest"`))
	assertRejects(t, r, "test may not import", exampleFile("test/support/fakecluster/a.go", `import "moniker/cluster"`))
	assertAllows(t, r, exampleFile("cmd/moniker/client/irc/a_test.go", `import "moniker/cmd/moniker/app"`))
	assertRejects(t, r, "cluster may not import", exampleFile("cluster/a.go", `import "moniker/test/support/ports"`))
	assertRejects(t, r, "cluster may not import", exampleFile("cluster/a_test.go", `import "moniker/test/sim"`))
	assertRejects(t, r, "sshfront may not import", exampleFile("sshfront/a.go", `import "moniker/test/support/fakecluster"`))
	assertRejects(t, r, "cmd/moniker may not import", exampleFile("cmd/moniker/a.go", `import "moniker/test/support/cmdtest"`))
	assertRejects(t, r, "sshfront may not import", exampleFile("sshfront/a_test.go", `import "moniker/cmd/moniker/client/bridge"`))
	assertRejects(t, r, "may import the rig", exampleFile("test/support/rig/a.go", `import "moniker/fsm"`))
	assertRejects(t, r, "may import raft", exampleFile("cmd/moniker/a.go", `import "github.com/hashicorp/raft"`))
}

func TestExecCommandsDoNotBuildSlashCommands(t *testing.T) {
	r := func(files []sourceFile, report reporter) {
		for _, f := range files {
			if !f.test && isUnderDir(f.pkg, "sshfront/exec") && strings.Contains(f.text, "slash.Parse") {
				report("%s builds a slash command: call package chat", f.path)
			}
		}
	}
	enforceRule(t, r)
	assertRejects(t, r, "builds a slash command", exampleFile("sshfront/exec/a.go", `var _ = slash.Parse("/who")`))
}

func TestFrontEndSubpackagesDoNotImportSSH(t *testing.T) {
	r := func(files []sourceFile, report reporter) {
		for _, f := range files {
			if !isUnderDir(f.pkg, "sshfront/terminal/line", "sshfront/text/render", "sshfront/text/match", "sshfront/slash", "sshfront/text/nick", "sshfront/text/markup", "sshfront/text/safe") {
				continue
			}
			for _, imp := range f.imports() {
				if strings.HasPrefix(imp, "golang.org/x/crypto/ssh") || imp == "moniker/sshfront" {
					report("%s imports %s", f.path, imp)
				}
			}
		}
	}
	enforceRule(t, r)
	assertRejects(t, r, "imports golang.org", exampleFile("sshfront/terminal/line/a.go", `import "golang.org/x/crypto/ssh"`))
	assertRejects(t, r, "imports moniker", exampleFile("sshfront/slash/a.go", `import "moniker/sshfront"`))
}

// isImpureImport reports whether a package gives access to time, goroutines, shared memory or I/O.
func isImpureImport(imp string) bool {
	banned := []string{"time", "context", "sync", "sync/atomic", "io", "os", "log", "log/slog", "net",
		"math/rand", "math/rand/v2", "crypto/rand", "runtime", "unsafe"}
	return slices.Contains(banned, imp) || strings.HasPrefix(imp, "golang.org/x/text") || strings.HasPrefix(imp, "github.com/")
}

// The state machine must not use clocks, concurrency or I/O. Its package variables are checked separately, by
// TestStateMachineHasNoPackageState.
func TestStateMachineIsPure(t *testing.T) {
	r := func(files []sourceFile, report reporter) {
		for _, f := range files {
			if !isUnderDir(f.pkg, "fsm") || f.test {
				continue
			}
			for _, imp := range f.imports() {
				if isImpureImport(imp) {
					report("%s: fsm may not import %s", f.path, imp)
				}
			}
			for n := range ast.Preorder(f.ast) {
				switch n.(type) {
				case *ast.GoStmt, *ast.SelectStmt, *ast.ChanType, *ast.SendStmt:
					report("%s: fsm must not use %T", f.position(n.Pos()), n)
				}
			}
		}
	}
	enforceRule(t, r)
	for text, want := range map[string]string{
		`import "time"`:           "may not import time",
		`import "github.com/a/b"`: "may not import github.com",
		`func f() { go f() }`:     "GoStmt",
		`func f() { select {} }`:  "SelectStmt",
		`type c chan int`:         "ChanType",
		`func f() { c <- 1 }`:     "SendStmt",
	} {
		assertRejects(t, r, want, exampleFile("fsm/room/a.go", text))
	}
}

// The versions of raft and raft-boltdb must stay pinned. `go get -u` would select raft v1.8.0 and raft-boltdb v2.3.1,
// which do not build together. See the comment in go.mod.
func TestRaftVersionsAreCompatible(t *testing.T) {
	pinnedIn := func(mod string) rule {
		return func(_ []sourceFile, report reporter) {
			for _, want := range []string{"hashicorp/raft v1.7.3", "raft-boltdb/v2 v2.3.1", "go-metrics v0.6.1", "bbolt v1.5.1"} {
				if !strings.Contains(mod, want) {
					report("go.mod lacks %s", want)
				}
			}
		}
	}
	mod, err := os.ReadFile("../../go.mod")
	if err != nil {
		t.Fatal(err)
	}
	enforceRule(t, pinnedIn(string(mod)))
	assertRejects(t, pinnedIn(strings.ReplaceAll(string(mod), "raft v1.7.3", "raft v1.8.0")), "lacks hashicorp/raft", exampleFile("a.go", ""))
}
