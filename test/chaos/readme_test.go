package main

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"moniker/test/chaos/record"
)

// TestReadmeShowsLinesOfTheVerdict judges an empty record, because these lines are the same in each run in which their
// invariants hold.
func TestReadmeShowsLinesOfTheVerdict(t *testing.T) {
	readme, err := os.ReadFile("../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	m := regexp.MustCompile("(?m)^go run \\./test/chaos +#.*\n```\n[^`]*```\n((?:.+\n){3})```").FindSubmatch(readme)
	if m == nil {
		t.Fatal("README.md does not show go run ./test/chaos without arguments, followed by three lines of its verdict")
	}
	findings, _ := checkRun(&record.Run{}, "")
	var printed []string
	for _, f := range findings {
		printed = append(printed, formatFinding(f)+"\n")
	}
	for line := range strings.Lines(string(m[1])) {
		if !slices.Contains(printed, line) {
			t.Errorf("README.md shows %q, but chaos prints\n%s", line, strings.Join(printed, ""))
		}
	}
}
