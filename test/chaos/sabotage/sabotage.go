// Package sabotage builds moniker with planted bugs, to test that a chaos run detects them. Each
// bug replaces one mechanism by a wrong one. The product has no switches for this. The compiler
// gets modified source files through go build -overlay.
//
// A replacement names the text that it replaces, which must occur exactly once in the file. When
// the product changes, the test of this package fails and the replacement has to be adapted.
package sabotage

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// Bug describes a deliberately planted bug and the chaos run that should detect it.
type Bug struct {
	Name       string
	Summary    string        // short description of the bug
	Faults     string        // the faults that expose the bug, as an argument of -faults
	Duration   time.Duration // length of a run that detects the bug
	Invariants []string      // at least one of these invariants must be reported as violated

	LongFaults bool          // the bug needs faults that outlast a lease, so -quick does not expose it
	Clients    int           // minimum number of clients, if the bug shows only rarely
	TTL, Grace time.Duration // lease settings that expose the bug; zero for the defaults

	replacements []replacement
}

// replacement replaces a piece of source text.
type replacement struct {
	file     string // path in the module; files of other modules cannot be replaced
	old, new string
}

const modulePath = "moniker"

// Find returns the bug with that name.
func Find(name string) (Bug, error) {
	all := All()
	i := slices.IndexFunc(all, func(s Bug) bool { return s.Name == name })
	if i < 0 {
		return Bug{}, fmt.Errorf("unknown planted bug %q; -list shows all", name)
	}
	return all[i], nil
}

// ModuleDir returns the top directory of moniker's source. The working directory must be inside the module.
func ModuleDir() (string, error) {
	dir, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", modulePath).Output()
	if err != nil {
		return "", fmt.Errorf("find the source of %s: %w", modulePath, err)
	}
	return strings.TrimSpace(string(dir)), nil
}

// Overlay writes the bug's modified copies of files in source into dir, together with a file for `go build -overlay`.
// It returns the path of the overlay file. For the zero Bug, the overlay adds only the test hooks.
func (s Bug) Overlay(source, dir string) (string, error) {
	replace := map[string]string{}
	for i, w := range slices.Concat(hooks(), s.replacements) {
		path, text, err := w.apply(source, replace)
		if err != nil {
			return "", fmt.Errorf("sabotage: %s: %w", s.Name, err)
		}
		to := filepath.Join(dir, fmt.Sprintf("%d-%s", i, filepath.Base(path)))
		if err := os.WriteFile(to, []byte(text), 0o600); err != nil {
			return "", err
		}
		replace[path] = to
	}
	data, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return "", err
	}
	path := filepath.Join(dir, "overlay.json")
	return path, os.WriteFile(path, data, 0o600)
}

// apply performs the replacement in memory, and returns the source file's path and its modified text. If an earlier
// replacement changed the same file, apply starts from the modified copy, which it looks up in the map by original
// path.
func (r replacement) apply(source string, replaced map[string]string) (path, text string, err error) {
	path = filepath.Join(source, r.file)
	from := path
	if to, ok := replaced[path]; ok {
		from = to
	}
	data, err := os.ReadFile(from)
	if err != nil {
		return "", "", err
	}
	if n := strings.Count(string(data), r.old); n != 1 {
		return "", "", fmt.Errorf("%s contains %q %d times instead of once: the mechanism has changed, so adapt the planted bug", r.file, r.old, n)
	}
	return path, strings.Replace(string(data), r.old, r.new, 1), nil
}
