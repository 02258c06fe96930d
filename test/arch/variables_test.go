package arch

import (
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestNoInitAndNoMutablePackageState(t *testing.T) {
	r := noMutablePackageState
	enforceRule(t, r)

	const table = `type row struct{ n int }; func (r *row) set() {}; func (r row) get() {}; var rows, more = []row{{1}}, []row{{2}}; `
	for _, text := range []string{
		`var ErrFull, ErrGone = errors.New("full"), other.ErrGone`,
		`var word = regexp.MustCompile("[a-z]+"); func f() { word.MatchString("a") }`,
		`var _ fmt.Stringer = thing{}`,
		table + `func f() { for _, r := range rows { r.n++ }; rows[0].get(); slices.Contains(rows, row{}) }`,
		table + `func f(m map[int]int) { m[rows[0].n] = 1; rows := slices.Clone(rows); rows[0].n = 2 }`,
	} {
		assertAllows(t, r, exampleFile("fsm/a.go", text))
	}

	assertRejects(t, r, "init functions", exampleFile("fsm/a.go", `func init() {}`))
	for _, text := range []string{
		`var mu sync.Mutex`,
		`var text string`,
		`var shared = sync.OnceValue(newCache)`,
		`var cache = map[string]int{}`,
		`var count = new(atomic.Int64)`,
		`var state = struct{ n int }{1}`,
		`var Exported = []int{1}`,
	} {
		assertRejects(t, r, "only sentinel errors and constant tables", exampleFile("fsm/a.go", text))
	}
	for _, write := range []string{
		`rows = nil`, `rows[0].n += 2`, `rows[0].n++`, `_ = &rows[0]`, `rows[0].set()`, `for _, rows[0] = range more {}`,
		`clear(rows)`, `copy(rows[1:], more)`, `_ = append(rows[:0], row{})`, `slices.SortFunc(rows, nil)`,
	} {
		assertRejects(t, r, "rows is written", exampleFile("fsm/a.go", table), exampleFile("fsm/a_test.go", "func f() { "+write+" }"))
	}
}

func TestEmbeddedDataMayOnlyBeRead(t *testing.T) {
	const data = "import _ \"embed\"\n//go:embed a.txt\nvar text string\nvar rows = sync.OnceValue(parse)\n"
	assertAllows(t, noMutablePackageState, exampleFile("sshfront/a.go", data+`func f() { _ = rows()[0] }`))
	assertRejects(t, noMutablePackageState, "text is written", exampleFile("sshfront/a.go", data+`func f() { text = "" }`))
	assertRejects(t, noMutablePackageState, "rows is written", exampleFile("sshfront/a.go", data+`func f() { rows()[0] = 1 }`))
}

// noMutablePackageState allows a package variable only if its value is constant and no file in its package writes to
// it. The rule does not track aliases. It therefore misses a write through a copy of a slice or map, such as a
// function argument, or through a pointer stored in an element.
func noMutablePackageState(files []sourceFile, report reporter) {
	variables := map[string][]*ast.Ident{} // by package directory
	for _, f := range files {
		if f.isTestCode() {
			continue
		}
		for _, fn := range f.funcs() {
			if fn.Name.Name == "init" && fn.Recv == nil {
				report("%s: init functions are not allowed", f.position(fn.Pos()))
			}
		}
		for _, d := range f.ast.Decls {
			g, ok := d.(*ast.GenDecl)
			if !ok || g.Tok != token.VAR {
				continue
			}
			for _, s := range g.Specs {
				v := s.(*ast.ValueSpec)
				for i, name := range v.Names {
					switch {
					case name.Name == "_":
					case i < len(v.Values) && (isSentinelError(v.Values[i]) || isConstantTable(v.Values[i]) && !name.IsExported()):
						variables[f.pkg] = append(variables[f.pkg], name)
					case !name.IsExported() && isEmbeddedData(f, g, v):
						variables[f.pkg] = append(variables[f.pkg], name)
					default:
						report("%s: package variable %s: only sentinel errors and constant tables are allowed, and a table must not be exported", f.position(v.Pos()), name.Name)
					}
				}
			}
		}
	}
	for pkg, names := range variables {
		reportWrites(slices.DeleteFunc(slices.Clone(files), func(f sourceFile) bool { return f.pkg != pkg }), names, report)
	}
}

// isSentinelError reports whether a value is an error made by errors.New or lang.New, or an error of another package.
func isSentinelError(value ast.Expr) bool {
	other, ok := value.(*ast.SelectorExpr)
	return ok && strings.HasPrefix(other.Sel.Name, "Err") || callee(value) == "errors.New" || callee(value) == "lang.New"
}

// isConstantTable reports whether a value is a slice, array or map literal with elements, a regular
// expression or a replacer.
func isConstantTable(value ast.Expr) bool {
	if literal, ok := value.(*ast.CompositeLit); ok {
		switch literal.Type.(type) {
		case *ast.ArrayType, *ast.MapType:
			return len(literal.Elts) > 0
		}
	}
	return callee(value) == "regexp.MustCompile" || callee(value) == "strings.NewReplacer"
}

// isEmbeddedData reports whether a variable is a go:embed string, or a lazily parsed table (sync.OnceValue) in a file
// that imports embed.
func isEmbeddedData(f sourceFile, g *ast.GenDecl, v *ast.ValueSpec) bool {
	if len(v.Values) > 0 {
		return len(v.Values) == 1 && callee(v.Values[0]) == "sync.OnceValue" && slices.Contains(f.imports(), "embed")
	}
	return g.Doc != nil && types.ExprString(v.Type) == "string" &&
		slices.ContainsFunc(g.Doc.List, func(c *ast.Comment) bool { return strings.HasPrefix(c.Text, "//go:embed ") })
}

// callee returns the source text of the function that e calls, or "" if e is not a call.
func callee(e ast.Expr) string {
	if call, ok := e.(*ast.CallExpr); ok {
		return types.ExprString(call.Fun)
	}
	return ""
}

// reportWrites reports each write to one of the variables in the files of their package.
func reportWrites(files []sourceFile, variables []*ast.Ident, report reporter) {
	// Use the type checker to tell package variables from local variables of the same name. That works without
	// loading the imported packages, so the resulting type errors are ignored.
	var trees []*ast.File
	for _, f := range files {
		if !strings.HasSuffix(f.ast.Name.Name, "_test") {
			trees = append(trees, f.ast)
		}
	}
	info := &types.Info{Uses: map[*ast.Ident]types.Object{}}
	(&types.Config{Error: func(error) {}}).Check("", fileSet, trees, info)

	for _, f := range files {
		for n := range ast.Preorder(f.ast) {
			for _, e := range writtenExprs(n, info) {
				name := rootIdent(e)
				if used := info.Uses[name]; used != nil && slices.ContainsFunc(variables, func(v *ast.Ident) bool { return v.Pos() == used.Pos() }) {
					report("%s: package variable %s is written", f.position(n.Pos()), name.Name)
				}
			}
		}
	}
}

// mutator matches the functions of Go and its library that may write to their first argument.
var mutator = regexp.MustCompile(`^(append|clear|copy|delete|sort\.(Slice|SliceStable|Strings|Ints)|(slices|maps)\.(Sort|SortFunc|SortStableFunc|Reverse|Replace|Insert|Copy|(Delete|Compact)(Func)?))$`)

// writtenExprs returns the expressions that a node writes or takes the address of.
func writtenExprs(n ast.Node, info *types.Info) []ast.Expr {
	switch n := n.(type) {
	case *ast.AssignStmt:
		return n.Lhs
	case *ast.IncDecStmt:
		return []ast.Expr{n.X}
	case *ast.RangeStmt:
		return []ast.Expr{n.Key, n.Value}
	case *ast.UnaryExpr:
		if n.Op == token.AND {
			return []ast.Expr{n.X}
		}
	case *ast.CallExpr:
		if len(n.Args) > 0 && mutator.MatchString(callee(n)) {
			return n.Args[:1]
		}
	case *ast.SelectorExpr:
		if method, ok := info.Uses[n.Sel].(*types.Func); ok && method.Signature().Recv() != nil {
			if _, pointer := method.Signature().Recv().Type().(*types.Pointer); pointer {
				return []ast.Expr{n.X}
			}
		}
	}
	return nil
}
