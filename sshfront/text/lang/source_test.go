package lang

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
)

// textFields lists, for each package, the struct fields that hold translatable strings. Their values are passed to
// Lang.Lookup or used as format strings.
var textFields = map[string][]string{
	"sshfront/slash":       {"Help", "HelpIfRegistering", "Usage"},
	"sshfront/text/nick":   {"Format"},
	"sshfront/chat/pubkey": {"What"},
	"sshfront/exec":        {"summary", "help"},
}

// sourcePackage holds the parsed non-test files of one package.
type sourcePackage struct {
	dir       string // relative to the repository root
	files     []*ast.File
	constants map[string]ast.Expr
	wrappers  map[string]int      // maps each function that translates an argument to the index of that argument
	texts     map[ast.Expr]string // the translatable expressions, and their keys in the catalog
}

var fileSet = token.NewFileSet()

var parseSourcePackages = sync.OnceValues(func() (all []*sourcePackage, err error) {
	const root = "../../../"
	byDir := map[string]*sourcePackage{}
	read := func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		file, err := parser.ParseFile(fileSet, path, nil, parser.SkipObjectResolution)
		dir := strings.TrimPrefix(filepath.ToSlash(filepath.Dir(path)), root)
		if byDir[dir] == nil {
			byDir[dir] = &sourcePackage{dir: dir}
			all = append(all, byDir[dir])
		}
		byDir[dir].files = append(byDir[dir].files, file)
		return err
	}
	for _, top := range []string{"sshfront", "cmd/moniker"} {
		if err := filepath.WalkDir(root+top, read); err != nil {
			return nil, err
		}
	}
	for _, s := range all {
		s.findConstants()
		s.findTranslationWrappers()
		s.findTranslatableStrings()
	}
	return all, nil
})

// loadSourcePackages returns the parsed packages that may contain translatable strings.
func loadSourcePackages(t *testing.T) []*sourcePackage {
	t.Helper()
	all, err := parseSourcePackages()
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// forEachNode calls f for every AST node of type N in files.
func forEachNode[N ast.Node](f func(N), files ...*ast.File) {
	for _, file := range files {
		for node := range ast.Preorder(file) {
			if n, ok := node.(N); ok {
				f(n)
			}
		}
	}
}

func (s *sourcePackage) findConstants() {
	s.constants = map[string]ast.Expr{}
	forEachNode(func(d *ast.GenDecl) {
		for _, spec := range d.Specs {
			if v, ok := spec.(*ast.ValueSpec); ok && d.Tok == token.CONST {
				for i, value := range v.Values {
					s.constants[v.Names[i].Name] = value
				}
			}
		}
	}, s.files...)
}

// evalStringConstant evaluates an expression that consists of string literals and named constants.
func (s *sourcePackage) evalStringConstant(e ast.Expr) (string, bool) {
	switch e := ast.Unparen(e).(type) {
	case *ast.BasicLit:
		text, err := strconv.Unquote(e.Value)
		return text, err == nil && e.Kind == token.STRING
	case *ast.Ident:
		if value, ok := s.constants[e.Name]; ok {
			return s.evalStringConstant(value)
		}
	case *ast.BinaryExpr:
		x, okX := s.evalStringConstant(e.X)
		y, okY := s.evalStringConstant(e.Y)
		return x + y, okX && okY
	}
	return "", false
}

// calleeName returns the qualifier and the name of the called function, such as "lang" and "New".
func calleeName(call *ast.CallExpr) (qualifier, name string) {
	switch f := call.Fun.(type) {
	case *ast.Ident:
		return "", f.Name
	case *ast.SelectorExpr:
		if x, ok := f.X.(*ast.Ident); ok {
			qualifier = x.Name
		}
		return qualifier, f.Sel.Name
	}
	return "", ""
}

// translatedArg returns the argument that call translates, or nil if there is none. The catalog key is prefix
// followed by the argument's value.
func (s *sourcePackage) translatedArg(call *ast.CallExpr) (arg ast.Expr, prefix string) {
	qualifier, name := calleeName(call)
	at, isWrapper := s.wrappers[name]
	switch {
	case qualifier == "lang" && name == "Count":
		at, prefix = 1, "%s "
	case qualifier == "lang" && name == "New", name == "Text" && qualifier != "safe" && qualifier != "plain":
		at = 0
	case s.dir == "sshfront/exec" && strings.HasSuffix(strings.TrimSuffix(name, "P"), "Var"): // a flag's help text
		at = len(call.Args) - 1
	case !isWrapper:
		return nil, ""
	}
	if at >= len(call.Args) {
		return nil, ""
	}
	return call.Args[at], prefix
}

// findTranslationWrappers finds the functions that forward a parameter to a translating function, as
// slash.Call.refusef does.
func (s *sourcePackage) findTranslationWrappers() {
	s.wrappers = map[string]int{}
	for known := -1; known < len(s.wrappers); {
		known = len(s.wrappers)
		forEachNode(func(f *ast.FuncDecl) {
			var names []string
			for _, field := range f.Type.Params.List {
				for _, name := range field.Names {
					names = append(names, name.Name)
				}
			}
			for node := range ast.Preorder(f) {
				if call, ok := node.(*ast.CallExpr); ok && call.Ellipsis.IsValid() {
					arg, _ := s.translatedArg(call)
					if name, ok := arg.(*ast.Ident); ok && slices.Contains(names, name.Name) {
						s.wrappers[f.Name.Name] = slices.Index(names, name.Name)
					}
				}
			}
		}, s.files...)
	}
}

func (s *sourcePackage) findTranslatableStrings() {
	s.texts = map[ast.Expr]string{}
	add := func(e ast.Expr, prefix string) {
		if text, ok := s.evalStringConstant(e); ok && text != "" && text != "%s" {
			s.texts[e] = prefix + text
		}
	}
	forEachNode(func(call *ast.CallExpr) { add(s.translatedArg(call)) }, s.files...)
	forEachNode(func(field *ast.KeyValueExpr) {
		if name, ok := field.Key.(*ast.Ident); ok && slices.Contains(textFields[s.dir], name.Name) {
			add(field.Value, "")
		}
	}, s.files...)
	forEachNode(func(value *ast.CompositeLit) {
		if name, ok := value.Type.(*ast.Ident); ok && s.dir == "sshfront/text/nick" && name.Name == "Error" && len(value.Elts) > 0 {
			add(value.Elts[0], "")
		}
	}, s.files...)
}

// catalogKeys returns the package's translatable English strings, sorted and deduplicated.
func (s *sourcePackage) catalogKeys() []string {
	return slices.Compact(slices.Sorted(maps.Values(s.texts)))
}
