package arch

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
)

// file is one parsed Go file of the repository, or an example.
type file struct {
	path string // relative to the repository, with slashes
	pkg  string // its folder
	test bool
	ast  *ast.File
	text string
}

// positions holds the positions of all parsed files.
var positions = token.NewFileSet()

func parse(name, text string) (file, error) {
	tree, err := parser.ParseFile(positions, name, text, parser.ParseComments|parser.SkipObjectResolution)
	return file{name, path.Dir(name), strings.HasSuffix(name, "_test.go"), tree, text}, err
}

func (f file) line(p token.Pos) string {
	return fmt.Sprintf("%s:%d", f.path, positions.Position(p).Line)
}

func (f file) imports() []string {
	var out []string
	for _, i := range f.ast.Imports {
		out = append(out, strings.Trim(i.Path.Value, `"`))
	}
	return out
}

// funcs returns the functions and methods that the file declares.
func (f file) funcs() []*ast.FuncDecl {
	var out []*ast.FuncDecl
	for _, d := range f.ast.Decls {
		if fn, ok := d.(*ast.FuncDecl); ok {
			out = append(out, fn)
		}
	}
	return out
}

// receiver returns the name of a method's type, or "" for a function.
func receiver(fn *ast.FuncDecl) string {
	if fn.Recv == nil {
		return ""
	}
	return root(fn.Recv.List[0].Type).Name
}

// root returns x for expressions such as x, *x, x[i], x[i:j] and x.field, and nil for others.
func root(e ast.Expr) *ast.Ident {
	switch e := ast.Unparen(e).(type) {
	case *ast.Ident:
		return e
	case *ast.CallExpr: // of a variable that returns a table
		name, _ := e.Fun.(*ast.Ident)
		return name
	case *ast.StarExpr:
		return root(e.X)
	case *ast.IndexExpr:
		return root(e.X)
	case *ast.IndexListExpr:
		return root(e.X)
	case *ast.SliceExpr:
		return root(e.X)
	case *ast.SelectorExpr:
		return root(e.X)
	}
	return nil
}

func under(pkg string, roots ...string) bool {
	return slices.ContainsFunc(roots, func(r string) bool { return pkg == r || strings.HasPrefix(pkg, r+"/") })
}

var parseRepository = sync.OnceValues(func() (all []file, err error) {
	repo := os.DirFS("../..")
	err = fs.WalkDir(repo, ".", func(p string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && p != "." && (strings.HasPrefix(d.Name(), ".") || d.Name() == "testdata" || strings.HasPrefix(d.Name(), "moniker-demo")) {
			return fs.SkipDir
		}
		if d.IsDir() || !strings.HasSuffix(p, ".go") {
			return nil
		}
		text, err := fs.ReadFile(repo, p)
		if err != nil {
			return err
		}
		f, err := parse(p, string(text))
		all = append(all, f)
		return err
	})
	return all, err
})

// repository returns every Go file. All tests share the result and must not change it.
func repository(t *testing.T) []file {
	t.Helper()
	all, err := parseRepository()
	if err != nil {
		t.Fatal(err)
	}
	if len(all) < 50 {
		t.Fatalf("found only %d Go files: run the test in its own folder", len(all))
	}
	return all
}

// example parses a file that is not in the repository. It adds a package clause if the text has none.
func example(name, text string) file {
	if !strings.Contains(text, "package ") {
		text = "package p; " + text
	}
	f, err := parse(name, text)
	if err != nil {
		panic(err)
	}
	return f
}

// A rule reports each violation that it finds in the files.
type rule func(files []file, report reporter)

type reporter func(format string, args ...any)

func (r rule) violations(files []file) []string {
	var found []string
	r(files, func(format string, args ...any) { found = append(found, fmt.Sprintf(format, args...)) })
	slices.Sort(found)
	return found
}

// enforce fails the test for each violation in the repository.
func enforce(t *testing.T, r rule) {
	t.Helper()
	allows(t, r, repository(t)...)
}

// allows fails the test for each violation in the files.
func allows(t *testing.T, r rule, files ...file) {
	t.Helper()
	for _, v := range r.violations(files) {
		t.Error(v)
	}
}

// refuses fails the test unless the rule reports exactly one violation, and the report contains want.
func refuses(t *testing.T, r rule, want string, files ...file) {
	t.Helper()
	if got := r.violations(files); len(got) != 1 || !strings.Contains(got[0], want) {
		t.Errorf("the rule reports %q for the example %.100q, want one report with %q", got, files[len(files)-1].text, want)
	}
}
