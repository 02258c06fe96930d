package sabotage

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"moniker/test/support/long"
	"moniker/test/support/sources"
)

const nodeProgram = "moniker/test/chaos/node"

// TestEveryPlantedBugAppliesAndTypeChecks checks that the source text that each planted bug replaces still exists,
// and that the modified source type-checks. To test that the bugs are detected, use `go run ./test/chaos -prove`.
func TestEveryPlantedBugAppliesAndTypeChecks(t *testing.T) {
	long.SkipIfShort(t, "it checks the types of the program once for each bug")
	sources.Depend(t, nodeProgram)
	program := listPackages(t)
	for i, s := range All() {
		t.Run(s.Name, func(t *testing.T) {
			if i > 0 {
				long.Only(t, "it checks the types of the program once more")
			}
			for _, err := range program.typeCheck(t, s) {
				t.Error(err)
			}
			if len(s.Invariants) == 0 || s.Duration == 0 || len(s.replacements) == 0 {
				t.Error("the bug replaces nothing, or no invariant must detect it")
			}
		})
	}
	t.Run("a bug that does not compile is reported", func(t *testing.T) {
		s := Bug{replacements: []replacement{{file: "fsm/doc.go", old: "\npackage fsm\n", new: "\npackage fsm\nfunc planted() { missing() }\n"}}}
		if errs := program.typeCheck(t, s); len(errs) != 1 || !strings.Contains(errs[0].Error(), "undefined: missing") {
			t.Errorf("the errors are %v", errs)
		}
	})
}

// packageSet holds the packages of the node program for type checking. Type checking finds the same errors as
// compiling, which would take several seconds for each bug.
type packageSet struct {
	own       map[string]listedPackage // packages of this module, by import path
	files     *token.FileSet
	parsed    map[string]*ast.File // cache of parsed files, by path
	libraries types.Importer
}

// listedPackage is a package as go list describes it.
type listedPackage struct {
	ImportPath, Dir, Export string
	GoFiles                 []string
}

func listPackages(t *testing.T) *packageSet {
	cmd := exec.Command("go", "list", "-deps", "-export", "-json=ImportPath,Dir,Export,GoFiles", nodeProgram, faultyArchives)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	all := &packageSet{own: map[string]listedPackage{}, files: token.NewFileSet(), parsed: map[string]*ast.File{}}
	compiled := map[string]string{}
	for list := json.NewDecoder(bytes.NewReader(out)); list.More(); {
		var p listedPackage
		if err := list.Decode(&p); err != nil {
			t.Fatal(err)
		}
		compiled[p.ImportPath] = p.Export
		if strings.HasPrefix(p.ImportPath, modulePath+"/") {
			all.own[p.ImportPath] = p
		}
	}
	all.libraries = importer.ForCompiler(all.files, "gc", func(path string) (io.ReadCloser, error) { return os.Open(compiled[path]) })
	return all
}

// parse parses a file and caches the result, because most files are the same for all bugs.
func (all *packageSet) parse(path string) (*ast.File, error) {
	if file, ok := all.parsed[path]; ok {
		return file, nil
	}
	file, err := parser.ParseFile(all.files, path, nil, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	all.parsed[path] = file
	return file, nil
}

// typeCheck applies a planted bug to the node program and returns the resulting compile errors.
func (all *packageSet) typeCheck(t *testing.T, s Bug) []error {
	c := &typeChecker{packageSet: all, replaced: readOverlay(t, s), checked: map[string]*types.Package{}}
	if _, err := c.Import(nodeProgram); err != nil {
		return append(c.errs, err)
	}
	return c.errs
}

// typeChecker type-checks each package of this module when it is first imported, because a bug may add imports.
type typeChecker struct {
	*packageSet
	replaced map[string]string
	checked  map[string]*types.Package // the value is nil while the package is being checked
	errs     []error
}

func (c *typeChecker) Import(path string) (*types.Package, error) {
	p, own := c.own[path]
	switch done, begun := c.checked[path]; {
	case !own:
		return c.libraries.Import(path)
	case done != nil:
		return done, nil
	case begun:
		return nil, fmt.Errorf("%s imports itself, or has a syntax error", path)
	}
	c.checked[path] = nil
	config := types.Config{Importer: c, IgnoreFuncBodies: true, Error: func(err error) { c.errs = append(c.errs, err) }}
	var files []*ast.File
	for _, name := range p.GoFiles {
		name = filepath.Join(p.Dir, name)
		if modified, ok := c.replaced[name]; ok {
			name, config.IgnoreFuncBodies = modified, false
		}
		file, err := c.parse(name)
		if err != nil {
			return nil, err
		}
		files = append(files, file)
	}
	c.checked[path], _ = config.Check(path, c.files, files, nil)
	return c.checked[path], nil
}

// readOverlay returns the paths of a bug's modified files, keyed by the paths of the originals.
func readOverlay(t *testing.T, s Bug) map[string]string {
	source, err := ModuleDir()
	if err != nil {
		t.Fatal(err)
	}
	path, err := s.Overlay(source, t.TempDir())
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
