package arch

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestOnlyPagesWithUpgradeStepsNameReleasesAndFeatureLevels(t *testing.T) {
	version := regexp.MustCompile(`[^.\d]0\.[1-9]\d*\.0\b|\s1\.\d+\.0\b|(?i:level)(\]\(\S+\))?\s\d`)
	withSteps := []string{"docs/CHANGELOG.md", "docs/upgrade-before-0.9.md"}
	for page, text := range loadDocIndex(t, os.DirFS("../.."), nil).pages {
		if found := version.FindString(text); found != "" && !slices.Contains(withSteps, page) {
			t.Errorf("%s has %q, which belongs in one of %q", page, found, withSteps)
		}
	}
}

// The README sums up the limits. In the manual a limit stands where the reader must plan for it, because a section of
// limits would collect those that nobody needs.
func TestOnlyReadmeHasSectionOfLimits(t *testing.T) {
	section := regexp.MustCompile(`(?m)^#+ (Limits|限制)$`)
	for page, text := range loadDocIndex(t, os.DirFS("../.."), nil).pages {
		if section.MatchString(text) && page != "README.md" {
			t.Errorf("%s has a section of limits", page)
		}
	}
}

func TestEachReleaseInChangelogHasStepsAndThenFeatures(t *testing.T) {
	changelog := loadDocIndex(t, os.DirFS("../.."), nil).pages["docs/CHANGELOG.md"]
	releases := strings.Split(changelog, "\n## ")[1:]
	part := regexp.MustCompile(`(?m)^### .*`)
	want := []string{"### Before you upgrade", "### What scripts may notice", "### Features", "### Fixes"}
	if len(releases) == 0 {
		t.Error("the changelog has no release")
	}
	for _, release := range releases {
		name, _, _ := strings.Cut(release, "\n")
		if got := part.FindAllString(release, -1); !slices.Equal(got, want) {
			t.Errorf("%s has the headings %q, want %q", name, got, want)
		}
	}
}

// Errors and the status quote headings of the manual, as in: see "A disk fills" in troubleshooting.md.
func TestProgramQuotesOnlyExistingHeadings(t *testing.T) {
	pages := loadDocIndex(t, os.DirFS("../.."), nil).pages
	quote := regexp.MustCompile(`"([A-Z][\w ]+)" in (?:docs/)?([a-z]+\.md)`)
	quotes := 0
	for _, f := range repoFiles(t) {
		for _, m := range quote.FindAllStringSubmatch(f.text, -1) {
			quotes++
			if !strings.Contains(pages["docs/"+m[2]], "# "+m[1]+"\n") {
				t.Errorf("%s refers to %s, which does not exist", f.path, m[0])
			}
		}
	}
	if quotes == 0 {
		t.Error("no file quotes a heading")
	}
}
