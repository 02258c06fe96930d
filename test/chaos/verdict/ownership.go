package verdict

import (
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/anishathalye/porcupine"

	"moniker/test/chaos/record"
)

const (
	searchTimeout    = time.Minute      // time limit for checking all nicknames against one rule set
	visualizeTimeout = 10 * time.Second // time limit for each visualization
	picturesMax      = 4
)

// ownershipResults holds the result for every nickname under each rule set.
type ownershipResults struct {
	names   map[string][]*step
	run     *record.Run
	results map[ruleSet]map[string]searchResult
}

// searchResult is the result of checking the history of one nickname.
type searchResult struct {
	outcome    searchOutcome
	failedStep *step // the step at which the history became illegal or the search gave up
	picture    string
}

// checkOwnership checks every nickname against all rules at once. A nickname that fails is then checked against each
// rule alone, to find out which rule it violates. Visualizations are written to artifactDir.
func checkOwnership(run *record.Run, artifactDir string) ownershipResults {
	c := newClusterClock(run)
	o := ownershipResults{names: stepsByName(run, c, holdIntervalsByNick(run, c)), run: run, results: map[ruleSet]map[string]searchResult{}}
	names := make([]string, 0, len(o.names))
	for name := range o.names {
		names = append(names, name)
	}
	slices.Sort(names)
	for _, r := range []ruleSet{allRules, noEarlyExpiry, noLateExpiry, ownerOnly} {
		left := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return o.satisfiesStricterRules(name, r) })
		o.results[r] = o.checkNames(left, r, artifactDir)
	}
	return o
}

// satisfiesStricterRules reports whether the nickname's history has already passed a check that included all the
// rules in r.
func (o ownershipResults) satisfiesStricterRules(name string, r ruleSet) bool {
	for stricter, results := range o.results {
		if stricter&r == r && results[name].outcome == legal {
			return true
		}
	}
	return false
}

// checkNames checks the histories of the nicknames against a rule set, in parallel.
func (o ownershipResults) checkNames(names []string, r ruleSet, artifactDir string) map[string]searchResult {
	until := time.Now().Add(searchTimeout)
	results := map[string]searchResult{}
	pictures := 0
	var mu sync.Mutex
	var all sync.WaitGroup
	next := make(chan string)
	for range min(runtime.GOMAXPROCS(0), len(names)) {
		all.Go(func() {
			for name := range next {
				s := linearizationSearch{model: nameModel{rules: r, run: o.run}, deadline: until, steps: o.names[name]}
				res := s.run()
				mu.Lock()
				draw := res.outcome == illegal && r != allRules && artifactDir != "" && pictures < picturesMax
				if draw {
					pictures++
				}
				mu.Unlock()
				if draw {
					res.picture = s.visualizeViolation(filepath.Join(artifactDir, "ownership-"+name+"-"+r.String()+".html"))
				}
				mu.Lock()
				results[name] = res
				mu.Unlock()
			}
		})
	}
	for _, name := range names {
		next <- name
	}
	close(next)
	all.Wait()
	return results
}

// nicksWithViolations returns the sorted nicknames whose history violates the rule set.
func (o ownershipResults) nicksWithViolations(r ruleSet) []string {
	return o.namesWithOutcome(r, illegal)
}
func (o ownershipResults) undecidedNames(r ruleSet) []string { return o.namesWithOutcome(r, undecided) }

func (o ownershipResults) namesWithOutcome(r ruleSet, what searchOutcome) []string {
	var names []string
	for name, res := range o.results[r] {
		if res.outcome == what {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

func (o ownershipResults) operationCount() (n int) {
	for _, list := range o.names {
		n += len(list)
	}
	return n
}

func (r ruleSet) String() string {
	switch r {
	case noEarlyExpiry:
		return "early"
	case noLateExpiry:
		return "late"
	case allRules:
		return "all"
	}
	return "one"
}

// visualizeViolation writes porcupine's visualization of the illegal part of the history. It returns the file's base
// name, or "" on failure.
func (s *linearizationSearch) visualizeViolation(path string) string {
	m := s.model.porcupineModel(s.partStates...)
	_, info := porcupine.CheckOperationsVerbose(m, porcupineOperations(s.violatingSteps()), visualizeTimeout)
	if porcupine.VisualizePath(m, info, path) != nil {
		return ""
	}
	return filepath.Base(path)
}

// violatingSteps returns the steps that lead up to the violation, starting from the last moment when no operation was
// in flight.
func (s *linearizationSearch) violatingSteps() []*step {
	var from time.Duration
	if s.partStart > 0 {
		from = s.stepEnds[s.partStart-1].at + 1
	}
	var part []*step
	for _, t := range s.steps {
		if t.start >= from && t.start <= s.stepEnds[s.brokenAt].at {
			part = append(part, t)
		}
	}
	return part
}

func porcupineOperations(steps []*step) []porcupine.Operation {
	history := make([]porcupine.Operation, 0, len(steps))
	for _, t := range steps {
		history = append(history, porcupine.Operation{ClientId: t.op.Client, Input: t, Call: int64(t.start), Return: int64(t.end)})
	}
	return history
}
