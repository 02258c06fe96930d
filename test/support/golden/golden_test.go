package golden

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// failureRecorder collects what a test would report.
type failureRecorder struct {
	testing.TB
	failure string
}

func (r *failureRecorder) Errorf(format string, args ...any) {
	r.failure += fmt.Sprintf(format, args...)
}

// check runs Check with the given value of -update, and returns its failure.
func check(t *testing.T, path, got string, updates bool) string {
	before := *update
	defer func() { *update = before }()
	*update = updates
	r := &failureRecorder{TB: t}
	Check(r, path, got)
	return r.failure
}

func TestFailureShowsOnlyTheDifferenceAndHowToUpdate(t *testing.T) {
	var stored strings.Builder
	for n := range 800 {
		fmt.Fprintln(&stored, "line", n)
	}
	path := filepath.Join(t.TempDir(), "story")
	if err := os.WriteFile(path, []byte(stored.String()), 0o644); err != nil {
		t.Fatal(err)
	}
	failure := check(t, path, strings.Replace(stored.String(), "line 400\n", "changed\n", 1), false)
	for _, want := range []string{path, "\n-line 400\n+changed\n", ".ci/run update"} {
		if !strings.Contains(failure, want) {
			t.Errorf("the failure lacks %q:\n%s", want, failure)
		}
	}
	if lines := strings.Count(failure, "\n"); lines > 20 {
		t.Errorf("the failure has %d lines for one changed line", lines)
	}
	if failure := check(t, path, stored.String(), false); failure != "" {
		t.Errorf("the stored text fails: %s", failure)
	}
}

func TestUpdateCreatesAndRewritesFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "story")
	for _, text := range []string{"first\n", "second\n"} {
		if check(t, path, text, false) == "" {
			t.Errorf("%q passes before the update", text)
		}
		if failure := check(t, path, text, true) + check(t, path, text, false); failure != "" {
			t.Errorf("%q fails with or after the update: %s", text, failure)
		}
	}
}
