package sshfront

import (
	"encoding/json"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"moniker/sshfront/bot/client"
)

// The directions of moniker-json, as schema.json names them.
const (
	fromBot = "from-bot"
	toBot   = "to-bot"
)

// schemaNode is an object of schema.json.
type schemaNode = map[string]any

func readSchema() (root schemaNode) {
	text, err := os.ReadFile("bot/schema.json")
	if err == nil {
		err = json.Unmarshal(text, &root)
	}
	if err != nil {
		panic(err)
	}
	return root
}

// forbidOthers lets no object have a property that it does not declare. The published schema allows those, because
// later releases add some.
func forbidOthers(node any) {
	switch node := node.(type) {
	case []any:
		for _, child := range node {
			forbidOthers(child)
		}
	case schemaNode:
		for _, child := range node {
			forbidOthers(child)
		}
		if node["properties"] != nil {
			node["additionalProperties"] = false
		}
	}
}

var strictSchemas = sync.OnceValue(func() map[string]*jsonschema.Schema {
	root, c := readSchema(), jsonschema.NewCompiler()
	forbidOthers(root)
	c.AssertFormat()
	if err := c.AddResource("strict.json", root); err != nil {
		panic(err)
	}
	return map[string]*jsonschema.Schema{fromBot: c.MustCompile("strict.json#/$defs/" + fromBot), toBot: c.MustCompile("strict.json#/$defs/" + toBot)}
})

func schemaError(direction, line string) error {
	v, err := jsonschema.UnmarshalJSON(strings.NewReader(line))
	if err != nil {
		return err
	}
	return strictSchemas()[direction].Validate(v)
}

// fitSchema checks the complete lines of a text against the strict schema.
func fitSchema(t testing.TB, direction, text string) {
	t.Helper()
	for line := range strings.Lines(text[:strings.LastIndexByte(text, '\n')+1]) {
		if err := schemaError(direction, line); err != nil {
			t.Errorf("%.2000s does not fit the schema: %v", line, err)
			return
		}
	}
}

func TestStrictSchemaRejectsUndeclaredProperties(t *testing.T) {
	for line, direction := range map[string]string{
		`{"do":"who","room":"#ops"}`:                           fromBot,
		`{"event":"serving","colour":1}`:                       toBot,
		`{"event":"done","places":[{"room":"#a","colour":1}]}`: toBot,
	} {
		if schemaError(direction, line) == nil {
			t.Errorf("%s fits", line)
		}
	}
}

func TestSchemaHasTheRequestsOfTheNode(t *testing.T) {
	var declared []string
	for _, one := range readSchema()["$defs"].(schemaNode)[fromBot].(schemaNode)["oneOf"].([]any) {
		do := one.(schemaNode)["properties"].(schemaNode)["do"].(schemaNode)
		names, several := do["enum"].([]any)
		if !several {
			names = []any{do["const"]}
		}
		for _, name := range names {
			declared = append(declared, name.(string))
		}
	}
	slices.Sort(declared)
	inScene(t, func(s *scene) {
		if known := slices.Sorted(slices.Values(s.program().hello.Requests)); !slices.Equal(known, declared) {
			t.Errorf("the node knows %q, and the schema has %q", known, declared)
		}
	})
}

// fieldWalk compares the properties of the schema with the fields of Go types.
type fieldWalk struct {
	*testing.T
	defs     schemaNode
	declared map[reflect.Type]map[string]bool
}

func (w fieldWalk) compare(node schemaNode, typ reflect.Type) {
	if typ.Kind() == reflect.Pointer {
		typ = typ.Elem()
	}
	if ref, is := node["$ref"].(string); is {
		w.compare(w.defs[strings.TrimPrefix(ref, "#/$defs/")].(schemaNode), typ)
	}
	alternatives, _ := node["oneOf"].([]any)
	for _, one := range alternatives {
		w.compare(one.(schemaNode), typ)
	}
	kinds := map[string][]reflect.Kind{
		"string": {reflect.String}, "boolean": {reflect.Bool}, "integer": {reflect.Int, reflect.Int64}, "array": {reflect.Slice}, "object": {reflect.Struct},
	}
	if name, is := node["type"].(string); is && !slices.Contains(kinds[name], typ.Kind()) && typ != reflect.TypeFor[time.Time]() {
		w.Fatalf("%v stands for %v", typ, node)
	}
	if items, is := node["items"].(schemaNode); is {
		w.compare(items, typ.Elem())
	}
	properties, _ := node["properties"].(schemaNode)
	for name, property := range properties {
		if w.declared[typ] == nil {
			w.declared[typ] = map[string]bool{}
		}
		w.declared[typ][name] = true
		if field, has := jsonFields(typ)[name]; has {
			w.compare(property.(schemaNode), field)
		} else if name != "version" { // the client writes its hello itself
			w.Errorf("%v has no field %s", typ, name)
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

func TestClientHasTheFieldsOfTheSchema(t *testing.T) {
	w := fieldWalk{t, readSchema()["$defs"].(schemaNode), map[reflect.Type]map[string]bool{}}
	w.compare(w.defs[fromBot].(schemaNode), reflect.TypeFor[client.Request]())
	w.compare(w.defs[toBot].(schemaNode), reflect.TypeFor[client.Event]())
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
