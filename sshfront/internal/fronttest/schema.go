package fronttest

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// The directions of moniker-json, as schema.json names them.
const (
	FromBot = "from-bot"
	ToBot   = "to-bot"
)

// SchemaNode is an object of schema.json.
type SchemaNode = map[string]any

// ReadSchema returns the published schema of moniker-json.
func ReadSchema() (root SchemaNode) {
	text, err := os.ReadFile(filepath.Join(moduleRoot(), "sshfront", "bot", "schema.json"))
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
	case SchemaNode:
		for _, child := range node {
			forbidOthers(child)
		}
		if node["properties"] != nil {
			node["additionalProperties"] = false
		}
	}
}

var strictSchemas = sync.OnceValue(func() map[string]*jsonschema.Schema {
	root, c := ReadSchema(), jsonschema.NewCompiler()
	forbidOthers(root)
	c.AssertFormat()
	// The compiler takes a relative name for a file, and does not find it if the path has a space.
	const name = "file:///strict.json"
	if err := c.AddResource(name, root); err != nil {
		panic(err)
	}
	return map[string]*jsonschema.Schema{FromBot: c.MustCompile(name + "#/$defs/" + FromBot), ToBot: c.MustCompile(name + "#/$defs/" + ToBot)}
})

// SchemaError returns why a line does not fit the strict schema, or nil.
func SchemaError(direction, line string) error {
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
		if err := SchemaError(direction, line); err != nil {
			t.Errorf("%.2000s does not fit the schema: %v", line, err)
			return
		}
	}
}

// moduleRoot returns the directory with go.mod. Each test runs in the directory of its own package.
func moduleRoot() string {
	dir, err := os.Getwd()
	if err != nil {
		panic(err)
	}
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			break
		}
	}
	return dir
}
