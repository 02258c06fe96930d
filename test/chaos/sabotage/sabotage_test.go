package sabotage

import (
	"os/exec"
	"path/filepath"
	"testing"

	"moniker/test/sources"
)

// TestEveryBugFitsTheProduct checks that the replaced text still exists and that the modified
// product builds. Whether a run detects the bug is tested by go run ./test/chaos -prove.
func TestEveryBugFitsTheProduct(t *testing.T) {
	sources.Depend(t, "moniker/test/chaos/node")
	for _, s := range All() {
		t.Run(s.Name, func(t *testing.T) {
			path, err := s.Overlay(t.TempDir())
			if err != nil {
				t.Fatal(err)
			}
			build := exec.Command("go", "build", "-overlay", path)
			for _, r := range s.replacements {
				build.Args = append(build.Args, product+"/"+filepath.Dir(r.file))
			}
			if said, err := build.CombinedOutput(); err != nil {
				t.Errorf("%v\n%s", err, said)
			}
			if len(s.Laws) == 0 || s.Duration == 0 || len(s.replacements) == 0 {
				t.Error("the bug replaces nothing, or no law must detect it")
			}
		})
	}
}
