package main

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"moniker/test/chaos/record"
	"moniker/test/chaos/report"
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
	if exit := exitStatus(run, findings, inconclusive); exit != exitViolated {
		t.Errorf("exit status %d", exit)
	}
}

func TestUncheckedInvariantMakesRunInconclusive(t *testing.T) {
	run := &record.Run{}
	findings, inconclusive := checkRun(run, "")
	if exit := exitStatus(run, findings, inconclusive); exit != exitInvalid || !strings.Contains(inconclusive.Error(), "One log, one state") {
		t.Errorf("exit status %d: %v", exit, inconclusive)
	}
}

func TestInconclusiveRunFailsOnlyIfStrictOrWithoutRequiredFault(t *testing.T) {
	invisible := record.Fault{Kind: "disk-hang", Node: []string{"n1"}, From: time.Second, To: 2 * time.Second}
	failed, confirmed := record.Fault{Kind: "join", Effect: record.NoEffect}, record.Fault{Kind: "join", Effect: record.Confirmed}
	for name, c := range map[string]struct {
		run  record.Run
		want int
	}{
		"any seed":               {record.Run{Faults: []record.Fault{invisible, failed}}, exitOK},
		"strict":                 {record.Run{Faults: []record.Fault{invisible}, Strict: true}, exitInvalid},
		"required and invisible": {record.Run{Faults: []record.Fault{invisible}, Required: []string{"disk-hang"}}, exitOK},
		"required and repeated":  {record.Run{Faults: []record.Fault{failed, confirmed}, Required: []string{"join"}}, exitOK},
		"required and failed":    {record.Run{Faults: []record.Fault{failed, failed}, Required: []string{"join"}}, exitInvalid},
		"required and missing":   {record.Run{Required: []string{"join"}}, exitInvalid},
	} {
		_, inconclusive := checkRun(&c.run, "")
		if exit := exitStatus(&c.run, []report.Finding{{Undecided: true}}, inconclusive); exit != c.want || inconclusive == nil {
			t.Errorf("%s: exit status %d, want %d; inconclusive: %v", name, exit, c.want, inconclusive)
		}
	}
}

func TestEndOfRunShortensNoFault(t *testing.T) {
	s := &injector{rng: rand.New(rand.NewPCG(1, 1)), start: time.Now().Add(-time.Minute), end: time.Now()}
	for _, f := range allFaults() {
		if d := s.faultDuration(f); d < f.minDuration {
			t.Errorf("%s lasts %v, want at least %v", f.name, d, f.minDuration)
		}
	}
}

func TestVerdictLineAgreesWithExitStatus(t *testing.T) {
	for exit, want := range map[int]string{exitOK: "PASSED: ", exitViolated: "FAILED: ", exitInvalid: "NO VERDICT: "} {
		if got := describeVerdict(exit, 7); !strings.HasPrefix(got, want) || !strings.Contains(got, "7 faults") {
			t.Errorf("describeVerdict(%d, 7) = %q, want %q and the number of faults", exit, got, want)
		}
	}
}
