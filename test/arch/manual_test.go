package arch

import (
	"os"
	"regexp"
	"slices"
	"testing"
)

func TestOnlyUpgradePagesNameOldReleasesAndFeatureLevels(t *testing.T) {
	allowed := []string{"docs/upgrade.md", "docs/CHANGELOG.md", ".github/SECURITY.md"}
	oldVersion := regexp.MustCompile(`[^.\d]0\.[1-3]\.0\b|(?i:level)(\]\(\S+\))?\s\d`)
	for page, text := range loadDocIndex(t, os.DirFS("../.."), nil).pages {
		if found := oldVersion.FindString(text); found != "" && !slices.Contains(allowed, page) {
			t.Errorf("%s has %q, which belongs in docs/upgrade.md", page, found)
		}
	}
}
