package linear

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
)

// Finding is an error that a checker found, or the reason why a run is inconclusive.
type Finding struct {
	Checker   string // name of the checker
	Name      string // the nickname, if the finding concerns one
	Message   string
	Visualize func(path string) error // writes porcupine's visualization; may be nil
	Class     Class
}

// Class says whether a finding proves a bug.
type Class byte

// A correct cluster never produces a Violation. It produces the other classes in rare runs.
const (
	Violation    Class = iota // an invariant of safety or progress is violated
	Undecided                 // porcupine gave up, so the result for a nickname is unknown
	Inconclusive              // the run had too little activity
)

func (f Finding) String() string { return f.Checker + ": " + f.Message }

// Check runs all checkers on a history.
func Check(h *History) []Finding {
	found := checkWithoutPorcupine(h)
	if h.Complete {
		found = append(found, checkOwnership(h)...)
	}
	return found
}

// checkWithoutPorcupine runs all checkers except porcupine, whose search can be slow.
func checkWithoutPorcupine(h *History) []Finding {
	var found []Finding
	for _, b := range h.Problems {
		found = append(found, Finding{Checker: "finish", Message: b})
	}
	found = append(found, checkProgress(h)...)
	found = append(found, checkConfigurations(h)...)
	found = append(found, checkIndexes(h)...)
	found = append(found, checkElections(h)...)
	found = append(found, checkStatus(h)...)
	if !h.Complete {
		return append(found, Finding{Checker: "finish", Message: "the run did not come to its end"})
	}
	found = append(found, checkRoom(h)...)
	found = append(found, checkArchives(h)...)
	found = append(found, checkTokens(h)...)
	found = append(found, checkExpiry(h)...)
	return append(found, checkActivity(h)...)
}

// WriteArtifacts writes the findings, the history, porcupine's visualizations and the nodes' logs to dir.
func WriteArtifacts(dir string, h *History, found []Finding) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	text := ""
	for i, f := range found {
		text += f.String() + "\n"
		if f.Visualize == nil {
			continue
		}
		path := filepath.Join(dir, fmt.Sprintf("%d-%s.html", i, f.Name))
		if err := f.Visualize(path); err != nil {
			return fmt.Errorf("draw %s: %w", f.Name, err)
		}
		text += "  see " + filepath.Base(path) + "\n"
	}
	if err := os.WriteFile(filepath.Join(dir, "found.txt"), []byte(text), 0o644); err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(dir, "nodes.log"), []byte(h.Log), 0o644); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "history.txt"), []byte(h.Text()), 0o644)
}

// failedCheckers returns the names of the checkers that found something, sorted.
func failedCheckers(found []Finding) []string {
	var by []string
	for _, f := range found {
		by = append(by, f.Checker)
	}
	slices.SortFunc(by, cmp.Compare[string])
	return slices.Compact(by)
}
