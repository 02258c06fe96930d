package app

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

func TestUntaggedBuildReportsDevVersionOfNextRelease(t *testing.T) {
	dev := "v" + comingRelease + "-dev"
	for stamped, want := range map[string]string{
		"":                                   dev,
		"(devel)":                            dev,
		"v0.0.0-20261225120000-54d71fb01234": dev + ".20261225120000+54d71fb",
		"v0.2.1-0.20261225120000-54d71fb01234+dirty": dev + ".20261225120000+54d71fb.dirty",
		"v0.3.0":      "v0.3.0",
		"v0.3.0-rc.1": "v0.3.0-rc.1",
	} {
		if got := versionFromBuildStamp(stamped); got != want {
			t.Errorf("a build that is stamped %q is %s, want %s", stamped, got, want)
		}
	}
	if line := versionLine(); !strings.HasPrefix(line, "moniker "+dev) { // test binaries have no version stamp
		t.Errorf("--version prints %s", line)
	}
}

func TestChangelogBeginsWithNextRelease(t *testing.T) {
	text, err := os.ReadFile("../../../docs/CHANGELOG.md")
	if err != nil {
		t.Fatal(err)
	}
	if first := regexp.MustCompile(`(?m)^## \S+`).Find(text); string(first) != "## "+comingRelease {
		t.Errorf("the first section is %q, and the coming release %s", first, comingRelease)
	}
}
