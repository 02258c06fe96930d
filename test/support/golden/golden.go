// Package golden compares the output of a test with a file, and rewrites the file if the tests run with -update.
//
// .ci/run update finds such a test by its name, which must contain "Golden" or "Reference".
package golden

import (
	"errors"
	"flag"
	"io/fs"
	"os"
	"testing"

	"github.com/rogpeppe/go-internal/diff"
)

var update = flag.Bool("update", false, "rewrite the golden files that differ")

// Check fails the test and prints the lines that differ, unless the file contains exactly got. A missing file counts as
// empty. With -update, Check writes the file instead of failing.
func Check(t testing.TB, path, got string) {
	t.Helper()
	stored, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.Fatal(err)
	}
	if got == string(stored) {
		return
	}
	if !*update {
		t.Errorf("%s differs from the test's output:\n%s\nIf the lines with + are right, run .ci/run update, or this test with -update.",
			path, Diff(string(stored), got))
		return
	}
	if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
		t.Fatal(err)
	}
}

// Diff returns a unified diff from want to got, or "" if they are equal.
func Diff(want, got string) string {
	return string(diff.Diff("want", []byte(want), "got", []byte(got)))
}
