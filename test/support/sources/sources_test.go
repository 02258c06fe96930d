package sources_test

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"moniker/test/support/long"
)

// The test creates a module with a program, a package that only the program imports, and tests that import neither.
// Changing the package must invalidate the cached results of those tests.
func TestChangingSourceOfBinaryInvalidatesTestCache(t *testing.T) {
	long.Only(t, "it runs go test three times")
	own, err := os.ReadFile("sources.go")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	write := func(name, text string) {
		path, old := filepath.Join(dir, name), time.Now().Add(-time.Hour) // The go command does not cache a test that opens a recently modified file.
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644), os.Chtimes(path, old, old)); err != nil {
			t.Fatal(err)
		}
	}
	write("go.mod", "module m\ngo 1.27\n")
	write("sources/sources.go", string(own))
	write("program/main.go", `package main; import _ "m/part"; func main() {}`)
	write("part/part.go", `package part`)
	write("depend/a_test.go", `package a; import ("m/sources"; "testing"); func Test(t *testing.T) { sources.Depend(t, "m/program") }`)
	write("run/a_test.go", `package a; import ("m/sources"; "os"; "testing"); func Test(*testing.T) {}
		func TestMain(m *testing.M) { os.Exit(sources.Run(m, "m/program")) }`)
	wantCached := func(want int) {
		t.Helper()
		cmd := exec.Command("go", "test", "-vet=off", "./depend", "./run")
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "GOFLAGS=", "GOWORK=off")
		if out, err := cmd.CombinedOutput(); err != nil || strings.Count(string(out), "(cached)") != want {
			t.Fatalf("want %d results from the cache: %v\n%s", want, err, out)
		}
	}
	wantCached(0)
	wantCached(2)
	write("part/part.go", `package part // changed`)
	wantCached(0)
}
