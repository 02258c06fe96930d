package fsm

import (
	"fmt"
	"reflect"
	"sort"
	"strings"
	"testing"

	"moniker/fsm/profile"
	"moniker/fsm/setting"
)

// At a frozen level, a node may propose only what the release of that level can decode and apply in the same way. The
// test asks RefuseNewer about every field, setting and preference, so a new one is noticed without a sample.
func TestWhatEachLevelMayProposeIsStable(t *testing.T) {
	var lines []goldenLine
	for kind := KindLeaderStart; kind < kindEnd; kind++ {
		empty, _ := kind.spec()
		lines = append(lines, fieldLines(empty)...)
	}
	for _, d := range setting.Definitions() {
		text := fmt.Sprintf("setting %s, default %s, from %s to %s",
			d.Name, setting.Format(d.Unit, d.Default), setting.Format(d.Unit, d.Min), setting.Format(d.Unit, d.Max))
		lines = append(lines, goldenLine{requiredLevel(SetSetting{Name: d.Name}), text})
	}
	for _, d := range profile.Definitions() {
		text := fmt.Sprintf("preference %s, default %q, token %t, length %d", d.Name, d.Default, d.Token, d.Most)
		lines = append(lines, goldenLine{requiredLevel(SetOwn{Name: d.Name}), text})
		for _, word := range d.Words {
			text := fmt.Sprintf("preference %s may be %s", d.Name, word)
			lines = append(lines, goldenLine{requiredLevel(SetOwn{Name: d.Name, Value: word}), text})
		}
	}
	checkGolden(t, "proposable.golden", lines)
}

// requiredLevel returns the lowest feature level at which RefuseNewer lets a node propose c.
func requiredLevel(c Command) uint64 {
	a, _ := RefuseNewer(c, 0)
	return uint64(a.Refusal.Limit)
}

// fieldLines returns a line for each field of a command, with the level that it requires if no other field is set.
func fieldLines(empty Command) (lines []goldenLine) {
	value := reflect.New(reflect.TypeOf(empty)).Elem()
	command := func() Command { return value.Interface().(Command) }
	longest := strings.Repeat("a", MaxCommand)
	forEachField(value.Type().Name(), value, func(path string, field reflect.Value) {
		switch {
		case field.Kind() == reflect.String:
			withLength := func(n int) Command {
				field.SetString(longest[:n])
				return command()
			}
			lines = append(lines, stringFieldLines(path, withLength)...)
			return
		case field.Kind() == reflect.Bool:
			field.SetBool(true)
		default:
			field.Set(reflect.ValueOf(1).Convert(field.Type()))
		}
		lines = append(lines, goldenLine{requiredLevel(command()), fmt.Sprint("field ", path, " ", field.Kind())})
	})
	return lines
}

// stringFieldLines returns a line for each level that allows a longer string in a field than the level before it.
func stringFieldLines(path string, withLength func(int) Command) (lines []goldenLine) {
	readable := sort.Search(MaxCommand, func(n int) bool { return !Readable(withLength(n + 1)) })
	readable = max(readable, 1) // a field that is valid only together with others needs a line too
	for allowed := 0; allowed < readable; {
		level := requiredLevel(withLength(allowed + 1))
		allowed = sort.Search(readable, func(n int) bool { return requiredLevel(withLength(n+1)) > level })
		lines = append(lines, goldenLine{level, fmt.Sprintf("field %s string of %d bytes", path, allowed)})
	}
	return lines
}

// forEachField visits each number, string and flag in v, and clears it afterwards. It visits one element of a list.
func forEachField(path string, v reflect.Value, visit func(path string, field reflect.Value)) {
	defer v.SetZero()
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			forEachField(path+"."+v.Type().Field(i).Name, v.Field(i), visit)
		}
	case reflect.Array:
		forEachField(fmt.Sprintf("%s[%d]", path, v.Len()), v.Index(0), visit)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		forEachField(path+"[]", v.Index(0), visit)
	default:
		visit(path, v)
	}
}
