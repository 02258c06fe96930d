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

// sourceFile is a parsed Go file, either from the repository or from a test example.
type sourceFile struct {
	path string // relative to the repository, with slashes
	pkg  string // directory of the file
	test bool
	ast  *ast.File
	text string
}

// fileSet holds the positions of all parsed files.
var fileSet = token.NewFileSet()

func parse(name, text string) (sourceFile, error) {
	tree, err := parser.ParseFile(fileSet, name, text, parser.ParseComments|parser.SkipObjectResolution)
	return sourceFile{name, path.Dir(name), strings.HasSuffix(name, "_test.go"), tree, text}, err
}

func (f sourceFile) position(p token.Pos) string {
	return fmt.Sprintf("%s:%d", f.path, fileSet.Position(p).Line)
}

func (f sourceFile) imports() []string {
	var out []string
	for _, i := range f.ast.Imports {
		out = append(out, strings.Trim(i.Path.Value, `"`))
	}
	return out
}

// funcs returns the functions and methods that the file declares.
func (f sourceFile) funcs() []*ast.FuncDecl {
	var out []*ast.FuncDecl
	for _, d := range f.ast.Decls {
		if fn, ok := d.(*ast.FuncDecl); ok {
			out = append(out, fn)
		}
	}
	return out
}

// receiverTypeName returns the name of a method's type, or "" for a function.
func receiverTypeName(fn *ast.FuncDecl) string {
	if fn.Recv == nil {
		return ""
	}
	return firstName(fn.Recv.List[0].Type)
}

// firstName returns the first identifier in an expression, such as x in *x, x[i] or x.field.
func firstName(e ast.Expr) string {
	for n := range ast.Preorder(e) {
		if name, ok := n.(*ast.Ident); ok {
			return name.Name
		}
	}
	return ""
}

// isUnderDir reports whether pkg is one of the root directories or is below one of them.
func isUnderDir(pkg string, roots ...string) bool {
	return slices.ContainsFunc(roots, func(r string) bool { return pkg == r || strings.HasPrefix(pkg, r+"/") })
}

var parseRepository = sync.OnceValues(func() (all []sourceFile, err error) {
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

// repoFiles returns every Go file in the repository. All tests share the result and must not modify it.
func repoFiles(t *testing.T) []sourceFile {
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

// exampleFile parses a file that is not in the repository. It adds a package clause if the text has none.
func exampleFile(name, text string) sourceFile {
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
type rule func(files []sourceFile, report reporter)

type reporter func(format string, args ...any)

func (r rule) violations(files []sourceFile) []string {
	var found []string
	r(files, func(format string, args ...any) { found = append(found, fmt.Sprintf(format, args...)) })
	slices.Sort(found)
	return found
}

// enforceRule fails the test for each violation in the repository.
func enforceRule(t *testing.T, r rule) {
	t.Helper()
	assertAllows(t, r, repoFiles(t)...)
}

// assertAllows fails the test for each violation in the files.
func assertAllows(t *testing.T, r rule, files ...sourceFile) {
	t.Helper()
	for _, v := range r.violations(files) {
		t.Error(v)
	}
}

// assertRejects fails the test unless the rule reports exactly one violation, and the report contains want.
func assertRejects(t *testing.T, r rule, want string, files ...sourceFile) {
	t.Helper()
	if got := r.violations(files); len(got) != 1 || !strings.Contains(got[0], want) {
		t.Errorf("the rule reports %q for the example %.100q, want one report with %q", got, files[len(files)-1].text, want)
	}
}
