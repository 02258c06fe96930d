package fsm

import (
	"reflect"
	"slices"
	"strings"
	"testing"
)

// The Go compiler recompiles the methods of every generic type reachable from State in each package that imports fsm,
// which slows down builds. Package table shows how to declare a field that avoids the recompilation.
func TestOnlyAllowedGenericTypesAreReachableFromState(t *testing.T) {
	var found []string
	seen := map[reflect.Type]bool{}
	var visit func(reflect.Type)
	visit = func(typ reflect.Type) {
		if seen[typ] {
			return
		}
		seen[typ] = true
		hasMethods := typ.NumMethod() > 0 || reflect.PointerTo(typ).NumMethod() > 0
		if hasMethods && strings.Contains(typ.Name(), "[") {
			found = append(found, typ.Name())
		}
		for _, part := range referencedTypes(typ) {
			visit(part)
		}
	}
	visit(reflect.TypeFor[*State]())

	// These generic types must stay reachable from State, because history.Table and ownerlog.Table export a Log
	// field.
	want := []string{
		"Log[moniker/fsm/history.Message]", "Log[moniker/fsm/ownerlog.Entry]",
		"Methods[moniker/fsm/history.Message]", "Methods[moniker/fsm/ownerlog.Entry]",
	}
	slices.Sort(found)
	if !slices.Equal(found, want) {
		t.Errorf("the state reaches the generic types %q, want only %q", found, want)
	}
}

// referencedTypes returns the types that appear in a type's declaration and in the signatures of its exported
// methods.
func referencedTypes(typ reflect.Type) (parts []reflect.Type) {
	for method := range typ.Methods() {
		parts = append(parts, method.Type)
	}
	switch typ.Kind() {
	case reflect.Struct:
		for field := range typ.Fields() {
			parts = append(parts, field.Type)
		}
	case reflect.Func:
		parts = slices.AppendSeq(parts, typ.Ins())
		parts = slices.AppendSeq(parts, typ.Outs())
	case reflect.Map:
		parts = append(parts, typ.Key(), typ.Elem())
	case reflect.Pointer, reflect.Slice, reflect.Array:
		parts = append(parts, typ.Elem())
	}
	return parts
}
