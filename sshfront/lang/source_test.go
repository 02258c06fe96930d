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

// textFields are the fields of tables whose values are shown through Lang.Lookup, or are formats.
var textFields = map[string][]string{
	"sshfront/chat":          {"Help", "HelpIfRegistering", "Usage"},
	"sshfront/nick":          {"Format"},
	"sshfront/pubkey":        {"What"},
	"sshfront/internal/exec": {"does", "help"},
}

// source is the code of one package, without its tests.
type source struct {
	dir       string // from the root of the repository
	files     []*ast.File
	constants map[string]ast.Expr
	takers    map[string]int      // functions that translate an argument, and its position
	texts     map[ast.Expr]string // the translatable expressions, and their keys in the catalog
}

var positions = token.NewFileSet()

var readProgram = sync.OnceValues(func() (all []*source, err error) {
	const root = "../../"
	byDir := map[string]*source{}
	read := func(path string, _ fs.DirEntry, err error) error {
		if name := filepath.Base(path); name == "fakecluster" || name == "fronttest" {
			return fs.SkipDir // only tests import them
		}
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		file, err := parser.ParseFile(positions, path, nil, parser.SkipObjectResolution)
		dir := strings.TrimPrefix(filepath.ToSlash(filepath.Dir(path)), root)
		if byDir[dir] == nil {
			byDir[dir] = &source{dir: dir}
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
		s.findTakers()
		s.findTexts()
	}
	return all, nil
})

// program returns the packages that can have texts.
func program(t *testing.T) []*source {
	t.Helper()
	all, err := readProgram()
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// each calls f with all nodes of one type.
func each[N ast.Node](f func(N), files ...*ast.File) {
	for _, file := range files {
		for node := range ast.Preorder(file) {
			if n, ok := node.(N); ok {
				f(n)
			}
		}
	}
}

func (s *source) findConstants() {
	s.constants = map[string]ast.Expr{}
	each(func(d *ast.GenDecl) {
		for _, spec := range d.Specs {
			if v, ok := spec.(*ast.ValueSpec); ok && d.Tok == token.CONST {
				for i, value := range v.Values {
					s.constants[v.Names[i].Name] = value
				}
			}
		}
	}, s.files...)
}

// constant returns the value of an expression of string literals and constants.
func (s *source) constant(e ast.Expr) (string, bool) {
	switch e := ast.Unparen(e).(type) {
	case *ast.BasicLit:
		text, err := strconv.Unquote(e.Value)
		return text, err == nil && e.Kind == token.STRING
	case *ast.Ident:
		if value, ok := s.constants[e.Name]; ok {
			return s.constant(value)
		}
	case *ast.BinaryExpr:
		x, okX := s.constant(e.X)
		y, okY := s.constant(e.Y)
		return x + y, okX && okY
	}
	return "", false
}

// callee returns the name of what is called, and the name before its dot.
func callee(call *ast.CallExpr) (before, name string) {
	switch f := call.Fun.(type) {
	case *ast.Ident:
		return "", f.Name
	case *ast.SelectorExpr:
		if x, ok := f.X.(*ast.Ident); ok {
			before = x.Name
		}
		return before, f.Sel.Name
	}
	return "", ""
}

// translated returns the argument that a call translates, or nil, and what stands before it in the key.
func (s *source) translated(call *ast.CallExpr) (arg ast.Expr, prefix string) {
	before, name := callee(call)
	at, takes := s.takers[name]
	switch {
	case before == "lang" && name == "Count":
		at, prefix = 1, "%s "
	case before == "lang" && name == "New", name == "Text" && before != "safe" && before != "plain":
		at = 0
	case s.dir == "sshfront/internal/exec" && strings.HasSuffix(strings.TrimSuffix(name, "P"), "Var"): // the help of a flag
		at = len(call.Args) - 1
	case !takes:
		return nil, ""
	}
	if at >= len(call.Args) {
		return nil, ""
	}
	return call.Args[at], prefix
}

// findTakers finds the functions that pass a parameter on as a text, as chat.Call.refusef does.
func (s *source) findTakers() {
	s.takers = map[string]int{}
	for known := -1; known < len(s.takers); {
		known = len(s.takers)
		each(func(f *ast.FuncDecl) {
			var names []string
			for _, field := range f.Type.Params.List {
				for _, name := range field.Names {
					names = append(names, name.Name)
				}
			}
			for node := range ast.Preorder(f) {
				if call, ok := node.(*ast.CallExpr); ok && call.Ellipsis.IsValid() {
					arg, _ := s.translated(call)
					if name, ok := arg.(*ast.Ident); ok && slices.Contains(names, name.Name) {
						s.takers[f.Name.Name] = slices.Index(names, name.Name)
					}
				}
			}
		}, s.files...)
	}
}

func (s *source) findTexts() {
	s.texts = map[ast.Expr]string{}
	add := func(e ast.Expr, prefix string) {
		if text, ok := s.constant(e); ok && text != "" && text != "%s" {
			s.texts[e] = prefix + text
		}
	}
	each(func(call *ast.CallExpr) { add(s.translated(call)) }, s.files...)
	each(func(field *ast.KeyValueExpr) {
		if name, ok := field.Key.(*ast.Ident); ok && slices.Contains(textFields[s.dir], name.Name) {
			add(field.Value, "")
		}
	}, s.files...)
	each(func(value *ast.CompositeLit) {
		if name, ok := value.Type.(*ast.Ident); ok && s.dir == "sshfront/nick" && name.Name == "Error" && len(value.Elts) > 0 {
			add(value.Elts[0], "")
		}
	}, s.files...)
}

// keys returns the English texts of a package, sorted.
func (s *source) keys() []string { return slices.Compact(slices.Sorted(maps.Values(s.texts))) }
