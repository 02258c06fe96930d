package arch

import (
	"go/ast"
	"os"
	"slices"
	"strings"
	"testing"
)

// allowedImports lists which packages the packages below each top folder may import. Imports run
// only downward. Packages in test may import everything. No other package may import them, except
// that tests may import test/long, test/memarchive, test/memlog, test/ports, test/rig and test/sources.
var allowedImports = map[string][]string{
	"fsm":       {"fsm"},
	"transport": {"transport"},
	"cluster":   {"cluster", "fsm", "transport"},
	"sshfront":  {"sshfront", "fsm"},
	"cmd":       {"cmd", "cluster", "sshfront", "transport", "fsm"},
	"test":      {"test", "cmd", "cluster", "sshfront", "transport", "fsm"},
}

// frontHelpers are the helper packages of the front end's tests. They are not in test, because the fake
// cluster implements interfaces of sshfront/internal.
var frontHelpers = []string{"sshfront/internal/fakecluster", "sshfront/internal/fronttest", "sshfront/internal/testkey"}

// bridgeHelper lets the front end's tests run the bridges, which are internal to cmd/moniker.
const bridgeHelper = "cmd/moniker/bridge/bridgetest"

// commandHelper holds the fixtures that the tests of cmd/moniker share.
const commandHelper = "cmd/moniker/internal/cmdtest"

// forTests reports whether a file is a test or belongs to frontHelpers.
func (f file) forTests() bool { return f.test || under(f.pkg, frontHelpers...) }

func TestImportsRunOnlyDownward(t *testing.T) {
	r := func(files []file, report reporter) {
		for _, f := range files {
			top, _, _ := strings.Cut(f.pkg, "/")
			allowed, known := allowedImports[top]
			if !known {
				report("%s: Go code belongs in cmd, fsm, transport, sshfront, cluster or test", f.path)
				continue
			}
			for _, imp := range f.imports() {
				ours, ok := strings.CutPrefix(imp, "moniker/")
				if ok && ours == bridgeHelper && top == "sshfront" && f.forTests() {
					continue
				}
				if ok && !under(ours, allowed...) && !(f.forTests() && under(ours, "test/long", "test/memarchive", "test/memlog", "test/ports", "test/rig", "test/sources")) {
					report("%s: %s may not import %s", f.path, top, imp)
				}
				if ok && (under(ours, frontHelpers...) || ours == bridgeHelper || ours == commandHelper) && !f.forTests() {
					report("%s: only tests may import %s", f.path, imp)
				}
				if ok && under(f.pkg, "test/rig") && !under(ours, "test/long", "test/ports", "test/sources") {
					report("%s: the tests of every package may import the rig, so it may not import %s", f.path, imp)
				}
				if strings.HasPrefix(imp, "github.com/hashicorp/raft") && !under(f.pkg, "cluster", "test") {
					report("%s: only package cluster may import raft", f.path)
				}
			}
		}
	}
	enforce(t, r)
	refuses(t, r, "Go code belongs in", example("util/a.go", ""))
	refuses(t, r, "sshfront may not import", example("sshfront/chat/a.go", `import "moniker/cluster"`))
	refuses(t, r, "cluster may not import", example("cluster/a.go", `import "moniker/test/ports"`))
	refuses(t, r, "cluster may not import", example("cluster/a_test.go", `import "moniker/test/sim"`))
	refuses(t, r, "only tests may import", example("sshfront/a.go", `import "moniker/sshfront/internal/fakecluster"`))
	refuses(t, r, "only tests may import", example("cmd/moniker/a.go", `import "moniker/cmd/moniker/bridge/bridgetest"`))
	refuses(t, r, "only tests may import", example("cmd/moniker/a.go", `import "moniker/cmd/moniker/internal/cmdtest"`))
	refuses(t, r, "sshfront may not import", example("sshfront/a_test.go", `import "moniker/cmd/moniker/bridge"`))
	refuses(t, r, "may import the rig", example("test/rig/a.go", `import "moniker/fsm"`))
	refuses(t, r, "may import raft", example("cmd/moniker/a.go", `import "github.com/hashicorp/raft"`))
}

func TestRulesDoNotDependOnSlashCommands(t *testing.T) {
	r := func(files []file, report reporter) {
		for _, f := range files {
			if f.test {
				continue
			}
			if under(f.pkg, "sshfront/internal/host", "sshfront/internal/ops", "sshfront/internal/texts") && slices.Contains(f.imports(), "moniker/sshfront/chat") {
				report("%s imports chat", f.path)
			}
			if under(f.pkg, "sshfront/internal/exec") && strings.Contains(f.text, "chat.Parse") {
				report("%s builds a slash command: call package ops", f.path)
			}
		}
	}
	enforce(t, r)
	refuses(t, r, "imports chat", example("sshfront/internal/host/a.go", `import "moniker/sshfront/chat"`))
	refuses(t, r, "builds a slash command", example("sshfront/internal/exec/a.go", `var _ = chat.Parse("/who")`))
}

func TestFrontEndSubpackagesDoNotImportSSH(t *testing.T) {
	r := func(files []file, report reporter) {
		for _, f := range files {
			if !under(f.pkg, "sshfront/line", "sshfront/render", "sshfront/chat", "sshfront/nick", "sshfront/markup", "sshfront/safe") {
				continue
			}
			for _, imp := range f.imports() {
				if strings.HasPrefix(imp, "golang.org/x/crypto/ssh") || imp == "moniker/sshfront" {
					report("%s imports %s", f.path, imp)
				}
			}
		}
	}
	enforce(t, r)
	refuses(t, r, "imports golang.org", example("sshfront/line/a.go", `import "golang.org/x/crypto/ssh"`))
	refuses(t, r, "imports moniker", example("sshfront/chat/a.go", `import "moniker/sshfront"`))
}

// impure reports whether a package gives access to time, goroutines, shared memory or I/O.
func impure(imp string) bool {
	banned := []string{"time", "context", "sync", "sync/atomic", "io", "os", "log", "log/slog", "net", "math/rand", "math/rand/v2", "crypto/rand", "runtime", "unsafe"}
	return slices.Contains(banned, imp) || strings.HasPrefix(imp, "golang.org/x/text") || strings.HasPrefix(imp, "github.com/")
}

// TestNoInitAndNoMutablePackageState checks the package variables of the state machine.
func TestStateMachineIsPure(t *testing.T) {
	r := func(files []file, report reporter) {
		for _, f := range files {
			if !under(f.pkg, "fsm") || f.test {
				continue
			}
			for _, imp := range f.imports() {
				if impure(imp) {
					report("%s: fsm may not import %s", f.path, imp)
				}
			}
			for n := range ast.Preorder(f.ast) {
				switch n.(type) {
				case *ast.GoStmt, *ast.SelectStmt, *ast.ChanType, *ast.SendStmt:
					report("%s: fsm must not use %T", f.line(n.Pos()), n)
				}
			}
		}
	}
	enforce(t, r)
	for text, want := range map[string]string{
		`import "time"`:           "may not import time",
		`import "github.com/a/b"`: "may not import github.com",
		`func f() { go f() }`:     "GoStmt",
		`func f() { select {} }`:  "SelectStmt",
		`type c chan int`:         "ChanType",
		`func f() { c <- 1 }`:     "SendStmt",
	} {
		refuses(t, r, want, example("fsm/room/a.go", text))
	}
}

// raft v1.8.0 and raft-boltdb v2.3.1 do not build together, and go get -u takes
// the newest of each: see the remark in go.mod.
func TestRaftVersionsAreCompatible(t *testing.T) {
	pinnedIn := func(mod string) rule {
		return func(_ []file, report reporter) {
			for _, want := range []string{"hashicorp/raft v1.7.3", "raft-boltdb/v2 v2.3.1", "go-metrics v0.6.1", "bbolt v1.5.0", "x/crypto v0.58.0"} {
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
	enforce(t, pinnedIn(string(mod)))
	refuses(t, pinnedIn(strings.ReplaceAll(string(mod), "raft v1.7.3", "raft v1.8.0")), "lacks hashicorp/raft", example("a.go", ""))
}
