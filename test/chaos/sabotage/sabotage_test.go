package sabotage

import (
	"bytes"
	"cmp"
	"encoding/json"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"moniker/test/sources"
)

const nodeProgram = "moniker/test/chaos/node"

// TestEveryBugFitsTheProduct checks that the replaced text still exists and that the modified
// product has no compile errors. Whether a run detects the bug is tested by go run ./test/chaos -prove.
func TestEveryBugFitsTheProduct(t *testing.T) {
	sources.Depend(t, nodeProgram)
	program := listPackages(t)
	for _, s := range All() {
		t.Run(s.Name, func(t *testing.T) {
			for _, err := range program.check(t, s) {
				t.Error(err)
			}
			if len(s.Laws) == 0 || s.Duration == 0 || len(s.replacements) == 0 {
				t.Error("the bug replaces nothing, or no law must detect it")
			}
		})
	}
	t.Run("a bug that does not compile is reported", func(t *testing.T) {
		s := Bug{replacements: []replacement{{file: "fsm/doc.go", old: "\npackage fsm\n", new: "\npackage fsm\nfunc planted() { missing() }\n"}}}
		if errs := program.check(t, s); len(errs) != 1 || !strings.Contains(errs[0].Error(), "undefined: missing") {
			t.Errorf("the errors are %v", errs)
		}
	})
}

// packages checks the types of the node program. That finds the same errors as the compiler, which
// takes several seconds for each bug.
type packages struct {
	own       []listed // of this module, each after those that it imports
	files     *token.FileSet
	libraries types.Importer
}

// listed is a package as go list describes it.
type listed struct {
	ImportPath, Dir, Export string
	GoFiles                 []string
}

func listPackages(t *testing.T) *packages {
	cmd := exec.Command("go", "list", "-deps", "-export", "-json=ImportPath,Dir,Export,GoFiles", nodeProgram)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	all, compiled := &packages{files: token.NewFileSet()}, map[string]string{}
	for list := json.NewDecoder(bytes.NewReader(out)); list.More(); {
		var p listed
		if err := list.Decode(&p); err != nil {
			t.Fatal(err)
		}
		compiled[p.ImportPath] = p.Export
		if strings.HasPrefix(p.ImportPath, product+"/") {
			all.own = append(all.own, p)
		}
	}
	all.libraries = importer.ForCompiler(all.files, "gc", func(path string) (io.ReadCloser, error) { return os.Open(compiled[path]) })
	return all
}

// check returns the compile errors of the program with a bug.
func (all *packages) check(t *testing.T, s Bug) (errs []error) {
	replaced := readOverlay(t, s)
	checked := checkedPackages{map[string]*types.Package{}, all.libraries}
	for _, p := range all.own {
		var files []*ast.File
		for _, name := range p.GoFiles {
			path := filepath.Join(p.Dir, name)
			file, err := parser.ParseFile(all.files, cmp.Or(replaced[path], path), nil, parser.SkipObjectResolution)
			if err != nil {
				return append(errs, err)
			}
			files = append(files, file)
		}
		modified := slices.ContainsFunc(p.GoFiles, func(name string) bool { return replaced[filepath.Join(p.Dir, name)] != "" })
		config := types.Config{Importer: checked, IgnoreFuncBodies: !modified, Error: func(err error) { errs = append(errs, err) }}
		checked.own[p.ImportPath], _ = config.Check(p.ImportPath, all.files, files, nil)
	}
	return errs
}

// readOverlay returns the paths of a bug's modified files by the paths of the originals.
func readOverlay(t *testing.T, s Bug) map[string]string {
	path, err := s.Overlay(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	var overlay struct{ Replace map[string]string }
	if err := json.Unmarshal(data, &overlay); err != nil {
		t.Fatal(err)
	}
	return overlay.Replace
}

// checkedPackages imports this module's packages from their modified sources.
type checkedPackages struct {
	own       map[string]*types.Package
	libraries types.Importer
}

func (c checkedPackages) Import(path string) (*types.Package, error) {
	if p := c.own[path]; p != nil {
		return p, nil
	}
	return c.libraries.Import(path)
}
