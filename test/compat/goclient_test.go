package compat

import (
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// goClient is the only Go package that belongs to the interface.
const goClient = "moniker/sshfront/bot/client"

// listGoClient lists the exported names of goClient, with the fields and methods of its types. It uses the compiler's
// export data, so that an alias has the fields and methods of its target type.
func listGoClient(t *testing.T) listing {
	t.Helper()
	var errs strings.Builder
	cmd := exec.Command("go", "list", "-export", "-deps", "-f", "{{.ImportPath}} {{.Export}}", goClient)
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go list: %v\n%s", err, &errs)
	}
	compiled := map[string]string{}
	for line := range strings.Lines(string(out)) {
		path, file, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		compiled[path] = file
	}
	packages := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) { return os.Open(compiled[path]) })
	pkg, err := packages.Import(goClient)
	must(t, err)
	l := listing{}
	for _, name := range pkg.Scope().Names() {
		l.addObject(pkg.Name(), pkg.Scope().Lookup(name))
	}
	return l
}

// addObject adds a package-level name, a field or a method to the listing if it is exported.
func (l listing) addObject(parent string, o types.Object) {
	if !o.Exported() {
		return
	}
	name := parent + "." + o.Name()
	if _, isType := o.(*types.TypeName); !isType {
		l[name] = formatType(o.Type())
		return
	}
	l[name] = "type"
	l.addFields(name, o.Type())
	for _, receiver := range []types.Type{o.Type(), types.NewPointer(o.Type())} {
		for method := range types.NewMethodSet(receiver).Methods() {
			l.addObject(name, method.Obj())
		}
	}
}

// addFields adds the fields of a struct, and those of the structs that it embeds.
func (l listing) addFields(parent string, typ types.Type) {
	if p, is := typ.(*types.Pointer); is {
		typ = p.Elem()
	}
	fields, ok := typ.Underlying().(*types.Struct)
	if !ok {
		return
	}
	for field := range fields.Fields() {
		if field.Embedded() {
			l.addFields(parent, field.Type())
		}
	}
	for field := range fields.Fields() { // Direct fields come last, because they shadow promoted fields.
		l.addObject(parent, field)
	}
}

// formatType formats a type without package qualifiers and parameter names, because types may move and parameters may
// be renamed.
func formatType(typ types.Type) string {
	f, ok := typ.(*types.Signature)
	if !ok {
		return types.TypeString(typ, func(*types.Package) string { return "" })
	}
	tuple := func(vars *types.Tuple) (all []string) {
		for v := range vars.Variables() {
			all = append(all, formatType(v.Type()))
		}
		return all
	}
	params := tuple(f.Params())
	if last := len(params) - 1; f.Variadic() {
		params[last] = "..." + strings.TrimPrefix(params[last], "[]")
	}
	return strings.TrimSpace("func(" + strings.Join(params, ", ") + ") " + strings.Join(tuple(f.Results()), ", "))
}
