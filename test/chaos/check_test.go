package main

import (
	"strings"
	"testing"

	"moniker/test/chaos/record"
)

// TestUnrecoveredRunViolatesOnlyRecoveryInvariant checks the record of a run in which one node did not recover. The
// nodes' data directories were never read, and the failed node still has an open session.
func TestUnrecoveredRunViolatesOnlyRecoveryInvariant(t *testing.T) {
	run := &record.Run{End: record.FinalState{NotRecovered: "n2 reaches no leader", Sessions: map[string]int{"n2": 1}}}
	findings, inconclusive := checkRun(run, "")
	var broken, unchecked []string
	for _, f := range findings {
		switch line := formatFinding(f); {
		case strings.HasPrefix(line, "BROKEN"):
			broken = append(broken, line)
		case strings.HasPrefix(line, "UNCHECKED"):
			unchecked = append(unchecked, f.Law)
		}
	}
	if len(broken) != 1 || !strings.Contains(broken[0], "It comes back") || !strings.Contains(broken[0], "n2 reaches no leader") {
		t.Errorf("broken: %q", broken)
	}
	if got, want := strings.Join(unchecked, "; "),
		"Exactly once; Acknowledged is kept; History is kept; Nothing erased comes back; Status is true; The log covers what is applied; One log, one state; One configuration; Everything is bounded"; got != want {
		t.Errorf("unchecked: %s", got)
	}
	if exit := exitStatus(findings, inconclusive); exit != exitViolated {
		t.Errorf("exit status %d", exit)
	}
}

func TestUncheckedInvariantMakesRunInconclusive(t *testing.T) {
	findings, inconclusive := checkRun(&record.Run{}, "")
	if exit := exitStatus(findings, inconclusive); exit != exitInvalid || !strings.Contains(inconclusive.Error(), "One log, one state") {
		t.Errorf("exit status %d: %v", exit, inconclusive)
	}
}
