package rig

import (
	"context"
	"fmt"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"testing"

	"moniker/test/support/sources"
)

// Moniker is the import path of the moniker command.
const Moniker = "moniker/cmd/moniker"

// Unoptimized is a flag of go build that almost halves the time to compile this module. It is for
// copies of the product whose packages are not in the build cache, and whose speed does not matter.
const Unoptimized = "-gcflags=moniker/...=-N -l -dwarf=false"

// Build compiles a main package into an executable file, passing the flags to go build. The working directory must be
// inside the module. The executable has no debug information, because including it doubles the link time.
func Build(ctx context.Context, file, pkg string, flags ...string) error {
	return BuildIn(ctx, ".", file, pkg, flags...)
}

// BuildIn compiles a main package of the module that contains dir. Relative paths begin at dir.
func BuildIn(ctx context.Context, dir, file, pkg string, flags ...string) error {
	args := slices.Concat([]string{"build", "-C", dir, "-buildvcs=false", "-ldflags=-s", "-o", file}, flags, []string{pkg})
	if out, err := exec.CommandContext(ctx, "go", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("build %s: %w\n%s", pkg, err, out)
	}
	return nil
}

// BuildForTest builds a program for one test and returns its path. A change to the program's sources invalidates the
// cached test result.
func BuildForTest(t testing.TB, pkg string) string {
	t.Helper()
	sources.Depend(t, pkg)
	file := filepath.Join(t.TempDir(), path.Base(pkg))
	if err := Build(t.Context(), file, pkg); err != nil {
		t.Fatal(err)
	}
	return file
}
