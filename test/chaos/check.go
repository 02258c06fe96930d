package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"moniker/sshfront/text/render"
	"moniker/test/chaos/record"
	"moniker/test/chaos/report"
	"moniker/test/chaos/verdict"
)

// errNoVerdict means that the invariants were not checked.
var errNoVerdict = errors.New("there is no verdict")

// noVerdict returns the error of a run that ends before the invariants are checked.
func noVerdict(reason string, cause error) error {
	return fmt.Errorf("%w, because %s. No invariant was checked.\nThe cause: %w", errNoVerdict, reason, cause)
}

// checkRun checks a run against all invariants. It returns a non-nil error if the run is inconclusive, for example
// because it had too little traffic or an invariant could not be decided or checked.
func checkRun(run *record.Run, artifacts string) (findings []report.Finding, inconclusive error) {
	inconclusive = verdict.CheckConclusive(run)
	findings = verdict.CheckInvariants(run, artifacts)
	for _, f := range findings {
		if f.Undecided || f.Unchecked {
			inconclusive = errors.Join(inconclusive, fmt.Errorf("%s: %s", f.Law, f.What))
		}
	}
	return findings, inconclusive
}

// exitStatus returns the exit status for the results of checkRun. Chance can make a run inconclusive, so that fails
// only a strict run. It explains neither missing data nor a missing required fault, which the injector repeats.
func exitStatus(run *record.Run, findings []report.Finding, inconclusive error) int {
	switch {
	case slices.ContainsFunc(findings, report.Finding.Broken):
		return exitViolated
	case slices.ContainsFunc(findings, func(f report.Finding) bool { return f.Unchecked }), verdict.CheckRequiredFaults(run) != nil:
		return exitInvalid
	case run.Strict && inconclusive != nil:
		return exitInvalid
	}
	return exitOK
}

// describeVerdict returns the line that sums up a run with the given exit status and number of faults.
func describeVerdict(exit, faults int) string {
	run := "in a run with " + render.Plural(faults, "fault")
	switch exit {
	case exitOK:
		return "PASSED: no invariant was broken " + run
	case exitViolated:
		return "FAILED: an invariant was broken " + run
	}
	return "NO VERDICT: no invariant was broken " + run + ", but the run has not checked all that it should"
}

// checkRecordedRun loads the record of an earlier run, checks it again and rewrites its report.
func checkRecordedRun(path string) (int, error) {
	f, err := os.Open(path)
	if err != nil {
		return exitInvalid, noVerdict("the record cannot be opened", err)
	}
	defer f.Close()
	run, err := record.Parse(f)
	if err != nil {
		return exitInvalid, noVerdict("the record cannot be read", err)
	}
	dir := filepath.Dir(path)
	findings, inconclusive := checkRun(run, dir)
	for _, f := range findings {
		fmt.Println(formatFinding(f))
	}
	if inconclusive != nil {
		fmt.Println("This run is inconclusive:", inconclusive)
	}
	exit := exitStatus(run, findings, inconclusive)
	fmt.Println(describeVerdict(exit, len(run.Faults)))
	return exit, writeReport(dir, run, findings, inconclusive)
}

// writeReport writes the HTML page into the run's report directory.
func writeReport(dir string, run *record.Run, findings []report.Finding, inconclusive error) error {
	p := report.Page{Run: run, Findings: findings, Inconclusive: inconclusive}
	logs, _ := os.ReadDir(filepath.Join(dir, "logs"))
	for _, l := range logs {
		if l.Type().IsRegular() {
			p.Logs = append(p.Logs, "logs/"+l.Name())
		}
	}
	return writeFile(filepath.Join(dir, "index.html"), p.Write)
}

func writeFile(path string, write func(io.Writer) error) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	return errors.Join(write(f), f.Close())
}
