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
		lines = append(lines, fieldLines(t, empty)...)
	}
	for _, d := range setting.Definitions() {
		text := fmt.Sprintf("setting %s, default %s, from %s to %s",
			d.Name, setting.Format(d.Unit, d.DefaultAt(d.Level)), setting.Format(d.Unit, d.Min), setting.Format(d.Unit, d.Max))
		lines = append(lines, goldenLine{requiredLevel(SetSetting{Name: d.Name}), text})
		for level := d.Level + 1; level <= Newest; level++ {
			if value := d.DefaultAt(level); value != d.DefaultAt(level-1) {
				lines = append(lines, goldenLine{level, fmt.Sprintf("setting %s, default %s", d.Name, setting.Format(d.Unit, value))})
			}
		}
	}
	for _, d := range profile.Definitions() {
		text := fmt.Sprintf("preference %s, token %t, length %d", d.Name, d.Token, d.Max)
		lines = append(lines, goldenLine{requiredLevel(SetOwn{Name: d.Name}), text})
		for _, word := range d.Words {
			var set Command = SetOwn{Name: d.Name, Value: word}
			if d.Name == profile.Push {
				set = SetPush{Value: word}
			}
			lines = append(lines, goldenLine{requiredLevel(set), fmt.Sprintf("preference %s may be %s", d.Name, word)})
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
func fieldLines(t *testing.T, empty Command) (lines []goldenLine) {
	value := reflect.New(reflect.TypeOf(empty)).Elem()
	forEachField(value.Type().Name(), value, func(path string, field reflect.Value) {
		withSize := func(n int) Command {
			setSize(field, n)
			return value.Interface().(Command)
		}
		wantRoundTrip(t, withSize(1))
		text := fmt.Sprint("field ", goldenLabel(path), " ", field.Kind())
		if field.Kind() == reflect.String || field.Kind() == reflect.Slice {
			lines = append(lines, lengthLines(text, withSize)...)
		} else {
			lines = append(lines, goldenLine{requiredLevel(withSize(1)), text})
		}
	})
	return lines
}

// setSize sets a number to n, and a flag to true. It gives a string or a list the length n.
func setSize(field reflect.Value, n int) {
	switch field.Kind() {
	case reflect.String:
		field.SetString(strings.Repeat("a", n))
	case reflect.Slice:
		field.Set(reflect.MakeSlice(field.Type(), n, n))
	case reflect.Bool:
		field.SetBool(true)
	default:
		field.Set(reflect.ValueOf(n).Convert(field.Type()))
	}
}

// lengthLines returns a line for each level that allows a longer string or list than the level before it.
func lengthLines(text string, withLength func(int) Command) (lines []goldenLine) {
	readable := sort.Search(MaxCommand, func(n int) bool { return !Readable(withLength(n + 1)) })
	for allowed := 0; allowed < readable; {
		level := requiredLevel(withLength(allowed + 1))
		allowed = sort.Search(readable, func(n int) bool { return requiredLevel(withLength(n+1)) > level })
		lines = append(lines, goldenLine{level, fmt.Sprint(text, " up to ", allowed)})
	}
	return lines
}

// forEachField visits each number, string, flag and list in v, and clears it afterwards. It visits one element of a list.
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
		visit(path, v)
		setSize(v, 1)
		forEachField(path+"[]", v.Index(0), visit)
	default:
		visit(path, v)
	}
}
