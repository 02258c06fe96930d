package compat

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"moniker/test/long"
)

// list is one part of the program's interface: what there is, and of which type.
type list map[string]string

// part is a kind of list. It is stored in a file of its own.
type part struct {
	file  string
	since string // the first release that has it
	// accepts reports whether what had one type in a release may have another now.
	accepts func(was, is string) bool
}

func parts() []part {
	same := func(was, is string) bool { return was == is }
	return []part{
		{"commands.txt", "0.1.0", same},
		{"calls.txt", "0.1.0", same},
		{"json.txt", "0.1.0", acceptsJSON},
		{"chat.txt", "0.1.0", acceptsUsage},
		{"settings.txt", "0.1.0", acceptsSetting},
		{"metrics.txt", "0.1.0", same},
		{"bot.txt", "0.2.0", acceptsLine},
		{"names.txt", "0.2.0", same},
		{"host.txt", "0.3.0", same},
		{"requests.txt", "0.3.0", acceptsLine},
		{"variables.txt", "0.3.0", same},
	}
}

// TestInterface compares the interface of the program with that of every release.
// New entries are fine. An entry that is gone or has another type breaks somebody's
// scripts, habits or dashboards.
//
// Only a long run compares the parts that take hundreds of logins and processes, and a node's time-out.
func TestInterface(t *testing.T) {
	skipIfShort(t)
	if *recordAs == "" {
		t.Parallel()
	} else {
		defer func(built string) { program = built }(program)
		program = build(t, since(*recordAs)[0])
	}
	today := map[string]list{"bot.txt": botTraffic(t), "names.txt": exportedNames(t)}
	today["requests.txt"] = botRequests(t, today["bot.txt"])
	all := long.Enabled() || *recordAs != ""
	if all {
		maps.Copy(today, readInterface(t))
		effects, metrics := readVariables(t, today["commands.txt"])
		today["variables.txt"] = effects
		maps.Copy(today["metrics.txt"], metrics)
	}
	if *recordAs != "" {
		recordInterface(t, today)
	}
	for _, p := range parts() {
		if !all && today[p.file] == nil {
			t.Log("only with MONIKER_LONG=1: " + p.file)
			continue
		}
		for _, r := range since(p.since) {
			for _, broken := range compare(readList(t, filepath.Join("testdata", r.name, "interface", p.file)), today[p.file], p.accepts) {
				t.Errorf("%s/%s: %s", r.name, p.file, broken)
			}
		}
	}
}

// compare returns a line for each entry of a release that is gone or has a type that
// is not accepted.
func compare(release, today list, accepts func(was, is string) bool) (broken []string) {
	for _, name := range slices.Sorted(maps.Keys(release)) {
		is, ok := today[name]
		switch {
		case !ok:
			broken = append(broken, name+" is gone")
		case !accepts(release[name], is):
			broken = append(broken, fmt.Sprintf("%s was %q and is %q", name, release[name], is))
		}
	}
	return broken
}

// acceptsJSON allows a field that could have several types, null among them, to have
// fewer, but not to be null always. A field that was always null may have any type.
func acceptsJSON(was, is string) bool {
	if was == "null" {
		return true
	}
	before, now := strings.Split(was, "|"), strings.Split(is, "|")
	for _, typ := range now {
		if !slices.Contains(before, typ) {
			return false
		}
	}
	return is != "null"
}

// acceptsUsage allows the arguments of a slash command to be named differently. Words
// that are typed as they stand, in lower case, must stay, and a command that took
// arguments must still take some.
func acceptsUsage(was, is string) bool {
	if was == noArguments {
		return true
	}
	words := regexp.MustCompile(`\b[a-z]+\b`)
	for _, word := range words.FindAllString(was, -1) {
		if !slices.Contains(words.FindAllString(is, -1), word) {
			return false
		}
	}
	return is != noArguments
}

// acceptsSetting allows a setting to take more values than before. Its default is
// compared by the tests of recorded data: a new cluster may begin with another.
func acceptsSetting(was, is string) bool {
	unitBefore, minBefore, maxBefore := bounds(was)
	unit, min, max := bounds(is)
	return unit == unitBefore && min <= minBefore && max >= maxBefore
}

// bounds reads the type of a setting: "duration from 3s to 10m, default 10s".
func bounds(typ string) (unit string, min, max float64) {
	words := strings.Fields(strings.Replace(typ, ",", "", 1))
	if len(words) != 7 {
		panic("not the type of a setting: " + typ)
	}
	return words[0], amount(words[2]), amount(words[4])
}

// amount reads 1000, 10s or 1d12h. Durations are in seconds.
func amount(s string) (sum float64) {
	units := map[string]float64{"": 1, "us": 1e-6, "ms": 1e-3, "s": 1, "m": 60, "h": 3600, "d": 86400}
	for _, m := range regexp.MustCompile(`(\d+)([a-z]*)`).FindAllStringSubmatch(s, -1) {
		n, _ := strconv.ParseFloat(m[1], 64)
		sum += n * units[m[2]]
	}
	return sum
}

// recordInterface writes the lists of a new release. Those of old ones never change.
func recordInterface(t *testing.T, today map[string]list) {
	t.Helper()
	dir := filepath.Join("testdata", *recordAs, "interface")
	if _, err := os.Stat(dir); err == nil {
		t.Fatalf("%s exists: a release is recorded once", dir)
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	for _, p := range parts() {
		if err := os.WriteFile(filepath.Join(dir, p.file), today[p.file].format(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// format writes an entry a line, sorted, with its type in a second column.
func (l list) format() []byte {
	const maxWidth = 60 // a longer name moves only its own type
	width := 0
	for name := range l {
		width = min(max(width, len(name)), maxWidth)
	}
	var out strings.Builder
	for _, name := range slices.Sorted(maps.Keys(l)) {
		fmt.Fprintf(&out, "%-*s  %s\n", width, name, l[name])
	}
	return []byte(out.String())
}

// readList reads what format wrote.
func readList(t *testing.T, path string) list {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	l := list{}
	for line := range strings.Lines(string(data)) {
		name, typ, ok := strings.Cut(strings.TrimSpace(line), "  ")
		if !ok {
			t.Fatalf("%s: no type in %q", path, line)
		}
		l[name] = strings.TrimSpace(typ)
	}
	return l
}

func TestCompareFindsWhatIsBroken(t *testing.T) {
	for _, c := range []struct {
		part    string
		was, is string
		ok      bool
	}{
		{"commands.txt", "text", "text", true},
		{"commands.txt", "text", "number", false},
		{"json.txt", "integer|null", "integer", true},
		{"json.txt", "integer|null", "null", false},
		{"json.txt", "integer", "integer|null", false},
		{"bot.txt", `{"event":"done"}`, `{"event":"done","new":1}`, true},
		{"bot.txt", `{"event":"done","id":"EVENT"}`, `{"event":"done"}`, false},
		{"bot.txt", `{"error":"muted"}`, `{"error":"refused"}`, false},
		{"chat.txt", "[add | remove KEY | CODE]", "[add | list | remove FINGERPRINT]", true},
		{"chat.txt", "[add | remove KEY | CODE]", "[add | delete KEY | CODE]", false},
		{"bot.txt", `{"requests":["say"]}`, `{"requests":["new","say"]}`, true},
		{"bot.txt", `{"requests":["say"]}`, `{"requests":["new"]}`, false},
		{"chat.txt", "NAME", noArguments, false},
		{"chat.txt", noArguments, "[NAME]", true},
		{"settings.txt", "duration from 3s to 10m, default 10s", "duration from 500ms to 1h30m, default 20s", true},
		{"settings.txt", "duration from 3s to 10m, default 10s", "duration from 3s to 9m, default 10s", false},
		{"settings.txt", "number from 1 to 10, default 5", "duration from 1s to 10s, default 5s", false},
	} {
		p := parts()[slices.IndexFunc(parts(), func(p part) bool { return p.file == c.part })]
		if broken := compare(list{"x": c.was}, list{"x": c.is}, p.accepts); (len(broken) == 0) != c.ok {
			t.Errorf("%s: from %q to %q: %q", c.part, c.was, c.is, broken)
		}
	}
	if broken := compare(list{"a": "text"}, list{"b": "text"}, func(_, _ string) bool { return true }); len(broken) != 1 {
		t.Errorf("an entry that is gone: %q", broken)
	}
}
