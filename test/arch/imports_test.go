package arch

import (
	"go/ast"
	"os"
	"slices"
	"strings"
	"testing"
)

// allowedImports maps each top-level directory to the directories that its packages may import. A package may import
// only its own layer and lower layers. Packages under test/ may import everything. Code outside test/ must not import
// packages under test/, except that test files may import the shared libraries.
var allowedImports = map[string][]string{
	"fsm":       {"fsm"},
	"transport": {"transport"},
	"cluster":   {"cluster", "fsm", "transport"},
	"sshfront":  {"sshfront", "fsm"},
	"cmd":       {"cmd", "cluster", "sshfront", "transport", "fsm"},
	"test":      {"test", "cmd", "cluster", "sshfront", "transport", "fsm"},
}

// isSharedLibrary reports whether the tests of every layer may import a package. The ledger is left out, because its
// subpackages import the cluster.
func isSharedLibrary(pkg string) bool {
	return isUnderDir(pkg, "test/support") && !isUnderDir(pkg, "test/support/ledger")
}

func TestImportsRespectLayers(t *testing.T) {
	r := func(files []sourceFile, report reporter) {
		for _, f := range files {
			top, _, _ := strings.Cut(f.pkg, "/")
			allowed, known := allowedImports[top]
			if !known {
				report("%s: Go code belongs in cmd, fsm, transport, sshfront, cluster or test", f.path)
				continue
			}
			for _, imp := range f.imports() {
				localPath, ok := strings.CutPrefix(imp, "moniker/")
				if ok && !isUnderDir(localPath, allowed...) && !(f.test && isSharedLibrary(localPath)) {
					report("%s: %s may not import %s", f.path, top, imp)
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
	assertRejects(t, r, "sshfront may not import", exampleFile("sshfront/slash/a.go", `import "moniker/cluster"`))
	assertRejects(t, r, "cluster may not import", exampleFile("cluster/a.go", `import "moniker/test/support/ports"`))
	assertRejects(t, r, "cluster may not import", exampleFile("cluster/a_test.go", `import "moniker/test/sim"`))
	assertRejects(t, r, "sshfront may not import", exampleFile("sshfront/a.go", `import "moniker/test/support/fakecluster"`))
	assertRejects(t, r, "cmd may not import", exampleFile("cmd/moniker/a.go", `import "moniker/test/support/cmdtest"`))
	assertRejects(t, r, "sshfront may not import", exampleFile("sshfront/a_test.go", `import "moniker/cmd/moniker/client/bridge"`))
	assertRejects(t, r, "may import the rig", exampleFile("test/support/rig/a.go", `import "moniker/fsm"`))
	assertRejects(t, r, "may import raft", exampleFile("cmd/moniker/a.go", `import "github.com/hashicorp/raft"`))
}

func TestChatLogicDoesNotDependOnSlashCommands(t *testing.T) {
	r := func(files []sourceFile, report reporter) {
		for _, f := range files {
			if f.test {
				continue
			}
			if isUnderDir(f.pkg, "sshfront/chat/host", "sshfront/chat", "sshfront/chat/texts") && slices.Contains(f.imports(), "moniker/sshfront/slash") {
				report("%s imports slash", f.path)
			}
			if isUnderDir(f.pkg, "sshfront/exec") && strings.Contains(f.text, "slash.Parse") {
				report("%s builds a slash command: call package chat", f.path)
			}
		}
	}
	enforceRule(t, r)
	assertRejects(t, r, "imports slash", exampleFile("sshfront/chat/host/a.go", `import "moniker/sshfront/slash"`))
	assertRejects(t, r, "builds a slash command", exampleFile("sshfront/exec/a.go", `var _ = slash.Parse("/who")`))
}

func TestFrontEndSubpackagesDoNotImportSSH(t *testing.T) {
	r := func(files []sourceFile, report reporter) {
		for _, f := range files {
			if !isUnderDir(f.pkg, "sshfront/terminal/line", "sshfront/text/render", "sshfront/slash", "sshfront/text/nick", "sshfront/text/markup", "sshfront/text/safe") {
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
