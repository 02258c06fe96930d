package rig

import (
	"context"
	"fmt"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"testing"

	"moniker/test/sources"
)

// Moniker is the package of the product's program.
const Moniker = "moniker/cmd/moniker"

// Unoptimized is a flag of go build that almost halves the time to compile this module. It is for
// copies of the product whose packages are not in the build cache, and whose speed does not matter.
const Unoptimized = "-gcflags=moniker/...=-N -l -dwarf=false"

// Build writes the program of a package to a file. flags are flags of go build. The working
// directory must be inside the module.
// The program has no debug information, because that doubles the time to link it.
func Build(ctx context.Context, file, pkg string, flags ...string) error {
	args := slices.Concat([]string{"build", "-buildvcs=false", "-ldflags=-s", "-o", file}, flags, []string{pkg})
	if out, err := exec.CommandContext(ctx, "go", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("build %s: %w\n%s", pkg, err, out)
	}
	return nil
}

// Program builds a program for one test and returns its path. The go command runs the test again
// after a change to the program's sources.
func Program(t testing.TB, pkg string) string {
	t.Helper()
	sources.Depend(t, pkg)
	file := filepath.Join(t.TempDir(), path.Base(pkg))
	if err := Build(t.Context(), file, pkg); err != nil {
		t.Fatal(err)
	}
	return file
}
