package arch

import (
	"go/ast"
	"go/token"
	"slices"
	"strings"
	"testing"
)

// State outside fsm.State would be missing from snapshots. The only package variables of fsm are therefore errors and
// the tables that are named here. The rule finds assignments to a table by its name, and does not follow aliases.
func TestStateMachineHasNoPackageState(t *testing.T) {
	tables := []string{"commandSpecs", "definitions", "changedDefaults"}
	isTable := func(e ast.Expr) bool { return slices.Contains(tables, firstName(e)) }
	r := func(files []sourceFile, report reporter) {
		for _, f := range files {
			if !isUnderDir(f.pkg, "fsm") || f.test {
				continue
			}
			for _, name := range f.packageVariables() {
				if name.Name != "_" && !strings.HasPrefix(name.Name, "Err") && !isTable(name) {
					report("%s: fsm may not have the package variable %s", f.position(name.Pos()), name.Name)
				}
			}
			for n := range ast.Preorder(f.ast) {
				if a, ok := n.(*ast.AssignStmt); ok && slices.ContainsFunc(a.Lhs, isTable) {
					report("%s: fsm may not assign to a table", f.position(n.Pos()))
				}
			}
		}
	}
	enforceRule(t, r)
	assertAllows(t, r, exampleFile("fsm/a.go", `var ErrFull = errors.New("full"); func f() { var n int }`))
	assertRejects(t, r, "variable cache", exampleFile("fsm/room/a.go", `var cache = map[string]int{}`))
	assertRejects(t, r, "assign to a table", exampleFuncBody("fsm/a.go", `definitions[0].Default = 1`))
}

// packageVariables returns the variables that the file declares outside functions.
func (f sourceFile) packageVariables() (names []*ast.Ident) {
	for _, d := range f.ast.Decls {
		if g, ok := d.(*ast.GenDecl); ok && g.Tok == token.VAR {
			for _, s := range g.Specs {
				names = append(names, s.(*ast.ValueSpec).Names...)
			}
		}
	}
	return names
}
