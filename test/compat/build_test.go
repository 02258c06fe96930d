package compat

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"sync"
	"testing"

	"moniker/test/support/long"
	"moniker/test/support/rig"
)

// buildMu is held while a release is built, so that parallel tests do not build it twice.
var buildMu sync.Mutex

// requireReleaseBinaries skips the test unless long tests are enabled. Every test that runs the binary of a release
// calls it.
func requireReleaseBinaries(t *testing.T) {
	t.Helper()
	long.Only(t, "it builds releases from the history of this repository")
}

// buildRelease returns the path of a release's binary. It builds the binary from the git history once per machine.
// For the release that is being recorded, the -program flag can supply the binary.
func buildRelease(t *testing.T, r release) string {
	t.Helper()
	if r.name == *recordAs && *programFlag != "" {
		return *programFlag
	}
	return buildFromHistory(t, r, releasedProgram{pkg: "./cmd/moniker"})
}

// buildPreviousRelease returns the path of the previous release's binary.
func buildPreviousRelease(t *testing.T) string {
	t.Helper()
	return buildRelease(t, previousRelease())
}

// readReleasedFile returns a file of a release that has been built. path is relative to the top of the repository.
func readReleasedFile(t *testing.T, r release, path string) string {
	t.Helper()
	text, err := exec.Command("git", "show", r.commit+":"+path).Output()
	must(t, err)
	return string(text)
}

// releasedProgram is a main package in the source of a release.
type releasedProgram struct {
	pkg    string
	patch  string // shell command that changes the source before the build; may be empty
	suffix string // distinguishes the cached binary from the release's other binaries, so it must change with patch
}

// buildFromHistory returns the path of a program's binary, which it builds once per machine.
func buildFromHistory(t *testing.T, r release, p releasedProgram) string {
	t.Helper()
	if exec.Command("git", "cat-file", "-e", r.commit+"^{commit}").Run() != nil {
		rig.SkipUnavailable(t, "this checkout has no history that reaches "+r.commit+"; git fetch --unshallow --tags brings it")
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		cache = t.TempDir()
	}
	cache = filepath.Join(cache, "moniker-releases")
	built := filepath.Join(cache, r.commit+"-"+runtime.Version()+"-"+runtime.GOARCH+p.suffix)
	if _, err := os.Stat(built); err == nil {
		return built
	}
	buildMu.Lock()
	defer buildMu.Unlock()
	if _, err := os.Stat(built); err == nil {
		return built
	}
	if err := os.MkdirAll(cache, 0o755); err != nil {
		t.Fatal(err)
	}
	work, err := os.MkdirTemp(cache, "build-")
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(work)
	const script = `git -C ../.. archive "$1" | tar -x -C "$2" && cd "$2" && eval "$4" && go build -buildvcs=false "$3" -ldflags=-s -o program "$5"`
	if out, err := exec.Command("bash", "-o", "pipefail", "-c", script, "build", r.commit, work, rig.Unoptimized, p.patch, p.pkg).CombinedOutput(); err != nil {
		t.Fatalf("build %s: %v\n%s", r.name, err, out)
	}
	if err := os.Rename(filepath.Join(work, "program"), built); err != nil {
		t.Fatal(err)
	}
	return built
}
