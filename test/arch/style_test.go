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
	r := func(files []file, report reporter) {
		for _, f := range files {
			if slices.Contains(f.imports(), "testing/synctest") || f.pkg == "test/sim" || f.pkg == "test/year" {
				continue // time is virtual
			}
			for n := range ast.Preorder(f.ast) {
				if sel, ok := n.(*ast.SelectorExpr); ok && sel.Sel.Name == "Sleep" && types.ExprString(sel.X) == "time" {
					report("%s: do not use time.Sleep in tests: wait for the event itself", f.line(n.Pos()))
				}
			}
		}
	}
	enforce(t, r)
	refuses(t, r, "wait for the event", example("cluster/a_test.go", `func f() { time.Sleep(1) }`))
}

// The header of an if or a switch may declare variables. An if may also assign the err or ok that it tests.
func TestHeadersOnlyPrepareTheirConditions(t *testing.T) {
	r := forbid("move the statement out of the header, to a line of its own", func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.IfStmt:
			return acts(n.Init) && !testsResult(n)
		case *ast.SwitchStmt:
			return acts(n.Init)
		case *ast.TypeSwitchStmt:
			return acts(n.Init)
		}
		return false
	})
	enforce(t, r)
	for _, text := range []string{
		`if a {}`,
		`if a := f(); a {}`,
		`if x.a, err = f(); err != nil {}`,
		`if a, ok = m[k]; !ok {}`,
		`switch a := f(); a {}`,
		`switch a := x.(type) {}`,
	} {
		allows(t, r, statement("fsm/a.go", text))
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
		refuses(t, r, "out of the header", statement("fsm/a.go", text))
		refuses(t, r, "out of the header", statement("test/sim/a_test.go", text))
	}
}

// acts reports whether a header has a statement other than a declaration.
func acts(header ast.Stmt) bool {
	if a, ok := header.(*ast.AssignStmt); ok {
		return a.Tok != token.DEFINE
	}
	return header != nil
}

// testsResult reports whether the header assigns the last result of one expression to err or ok,
// and the condition reads that variable.
func testsResult(s *ast.IfStmt) bool {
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

func TestAssignmentsHaveAtMostTwoValues(t *testing.T) {
	r := inProduct(forbid("assign each value on a line of its own", func(n ast.Node) bool {
		a, ok := n.(*ast.AssignStmt)
		return ok && len(a.Rhs) > 2
	}))
	enforce(t, r)
	allows(t, r, statement("fsm/a.go", `a, b = b, a`), statement("fsm/b.go", `a, b, c := f()`))
	refuses(t, r, "assign each value", statement("fsm/a.go", `a, b, c := 1, 2, 3`))
	refuses(t, r, "assign each value", statement("fsm/a.go", `x.a, x.b, x.c = 1, 2, 3`))
}

func TestAndWithinOrHasBrackets(t *testing.T) {
	isAnd := func(e ast.Expr) bool {
		b, ok := e.(*ast.BinaryExpr)
		return ok && b.Op == token.LAND
	}
	r := inProduct(forbid("put brackets around && within ||", func(n ast.Node) bool {
		b, ok := n.(*ast.BinaryExpr)
		return ok && b.Op == token.LOR && (isAnd(b.X) || isAnd(b.Y))
	}))
	enforce(t, r)
	allows(t, r, statement("fsm/a.go", `x = a || b || (c && d && e)`))
	allows(t, r, statement("fsm/a_test.go", `x = a || b && c`), statement("test/sim/a.go", `x = a || b && c`))
	refuses(t, r, "put brackets", statement("fsm/a.go", `x = a || b && c`))
	refuses(t, r, "put brackets", statement("fsm/a.go", `x = a && b || c`))
}

// inProduct returns a rule that applies r to all files except tests and the folder test.
func inProduct(r rule) rule {
	return func(files []file, report reporter) {
		r(slices.DeleteFunc(slices.Clone(files), func(f file) bool { return f.test || under(f.pkg, "test") }), report)
	}
}

// forbid returns a rule that reports the advice for each node of syntax that matches.
func forbid(advice string, matches func(ast.Node) bool) rule {
	return func(files []file, report reporter) {
		for _, f := range files {
			for n := range ast.Preorder(f.ast) {
				if matches(n) {
					report("%s: %s", f.line(n.Pos()), advice)
				}
			}
		}
	}
}

// statement returns an example file with one function, whose body is the text.
func statement(name, text string) file {
	return example(name, "func f() { "+text+" }")
}

// A switch over command kinds would repeat the table in fsm/command.go.
func TestNoSwitchOverCommandKinds(t *testing.T) {
	r := func(files []file, report reporter) {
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
						report("%s: a switch over command kinds (%s)", f.line(c.Pos()), name.Name)
					}
				}
			}
		}
	}
	enforce(t, r)
	refuses(t, r, "a switch", example("fsm/rooms.go", `func f() { switch k { case KindPost: } }`))
}

func TestEveryPackageHasADoc(t *testing.T) {
	r := func(files []file, report reporter) {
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
	enforce(t, r)
	refuses(t, r, "fsm/room has no", example("fsm/doc.go", "// Package fsm is documented.\npackage fsm"), example("fsm/room/a.go", ""))
}

func TestEveryExportedNameIsDocumented(t *testing.T) {
	r := func(files []file, report reporter) {
		for _, f := range files {
			if f.test {
				continue
			}
			for _, d := range f.ast.Decls {
				for _, name := range undocumented(d) {
					if name.IsExported() {
						report("%s: %s has no comment", f.line(name.Pos()), name.Name)
					}
				}
			}
		}
	}
	enforce(t, r)
	for _, text := range []string{`func A() {}`, `func (*T[K, V]) A() {}`, `type A int`, "const (\nA = 1\nB = 2 // B is documented.\n)"} {
		refuses(t, r, "A has no comment", example("fsm/a.go", text))
	}
}

// undocumented returns the names in a declaration that need a comment if they are exported, and have none.
func undocumented(d ast.Decl) (names []*ast.Ident) {
	switch d := d.(type) {
	case *ast.FuncDecl:
		wellKnown := d.Name.Name == "Error" || d.Name.Name == "String"
		if d.Doc == nil && !wellKnown && (d.Recv == nil || ast.IsExported(receiver(d))) {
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
