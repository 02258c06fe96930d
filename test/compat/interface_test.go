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

	"moniker/test/support/long"
)

// listing describes one part of the public interface. It maps the name of each entry to its type.
type listing map[string]string

// listingKind describes one kind of listing, such as commands or metrics. Each kind is stored in its own file.
type listingKind struct {
	file string
	// isCompatible reports whether an entry's current type is compatible with the type recorded for a release.
	isCompatible func(recorded, current string) bool
}

func same(recorded, current string) bool { return recorded == current }

func listingKinds() []listingKind {
	return []listingKind{
		{"commands.txt", same},
		{"calls.txt", same},
		{"json.txt", isCompatibleJSONType},
		{"chat.txt", isCompatibleUsage},
		{"settings.txt", isCompatibleSetting},
		{"metrics.txt", same},
		{"bot.txt", isCompatibleBotLine},
		{"goclient.txt", same},
		{"host.txt", same},
		{"requests.txt", isCompatibleBotLine},
		{"variables.txt", same},
	}
}

// TestInterfaceIsCompatibleWithPreviousRelease compares the public interface of the current binary with that of the
// previous release. New entries are allowed. An entry that is missing or has a different type would break users'
// scripts, habits or dashboards, so it must be one of intendedBreaks.
//
// Each listing is a subtest, and most of them are long runs. The test builds no release unless it records one.
func TestInterfaceIsCompatibleWithPreviousRelease(t *testing.T) {
	skipIfShort(t)
	if *recordAs == "" {
		t.Parallel()
	} else {
		defer func(built string) { program = built }(program)
		program = buildRelease(t, releaseNamed(*recordAs))
	}
	actual := map[string]listing{"bot.txt": recordBotTranscript(t), "goclient.txt": listGoClient(t)}
	actual["requests.txt"] = recordRemainingBotRequests(t, actual["bot.txt"])
	if long.Enabled() || *recordAs != "" {
		maps.Copy(actual, probeInterface(t))
		effects, metrics := probeEnvVars(t, actual["commands.txt"])
		actual["variables.txt"] = effects
		maps.Copy(actual["metrics.txt"], metrics)
	}
	if *recordAs != "" {
		recordInterface(t, actual)
	}
	for _, p := range listingKinds() {
		t.Run(p.file, func(t *testing.T) {
			if actual[p.file] == nil {
				long.Only(t, "it needs hundreds of logins and processes, and waits for a node's timeout")
			}
			recorded := readListing(t, previousRelease().interfacePath(p.file))
			broken := findIncompatibilities(recorded, actual[p.file], p.isCompatible)
			for _, fault := range compareWithIntent(p.file, broken, intendedBreaks()) {
				t.Error(fault)
			}
		})
	}
}

// findIncompatibilities maps each entry of a release that is missing or has an incompatible type to a message.
func findIncompatibilities(release, actual listing, isCompatible func(recorded, current string) bool) map[string]string {
	broken := map[string]string{}
	for name, recorded := range release {
		current, ok := actual[name]
		switch {
		case !ok:
			broken[name] = name + " is gone"
		case !isCompatible(recorded, current):
			broken[name] = fmt.Sprintf("%s was %q and is %q", name, recorded, current)
		}
	}
	return broken
}

// isCompatibleJSONType reports whether the current types of a JSON field are a subset of its recorded types. There
// are two exceptions. A field that had values in the recording is incompatible if it is now always null. A field that
// was always null in the recording may now have any type.
func isCompatibleJSONType(recorded, current string) bool {
	if recorded == "null" {
		return true
	}
	before, now := strings.Split(recorded, "|"), strings.Split(current, "|")
	for _, typ := range now {
		if !slices.Contains(before, typ) {
			return false
		}
	}
	return current != "null"
}

// isCompatibleUsage reports whether the usage string of a slash command is compatible with the recorded one.
// Placeholders may be renamed. Literal keywords, which are in lower case, must remain, and a command that took
// arguments must still take some.
func isCompatibleUsage(recorded, current string) bool {
	if recorded == noArguments {
		return true
	}
	words := regexp.MustCompile(`\b[a-z]+\b`)
	for _, word := range words.FindAllString(recorded, -1) {
		if !slices.Contains(words.FindAllString(current, -1), word) {
			return false
		}
	}
	return current != noArguments
}

// isCompatibleSetting reports whether a setting has the same unit and at least its recorded range. It ignores the
// default, because a new cluster may start with a different one. The tests of recorded data check the defaults of
// existing clusters.
func isCompatibleSetting(recorded, current string) bool {
	unitBefore, minBefore, maxBefore := parseSettingBounds(recorded)
	unit, min, max := parseSettingBounds(current)
	return unit == unitBefore && min <= minBefore && max >= maxBefore
}

// parseSettingBounds parses a setting's type, such as "duration from 3s to 10m, default 10s".
func parseSettingBounds(typ string) (unit string, min, max float64) {
	words := strings.Fields(strings.Replace(typ, ",", "", 1))
	if len(words) != 7 {
		panic("not the type of a setting: " + typ)
	}
	return words[0], parseNumberOrDuration(words[2]), parseNumberOrDuration(words[4])
}

// parseNumberOrDuration parses a value such as 1000, 10s or 1d12h. It returns durations in seconds.
func parseNumberOrDuration(s string) (sum float64) {
	units := map[string]float64{"": 1, "us": 1e-6, "ms": 1e-3, "s": 1, "m": 60, "h": 3600, "d": 86400}
	for _, m := range regexp.MustCompile(`(\d+)([a-z]*)`).FindAllStringSubmatch(s, -1) {
		n, _ := strconv.ParseFloat(m[1], 64)
		sum += n * units[m[2]]
	}
	return sum
}

// recordInterface writes the listings of a new release. It refuses to overwrite existing listings.
func recordInterface(t *testing.T, actual map[string]listing) {
	t.Helper()
	dir := filepath.Join("testdata", *recordAs, "interface")
	if _, err := os.Stat(dir); err == nil {
		t.Fatalf("%s exists: a release is recorded once", dir)
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	for _, p := range listingKinds() {
		if err := os.WriteFile(filepath.Join(dir, p.file), actual[p.file].format(), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// format returns the sorted entries, one per line, with the type in a second column.
func (l listing) format() []byte {
	const maxWidth = 60 // A longer name does not widen the column for the other lines.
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

// readListing parses a file that contains the output of listing.format.
func readListing(t *testing.T, path string) listing {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	l := listing{}
	for line := range strings.Lines(string(data)) {
		name, typ, ok := strings.Cut(strings.TrimSpace(line), "  ")
		if !ok {
			t.Fatalf("%s: no type in %q", path, line)
		}
		l[name] = strings.TrimSpace(typ)
	}
	return l
}

func TestIncompatibleInterfaceChangesAreDetected(t *testing.T) {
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
		p := listingKinds()[slices.IndexFunc(listingKinds(), func(p listingKind) bool { return p.file == c.part })]
		if broken := findIncompatibilities(listing{"x": c.was}, listing{"x": c.is}, p.isCompatible); (len(broken) == 0) != c.ok {
			t.Errorf("%s: from %q to %q: %q", c.part, c.was, c.is, broken)
		}
	}
	if broken := findIncompatibilities(listing{"a": "text"}, listing{"b": "text"}, func(_, _ string) bool { return true }); len(broken) != 1 {
		t.Errorf("an entry that is gone: %q", broken)
	}
}
