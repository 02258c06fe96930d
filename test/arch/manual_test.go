package arch

import (
	"os"
	"regexp"
	"testing"
)

func TestOnlyChangelogNamesOldReleasesAndFeatureLevels(t *testing.T) {
	oldVersion := regexp.MustCompile(`[^.\d]0\.[1-6]\.0\b|(?i:level)(\]\(\S+\))?\s\d`)
	for page, text := range loadDocIndex(t, os.DirFS("../.."), nil).pages {
		if found := oldVersion.FindString(text); found != "" && page != "docs/CHANGELOG.md" {
			t.Errorf("%s has %q, which belongs in docs/CHANGELOG.md", page, found)
		}
	}
}
