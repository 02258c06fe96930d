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

// These are the two directions of moniker-json traffic, as named in schema.json.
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

// forbidAdditionalProperties makes every object in the schema reject undeclared properties. The published schema
// allows them, because later releases may add properties.
func forbidAdditionalProperties(node any) {
	switch node := node.(type) {
	case []any:
		for _, child := range node {
			forbidAdditionalProperties(child)
		}
	case SchemaNode:
		for _, child := range node {
			forbidAdditionalProperties(child)
		}
		if node["properties"] != nil {
			node["additionalProperties"] = false
		}
	}
}

var strictSchemas = sync.OnceValue(func() map[string]*jsonschema.Schema {
	root, c := ReadSchema(), jsonschema.NewCompiler()
	forbidAdditionalProperties(root)
	c.AssertFormat()
	// The compiler treats a relative name as a file path, and fails to resolve it if the path contains a space.
	const name = "file:///strict.json"
	if err := c.AddResource(name, root); err != nil {
		panic(err)
	}
	return map[string]*jsonschema.Schema{FromBot: c.MustCompile(name + "#/$defs/" + FromBot), ToBot: c.MustCompile(name + "#/$defs/" + ToBot)}
})

// ValidateSchema returns an error if a line does not match the strict schema.
func ValidateSchema(direction, line string) error {
	v, err := jsonschema.UnmarshalJSON(strings.NewReader(line))
	if err != nil {
		return err
	}
	return strictSchemas()[direction].Validate(v)
}

// assertMatchesSchema checks the complete lines of a text against the strict schema.
func assertMatchesSchema(t testing.TB, direction, text string) {
	t.Helper()
	for line := range strings.Lines(text[:strings.LastIndexByte(text, '\n')+1]) {
		if err := ValidateSchema(direction, line); err != nil {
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
