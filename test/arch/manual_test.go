package arch

import (
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestPagesBeginWithCommandAndEndWithLimits(t *testing.T) {
	for page, text := range loadDocIndex(t, os.DirFS("../.."), nil).pages {
		if path.Dir(page) != "docs" || path.Base(page) == "CHANGELOG.md" {
			continue
		}
		sections := strings.Split(text, "\n## ")
		if !strings.HasPrefix(fencedCodeBlock.FindString(sections[0]), "```sh\n") {
			t.Errorf("%s has no sh block before its first section", page)
		}
		last, _, _ := strings.Cut(sections[len(sections)-1], "\n")
		if last != "Limits" && last != "限制" {
			t.Errorf("%s ends with %q, and not with its limits", page, last)
		}
	}
}

func TestOnlyUpgradePagesNameOldReleasesAndFeatureLevels(t *testing.T) {
	allowed := []string{"docs/upgrade.md", "docs/CHANGELOG.md", ".github/SECURITY.md"}
	oldVersion := regexp.MustCompile(`[^.\d]0\.[1-3]\.0\b|(?i:level)(\]\(\S+\))?\s\d`)
	for page, text := range loadDocIndex(t, os.DirFS("../.."), nil).pages {
		if found := oldVersion.FindString(text); found != "" && !slices.Contains(allowed, page) {
			t.Errorf("%s has %q, which belongs in docs/upgrade.md", page, found)
		}
	}
}
