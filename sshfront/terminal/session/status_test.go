package session

import (
	"strings"
	"testing"
)

func TestPromptShowsPlaceAtAnyWidth(t *testing.T) {
	for _, c := range []struct {
		title   string
		columns int
		want    string
	}{
		{"#dev", 40, "#dev alice> "},
		{"#dev", 39, "#dev> "},
		{"@bob", 1, "@bob> "},
		{"#project-alpha", 24, "#proj~lpha> "},
		{"#project-alpha", 8, "#pr~> "},
		{"@张伟的朋友们", 20, "@张~友们> "},
		{"#张伟的朋友们", 4, "#张~> "},
		{"#" + strings.Repeat("火", 20) + "锅", 40, "#火火火火~火火火锅> "},
	} {
		if got := formatPrompt(c.title, "alice", c.columns); got != c.want {
			t.Errorf("%s at %d columns: %q, want %q", c.title, c.columns, got, c.want)
		}
	}
}

func TestUnreadCountsKeepTheirFirstPlace(t *testing.T) {
	for cells, want := range map[int]string{
		29: "#operations 3>  @bob 1  #ab 2", 28: "#operations 3>  @bob 1 ...", 18: "#operations 3> ...", 14: "#ope~ns 3> ...",
	} {
		if got := fitUnreadCounts("#operations 3>  @bob 1  #ab 2", cells); got != want {
			t.Errorf("in %d cells: %q, want %q", cells, got, want)
		}
	}
}
