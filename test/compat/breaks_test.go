package compat

import (
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
)

// harm is the kind of fault that justifies a breaking change. upgrade.md allows only these three kinds.
type harm int

const (
	wrongResult harm = iota + 1
	loss
	leak
)

// intendedBreak is an entry of the previous release's interface that the coming release removes or changes on purpose.
type intendedBreak struct {
	file, entry string // the listing, and the name of the entry in it
	named       string // the text by which the changelog's step names the break
	prevents    harm
}

// intendedBreaks returns all breaks of the coming release. Recording that release empties the list.
func intendedBreaks() []intendedBreak {
	return []intendedBreak{
		{"calls.txt", "ssh HOST admin message delete caroline -o json", "`admin message delete`", loss},
		{"calls.txt", "ssh HOST admin message delete bob --room #lobby -o json", "`admin message delete`", loss},
		{"calls.txt", "ssh HOST send --call --json @cora please answer", "`send --call`", wrongResult},
		{"calls.txt", "ssh HOST send --call --json pager the disk is full", "`send --call`", wrongResult},
		{"calls.txt", "ssh HOST send --call pager a second call", "`send --call`", wrongResult},
		{"calls.txt", "ssh HOST send --call silent no phone rings", "`send --call`", wrongResult},
	}
}

// compareWithIntent returns a message for each broken entry of a listing that is no intended break, and for each
// intended break whose entry is not broken. broken is a result of findIncompatibilities.
func compareWithIntent(file string, broken map[string]string, intended []intendedBreak) (faults []string) {
	unintended := maps.Clone(broken)
	for _, b := range intended {
		if b.file != file {
			continue
		}
		if _, isBroken := broken[b.entry]; !isBroken {
			faults = append(faults, b.entry+" is no break: delete it from intendedBreaks")
		}
		delete(unintended, b.entry)
	}
	return append(faults, slices.Sorted(maps.Values(unintended))...)
}

// stepsAfter returns the text under "Before you upgrade" in the changelog's first release, on one line. It returns ""
// if that release is the previous one, whose steps cannot name a later break.
func stepsAfter(changelog, previous string) string {
	_, releases, _ := strings.Cut(changelog, "\n## ")
	if strings.HasPrefix(releases, previous+" ") {
		return ""
	}
	first, _, _ := strings.Cut(releases, "\n## ")
	_, steps, _ := strings.Cut(first, "\n### Before you upgrade\n")
	steps, _, _ = strings.Cut(steps, "\n### ")
	return strings.Join(strings.Fields(steps), " ")
}

func TestEachIntendedBreakPreventsHarmAndHasStepInChangelog(t *testing.T) {
	changelog, err := os.ReadFile("../../docs/CHANGELOG.md")
	must(t, err)
	previous := previousRelease()
	steps := stepsAfter(string(changelog), previous.name)
	for _, b := range intendedBreaks() {
		if _, recorded := readListing(t, previous.interfacePath(b.file))[b.entry]; !recorded {
			t.Errorf("%s of %s has no entry %q", b.file, previous.name, b.entry)
		}
		if !slices.Contains([]harm{wrongResult, loss, leak}, b.prevents) {
			t.Errorf("the break of %q prevents no wrong result, loss or leak", b.entry)
		}
		if b.named == "" || !strings.Contains(steps, b.named) {
			t.Errorf("no step of the release after %s names %q in the changelog", previous.name, b.named)
		}
	}
}

func TestOnlyIntendedBreaksAreTolerated(t *testing.T) {
	intended := []intendedBreak{{file: "metrics.txt", entry: "a"}}
	for _, c := range []struct {
		file   string
		broken map[string]string
		want   []string
	}{
		{"metrics.txt", map[string]string{"a": "a is gone"}, nil},
		{"metrics.txt", map[string]string{"a": "a is gone", "b": "b is gone"}, []string{"b is gone"}},
		{"metrics.txt", nil, []string{"a is no break: delete it from intendedBreaks"}},
		{"chat.txt", map[string]string{"a": "a is gone"}, []string{"a is gone"}},
	} {
		if got := compareWithIntent(c.file, c.broken, intended); !slices.Equal(got, c.want) {
			t.Errorf("%s with the breaks %v has the faults %q, want %q", c.file, c.broken, got, c.want)
		}
	}
}

func TestOnlyStepsOfComingReleaseCanNameBreak(t *testing.T) {
	const (
		released  = "\n## 1.0.0 - 2027-01-05\n### Before you upgrade\nold step\n"
		withSteps = "\n## 1.1.0 - unreleased\nformats\n### Before you upgrade\nnew\nstep\n### Features\nfeature\n"
		noSteps   = "\n## 1.1.0 - unreleased\n### Features\nfeature\n"
	)
	for _, c := range []struct{ changelog, previous, want string }{
		{withSteps + released, "1.0.0", "new step"},
		{noSteps + released, "1.0.0", ""},
		{released, "1.0.0", ""},
		{released, "0.9.0", "old step"},
	} {
		if got := stepsAfter("# Changelog"+c.changelog, c.previous); got != c.want {
			t.Errorf("in %q, the steps after %s are %q, want %q", c.changelog, c.previous, got, c.want)
		}
	}
}
