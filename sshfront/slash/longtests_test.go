package slash

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

// Two long tests fail for a command that they do not run. This test reads their source, so that the author of a new
// command learns that at once.
func TestLongTestsRunEveryCommand(t *testing.T) {
	for files, advice := range map[string]string{
		"test/e2e/commands_test.go":  `add a step such as {"/NAME", "a pattern of its answer"} to chatSteps in test/e2e/commands_test.go`,
		"test/compat/calls*_test.go": `add a line such as c.sendLines("bob", "/NAME") to recordChatCalls in test/compat/calls_test.go`,
	} {
		source := readRepoFiles(t, files)
		for _, cmd := range Commands() {
			if !regexp.MustCompile(`"/` + cmd.Name + `[ "]`).Match(source) {
				t.Errorf("a long test does not run /%s: %s", cmd.Name, advice)
			}
		}
	}
}

// readRepoFiles returns the joined contents of the files that match a pattern relative to the repository's root.
func readRepoFiles(t *testing.T, pattern string) (all []byte) {
	t.Helper()
	paths, err := filepath.Glob("../../" + pattern)
	if len(paths) == 0 {
		t.Fatalf("no file matches %s: %v", pattern, err)
	}
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, text...)
	}
	return all
}
