package linear

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// Finding is an error that a checker found, or the reason why a run is inconclusive.
type Finding struct {
	By   string // name of the checker
	Name string // the nickname, if the finding concerns one
	What string
	Draw func(path string) error // draws a picture with porcupine; may be nil

	Undecided bool // porcupine reached its time limit, so nothing is known about this name
}

func (f Finding) String() string { return f.By + ": " + f.What }

// checkTime is porcupine's time limit for one name.
const checkTime = 20 * time.Second

// Check runs all checkers on a history.
func Check(h *History) []Finding {
	found := checkWithoutSearch(h)
	if h.Complete {
		found = append(found, checkNames(h, checkTime)...)
	}
	return found
}

// checkWithoutSearch runs all checkers except porcupine, whose search can take checkTime for each name.
func checkWithoutSearch(h *History) []Finding {
	var found []Finding
	for _, b := range h.Problems {
		found = append(found, Finding{By: "finish", What: b})
	}
	found = append(found, checkProgress(h)...)
	found = append(found, checkConfigurations(h)...)
	found = append(found, checkIndexes(h)...)
	found = append(found, checkElections(h)...)
	found = append(found, checkStatus(h)...)
	if !h.Complete {
		return append(found, Finding{By: "finish", What: "the run did not come to its end"})
	}
	found = append(found, checkRoom(h)...)
	found = append(found, checkArchives(h)...)
	found = append(found, checkTokens(h)...)
	found = append(found, checkExpiry(h)...)
	return append(found, checkEffort(h)...)
}

// Write writes the findings, the history, the pictures and the nodes' logs to dir.
func Write(dir string, h *History, found []Finding) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	text := ""
	for i, f := range found {
		text += f.String() + "\n"
		if f.Draw == nil {
			continue
		}
		path := filepath.Join(dir, fmt.Sprintf("%d-%s.html", i, f.Name))
		if err := f.Draw(path); err != nil {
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

// checkers returns the names of the checkers that found something, sorted.
func checkers(found []Finding) []string {
	var by []string
	for _, f := range found {
		by = append(by, f.By)
	}
	slices.SortFunc(by, cmp.Compare[string])
	return slices.Compact(by)
}
