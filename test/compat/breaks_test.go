package compat

import (
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
)

// intendedBreak is an entry of the previous release's interface that the coming release removes or changes on purpose.
type intendedBreak struct {
	file, entry string // the listing, and the name of the entry in it
	named       string // the text by which the changelog names the break
}

// intendedBreaks returns all breaks of the coming release. Recording that release empties the list.
func intendedBreaks() []intendedBreak {
	return []intendedBreak{
		{"calls.txt", "ssh HOST admin message delete caroline -o json", "`admin message delete`"},
		{"calls.txt", "ssh HOST admin message delete bob --room #lobby -o json", "`admin message delete`"},
		{"calls.txt", "ssh HOST send --call --json @cora please answer", "`send --call`"},
		{"calls.txt", "ssh HOST send --call --json pager the disk is full", "`send --call`"},
		{"calls.txt", "ssh HOST send --call pager a second call", "`send --call`"},
		{"calls.txt", "ssh HOST send --call silent no phone rings", "`send --call`"},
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

// sectionBefore returns the part of a changelog from the heading of its first release up to the heading of the named
// one.
func sectionBefore(changelog, version string) string {
	newer, _, found := strings.Cut(changelog, "\n## "+version+" ")
	if !found {
		return ""
	}
	_, section, _ := strings.Cut(newer, "\n## ")
	return section
}

func TestChangelogNamesEachIntendedBreak(t *testing.T) {
	changelog, err := os.ReadFile("../../docs/CHANGELOG.md")
	must(t, err)
	previous := previousRelease()
	section := strings.Join(strings.Fields(sectionBefore(string(changelog), previous.name)), " ")
	for _, b := range intendedBreaks() {
		if _, recorded := readListing(t, previous.interfacePath(b.file))[b.entry]; !recorded {
			t.Errorf("%s of %s has no entry %q", b.file, previous.name, b.entry)
		}
		if b.named == "" || !strings.Contains(section, b.named) {
			t.Errorf("the changelog's section for the release after %s does not name %q", previous.name, b.named)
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

func TestOnlySectionOfComingReleaseCanNameBreak(t *testing.T) {
	const changelog = "# Changelog\nterms\n## 1.1.0 - unreleased\nnew\n## 1.0.0 - 2027-01-05\nold\n"
	for previous, want := range map[string]string{"1.0.0": "1.1.0 - unreleased\nnew", "1.1.0": "", "0.9.0": ""} {
		if got := sectionBefore(changelog, previous); got != want {
			t.Errorf("the section before %s is %q, want %q", previous, got, want)
		}
	}
}
