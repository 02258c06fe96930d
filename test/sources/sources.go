// Package sources makes the result of a test depend on the sources of a program that it builds.
//
// The go command answers a test from its cache unless the test's own code has changed, or a file
// that the test process has opened. It does not see what a `go build` in the test reads.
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

// Depend makes the go command run the package's tests again after a change to the packages with
// these patterns, to those of this module that they import, or to go.mod.
//
// It works only while a test runs. Tests whose TestMain builds a program use Run.
func Depend(t testing.TB, patterns ...string) {
	t.Helper()
	paths, err := list(patterns)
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

// Run is m.Run with the effect of Depend, whichever tests are selected.
func Run(m *testing.M, patterns ...string) int {
	exit := m.Run()
	if err := addToLog(patterns); err != nil {
		fmt.Fprintln(os.Stderr, "cannot record the sources of the program:", err)
		return max(exit, 1)
	}
	return exit
}

// addToLog appends to the log from which the go command learns which files a test has opened.
// Package testing records nothing in it before and after m.Run.
func addToLog(patterns []string) error {
	name := flag.Lookup("test.testlogfile")
	if name == nil {
		return errors.New("package testing has no flag test.testlogfile")
	}
	if name.Value.String() == "" {
		return nil // the result will not be cached
	}
	paths, err := list(patterns)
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

// list returns go.mod, the folders of the packages and the files that they embed. A folder stands
// for the names, sizes and times of all its files, so a new file is a change, too.
func list(patterns []string) ([]string, error) {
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
