package arch

import (
	"go/ast"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// A package in cluster/internal may import only the packages that cluster/doc.go lists before it.
func TestClusterPackagesFollowDocumentedImportOrder(t *testing.T) {
	doc, err := os.ReadFile("../../cluster/doc.go")
	if err != nil {
		t.Fatal(err)
	}
	order := []string{"fake"}
	for _, row := range regexp.MustCompile(`(?m)^//\t(\w+)  `).FindAllStringSubmatch(string(doc), -1) {
		order = append(order, row[1])
	}
	for _, f := range repoFiles(t) {
		part, isPart := strings.CutPrefix(f.pkg, "cluster/internal/")
		if isPart && !slices.Contains(order, part) {
			t.Errorf("cluster/doc.go does not list %s", part)
		}
		for _, imp := range f.imports() {
			switch other, ok := strings.CutPrefix(imp, "moniker/cluster/internal/"); {
			case other == "fake" && !f.test:
				t.Errorf("%s: only tests may import %s", f.path, imp)
			case isPart && part != "fake" && ok && slices.Index(order, other) >= slices.Index(order, part):
				t.Errorf("%s imports %s, which is not above it in cluster/doc.go", f.path, other)
			}
		}
	}
}

// Raft's VerifyLeader must not be used. In a slow cluster, package raftguard tells Raft that a heartbeat was
// acknowledged before the follower has replied. VerifyLeader would take that as proof of leadership, so a deposed
// leader could serve stale reads.
func TestNothingCallsVerifyLeader(t *testing.T) {
	const reason = "cluster/internal/raftguard/heartbeats.go"
	files := repoFiles(t)
	if !slices.ContainsFunc(files, func(f sourceFile) bool { return f.path == reason }) {
		t.Fatalf("%s is gone: see whether this rule is still needed", reason)
	}
	for _, f := range files {
		if !isUnderDir(f.pkg, "cluster") {
			continue // Only cluster may import raft in production code.
		}
		ast.Inspect(f.ast, func(n ast.Node) bool {
			if sel, ok := n.(*ast.SelectorExpr); ok && sel.Sel.Name == "VerifyLeader" {
				t.Errorf("%s: VerifyLeader is not safe while %s exists; use leader.Reader", f.position(n.Pos()), reason)
			}
			return true
		})
	}
}

// A failed leadership transfer can make raft reject all commands forever (hashicorp/raft#696).
func TestNothingCallsLeadershipTransfer(t *testing.T) {
	for _, f := range repoFiles(t) {
		ast.Inspect(f.ast, func(n ast.Node) bool {
			if call, ok := n.(*ast.CallExpr); ok {
				if sel, ok := call.Fun.(*ast.SelectorExpr); ok && strings.HasPrefix(sel.Sel.Name, "LeadershipTransfer") {
					t.Errorf("%s: %s can wedge raft; use leader.Handover", f.position(n.Pos()), sel.Sel.Name)
				}
			}
			return true
		})
	}
}
