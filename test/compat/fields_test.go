package compat

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"
)

// jsonFieldTypes maps each field of a command's JSON output to the set of types observed for the field.
type jsonFieldTypes map[string]map[string]bool

// add records the fields of every JSON value in a command's output.
func (f jsonFieldTypes) add(command, output string) {
	values := json.NewDecoder(strings.NewReader(output))
	values.UseNumber()
	for {
		var v any
		if values.Decode(&v) != nil {
			return
		}
		f.addValue(command, "", v)
	}
}

func (f jsonFieldTypes) addValue(command, path string, v any) {
	typ := ""
	switch v := v.(type) {
	case nil:
		typ = "null"
	case bool:
		typ = "boolean"
	case json.Number:
		typ = "integer"
		if _, err := v.Int64(); err != nil {
			typ = "number"
		}
	case string:
		typ = "text"
		if _, err := time.Parse(time.RFC3339, v); err == nil {
			typ = "time"
		}
	case []any:
		typ = "array"
		for _, element := range v {
			f.addValue(command, path+"[]", element)
		}
	case map[string]any:
		typ = "object"
		for name, field := range v {
			f.addValue(command, path+"."+name, field)
		}
	}
	key := command + " " + cmp.Or(path, ".")
	if f[key] == nil {
		f[key] = map[string]bool{}
	}
	f[key][typ] = true
}

func (f jsonFieldTypes) toListing() listing {
	l := listing{}
	for field, types := range f {
		l[field] = strings.Join(slices.Sorted(maps.Keys(types)), "|")
	}
	return l
}
