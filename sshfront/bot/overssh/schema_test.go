package overssh

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"moniker/sshfront/bot/client"
	"moniker/test/support/fronttest"
)

func TestStrictSchemaRejectsUndeclaredProperties(t *testing.T) {
	for line, direction := range map[string]string{
		`{"do":"who","room":"#ops"}`:                           fronttest.FromBot,
		`{"event":"serving","colour":1}`:                       fronttest.ToBot,
		`{"event":"done","places":[{"room":"#a","colour":1}]}`: fronttest.ToBot,
	} {
		if fronttest.ValidateSchema(direction, line) == nil {
			t.Errorf("%s fits", line)
		}
	}
}

func TestSchemaListsAllSupportedRequests(t *testing.T) {
	var declared []string
	for _, one := range fronttest.ReadSchema()["$defs"].(fronttest.SchemaNode)[fronttest.FromBot].(fronttest.SchemaNode)["oneOf"].([]any) {
		do := one.(fronttest.SchemaNode)["properties"].(fronttest.SchemaNode)["do"].(fronttest.SchemaNode)
		names, several := do["enum"].([]any)
		if !several {
			names = []any{do["const"]}
		}
		for _, name := range names {
			declared = append(declared, name.(string))
		}
	}
	slices.Sort(declared)
	fronttest.WithFixture(t, func(s *fronttest.Fixture) {
		if known := slices.Sorted(slices.Values(s.OpenJSONClient().Hello.Requests)); !slices.Equal(known, declared) {
			t.Errorf("the node knows %q, and the schema has %q", known, declared)
		}
	})
}

// schemaComparer compares the properties of the schema with the fields of Go types.
type schemaComparer struct {
	*testing.T
	defs     fronttest.SchemaNode
	declared map[reflect.Type]map[string]bool
}

func (c schemaComparer) compare(node fronttest.SchemaNode, typ reflect.Type) {
	if typ.Kind() == reflect.Pointer {
		typ = typ.Elem()
	}
	if ref, ok := node["$ref"].(string); ok {
		c.compare(c.defs[strings.TrimPrefix(ref, "#/$defs/")].(fronttest.SchemaNode), typ)
	}
	alternatives, _ := node["oneOf"].([]any)
	for _, one := range alternatives {
		c.compare(one.(fronttest.SchemaNode), typ)
	}
	kinds := map[string][]reflect.Kind{
		"string": {reflect.String}, "boolean": {reflect.Bool}, "integer": {reflect.Int, reflect.Int64}, "array": {reflect.Slice}, "object": {reflect.Struct},
	}
	if name, ok := node["type"].(string); ok && !slices.Contains(kinds[name], typ.Kind()) && typ != reflect.TypeFor[time.Time]() {
		c.Fatalf("%v stands for %v", typ, node)
	}
	if items, ok := node["items"].(fronttest.SchemaNode); ok {
		c.compare(items, typ.Elem())
	}
	properties, _ := node["properties"].(fronttest.SchemaNode)
	for name, property := range properties {
		if c.declared[typ] == nil {
			c.declared[typ] = map[string]bool{}
		}
		c.declared[typ][name] = true
		if field, has := jsonFields(typ)[name]; has {
			c.compare(property.(fronttest.SchemaNode), field)
		} else if name != "version" { // the client writes its hello itself
			c.Errorf("%v has no field %s", typ, name)
		}
	}
}

func jsonFields(typ reflect.Type) map[string]reflect.Type {
	all := map[string]reflect.Type{}
	for f := range typ.Fields() {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		all[name] = f.Type
	}
	return all
}

func TestClientStructFieldsMatchSchema(t *testing.T) {
	w := schemaComparer{t, fronttest.ReadSchema()["$defs"].(fronttest.SchemaNode), map[reflect.Type]map[string]bool{}}
	w.compare(w.defs[fronttest.FromBot].(fronttest.SchemaNode), reflect.TypeFor[client.Request]())
	w.compare(w.defs[fronttest.ToBot].(fronttest.SchemaNode), reflect.TypeFor[client.Event]())
	for typ, declared := range w.declared {
		for name := range maps.Keys(jsonFields(typ)) {
			if !declared[name] {
				t.Errorf("the field %s of %v is not in the schema", name, typ)
			}
		}
	}
	if w.declared[reflect.TypeFor[client.Session]()] == nil {
		t.Error("the parts of an event were not compared")
	}
}
