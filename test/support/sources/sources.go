// Package sources invalidates a test's cached result when the source of a program that the test builds has changed.
//
// The go command reuses a cached result unless the test's own code or a file opened by the test process has changed.
// It does not see the files read by a `go build` that the test runs.
package sources

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// Depend invalidates the calling package's cached test results whenever certain sources change. These sources are the
// packages that match patterns, their dependencies in this module, and go.mod.
//
// Depend works only while a test is running. A package that builds a program in TestMain must use Run instead.
func Depend(t testing.TB, patterns ...string) {
	t.Helper()
	paths, err := listSourcePaths(patterns)
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range paths {
		file, err := os.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		file.Close()
	}
}

// Run runs the tests and returns the exit code. It also makes the cached result depend on the packages that match
// patterns, whichever tests are selected.
func Run(m *testing.M, patterns ...string) int {
	exit := m.Run()
	if err := appendToTestLog(patterns); err != nil {
		fmt.Fprintln(os.Stderr, "cannot record the sources of the program:", err)
		return max(exit, 1)
	}
	return exit
}

// appendToTestLog adds the source paths to the log that tells the go command which files a test has opened. It writes
// the log directly, because package testing records file accesses only during m.Run.
func appendToTestLog(patterns []string) error {
	name := flag.Lookup("test.testlogfile")
	if name == nil {
		return errors.New("package testing has no flag test.testlogfile")
	}
	if name.Value.String() == "" {
		return nil // the result will not be cached
	}
	paths, err := listSourcePaths(patterns)
	if err != nil {
		return err
	}
	log, err := os.OpenFile(name.Value.String(), os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	_, err = log.WriteString("open " + strings.Join(paths, "\nopen ") + "\n")
	return errors.Join(err, log.Close())
}

// listSourcePaths returns the paths of go.mod, of the packages' directories and of their embedded files. For a
// directory, the go command hashes the names, sizes and modification times of all files, so a new file also counts as
// a change.
func listSourcePaths(patterns []string) ([]string, error) {
	const format = `{{if and .Module .Module.Main}}{{println .Module.GoMod}}{{println .Dir}}` +
		`{{range .EmbedFiles}}{{$.Dir}}/{{println .}}{{end}}{{end}}`
	var errs strings.Builder
	cmd := exec.Command("go", append([]string{"list", "-deps", "-f", format}, patterns...)...)
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w\n%s", err, &errs)
	}
	return strings.FieldsFunc(string(out), func(r rune) bool { return r == '\n' }), nil
}
