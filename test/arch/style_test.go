package arch

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"
	"testing"
)

func TestNoTestSleepsInRealTime(t *testing.T) {
	r := func(files []sourceFile, report reporter) {
		for _, f := range files {
			if slices.Contains(f.imports(), "testing/synctest") || f.pkg == "test/sim" || f.pkg == "test/year" {
				continue // Sleeping is allowed here, because the time is virtual.
			}
			for n := range ast.Preorder(f.ast) {
				if sel, ok := n.(*ast.SelectorExpr); ok && sel.Sel.Name == "Sleep" && types.ExprString(sel.X) == "time" {
					report("%s: do not use time.Sleep in tests: wait for the event itself", f.position(n.Pos()))
				}
			}
		}
	}
	enforceRule(t, r)
	assertRejects(t, r, "wait for the event", exampleFile("cluster/a_test.go", `func f() { time.Sleep(1) }`))
}

// The init statement of an if or a switch may only declare variables. As an exception, an if may assign to the err or
// ok variable that its condition checks.
func TestIfAndSwitchInitStatementsOnlyDeclareVariables(t *testing.T) {
	r := forbidSyntax("move the statement out of the header, to a line of its own", func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.IfStmt:
			return isNonDeclaration(n.Init) && !checksAssignedErrOrOK(n)
		case *ast.SwitchStmt:
			return isNonDeclaration(n.Init)
		case *ast.TypeSwitchStmt:
			return isNonDeclaration(n.Init)
		}
		return false
	})
	enforceRule(t, r)
	for _, text := range []string{
		`if a {}`,
		`if a := f(); a {}`,
		`if x.a, err = f(); err != nil {}`,
		`if a, ok = m[k]; !ok {}`,
		`switch a := f(); a {}`,
		`switch a := x.(type) {}`,
	} {
		assertAllows(t, r, exampleFuncBody("fsm/a.go", text))
	}
	for _, text := range []string{
		`if f(); a {}`,
		`if n++; n > 1 {}`,
		`if n += 2; n > 1 {}`,
		`if c <- 1; a {}`,
		`if x.a = f(); x.a {}`,
		`if m[k] = 1; a {}`,
		`if a = append(a, 1); len(a) > 1 {}`,
		`if err = f(); a {}`,
		`if x.a, err = 1, f(); err != nil {}`,
		`if a {} else if f(); b {}`,
		`switch f(); {}`,
		`switch f(); x.(type) {}`,
	} {
		assertRejects(t, r, "out of the header", exampleFuncBody("fsm/a.go", text))
		assertRejects(t, r, "out of the header", exampleFuncBody("test/sim/a_test.go", text))
	}
}

// isNonDeclaration reports whether the init statement of an if or a switch is present and is not a variable
// declaration.
func isNonDeclaration(header ast.Stmt) bool {
	if a, ok := header.(*ast.AssignStmt); ok {
		return a.Tok != token.DEFINE
	}
	return header != nil
}

// checksAssignedErrOrOK reports whether the init statement assigns the last result of a single expression to err or
// ok, and the condition reads that variable.
func checksAssignedErrOrOK(s *ast.IfStmt) bool {
	a, ok := s.Init.(*ast.AssignStmt)
	if !ok || len(a.Rhs) != 1 {
		return false
	}
	last := types.ExprString(a.Lhs[len(a.Lhs)-1])
	for n := range ast.Preorder(s.Cond) {
		if name, ok := n.(*ast.Ident); ok && name.Name == last {
			return last == "err" || last == "ok"
		}
	}
	return false
}

// forbidSyntax returns a rule that reports a violation, with advice as its message, for each matching AST node.
func forbidSyntax(advice string, matches func(ast.Node) bool) rule {
	return func(files []sourceFile, report reporter) {
		for _, f := range files {
			for n := range ast.Preorder(f.ast) {
				if matches(n) {
					report("%s: %s", f.position(n.Pos()), advice)
				}
			}
		}
	}
}

// exampleFuncBody returns an example file with one function, whose body is the text.
func exampleFuncBody(name, text string) sourceFile {
	return exampleFile(name, "func f() { "+text+" }")
}

// Code must not switch on the kind of a command, because such a switch would duplicate the command table in
// fsm/command.go.
func TestNoSwitchOverCommandKinds(t *testing.T) {
	r := func(files []sourceFile, report reporter) {
		for _, f := range files {
			if f.pkg != "fsm" || f.test {
				continue
			}
			for n := range ast.Preorder(f.ast) {
				c, ok := n.(*ast.CaseClause)
				if !ok {
					continue
				}
				for _, e := range c.List {
					if sel, ok := e.(*ast.SelectorExpr); ok {
						e = sel.Sel
					}
					if name, ok := e.(*ast.Ident); ok && strings.HasPrefix(name.Name, "Kind") {
						report("%s: a switch over command kinds (%s)", f.position(c.Pos()), name.Name)
					}
				}
			}
		}
	}
	enforceRule(t, r)
	assertRejects(t, r, "a switch", exampleFile("fsm/rooms.go", `func f() { switch k { case KindPost: } }`))
}

func TestEveryPackageHasDocComment(t *testing.T) {
	r := func(files []sourceFile, report reporter) {
		has := map[string]bool{}
		for _, f := range files {
			has[f.pkg] = has[f.pkg] || strings.TrimSpace(f.ast.Doc.Text()) != ""
		}
		for pkg, ok := range has {
			if !ok {
				report("%s has no package comment", pkg)
			}
		}
	}
	enforceRule(t, r)
	assertRejects(t, r, "fsm/room has no", exampleFile("fsm/doc.go", "// Package fsm is documented.\npackage fsm"), exampleFile("fsm/room/a.go", ""))
}

func TestEveryExportedNameIsDocumented(t *testing.T) {
	r := func(files []sourceFile, report reporter) {
		for _, f := range files {
			if f.test {
				continue
			}
			for _, d := range f.ast.Decls {
				for _, name := range undocumentedNames(d) {
					if name.IsExported() {
						report("%s: %s has no comment", f.position(name.Pos()), name.Name)
					}
				}
			}
		}
	}
	enforceRule(t, r)
	for _, text := range []string{`func A() {}`, `func (*T[K, V]) A() {}`, `type A int`, "const (\nA = 1\nB = 2 // B is documented.\n)"} {
		assertRejects(t, r, "A has no comment", exampleFile("fsm/a.go", text))
	}
}

// undocumentedNames returns the names in a declaration that lack a comment, whether or not they are exported. It
// skips Error, String and the methods of unexported types.
func undocumentedNames(d ast.Decl) (names []*ast.Ident) {
	switch d := d.(type) {
	case *ast.FuncDecl:
		wellKnown := d.Name.Name == "Error" || d.Name.Name == "String"
		if d.Doc == nil && !wellKnown && (d.Recv == nil || ast.IsExported(receiverTypeName(d))) {
			names = append(names, d.Name)
		}
	case *ast.GenDecl:
		covered := d.Doc != nil // a comment in a group also covers the names after it
		for _, s := range d.Specs {
			switch s := s.(type) {
			case *ast.TypeSpec:
				if d.Doc == nil && s.Doc == nil {
					names = append(names, s.Name)
				}
			case *ast.ValueSpec:
				covered = covered || s.Doc != nil || s.Comment != nil
				if !covered {
					names = append(names, s.Names[0])
				}
			}
		}
	}
	return names
}
