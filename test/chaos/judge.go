package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"moniker/test/chaos/record"
	"moniker/test/chaos/report"
	"moniker/test/chaos/verdict"
)

// judgeRun judges a run by all laws. inconclusive is not nil if the run had too little traffic or
// a law could not be decided or checked.
func judgeRun(run *record.Run, artifacts string) (findings []report.Finding, inconclusive error) {
	inconclusive = verdict.Enough(run)
	findings = verdict.Judge(run, artifacts)
	for _, f := range findings {
		if f.Undecided || f.Unchecked {
			inconclusive = errors.Join(inconclusive, fmt.Errorf("%s: %s", f.Law, f.What))
		}
	}
	return findings, inconclusive
}

// exitStatus returns the exit status for a judged run.
func exitStatus(findings []report.Finding, inconclusive error) int {
	switch {
	case slices.ContainsFunc(findings, report.Finding.Broken):
		return exitBroken
	case inconclusive != nil:
		return exitInvalid
	}
	return exitHeld
}

// rejudge judges a recorded run again and rewrites its report.
func rejudge(path string) (int, error) {
	f, err := os.Open(path)
	if err != nil {
		return exitInvalid, err
	}
	defer f.Close()
	run, err := record.Parse(f)
	if err != nil {
		return exitInvalid, err
	}
	dir := filepath.Dir(path)
	findings, inconclusive := judgeRun(run, dir)
	for _, f := range findings {
		fmt.Println(findingLine(f))
	}
	if inconclusive != nil {
		fmt.Println("This run is inconclusive:", inconclusive)
	}
	return exitStatus(findings, inconclusive), writeReport(dir, run, findings, inconclusive)
}

// writeReport writes the HTML page into the run's folder.
func writeReport(dir string, run *record.Run, findings []report.Finding, inconclusive error) error {
	p := report.Page{Run: run, Findings: findings, Inconclusive: inconclusive}
	logs, _ := filepath.Glob(filepath.Join(dir, "logs", "*"))
	for _, l := range logs {
		if info, err := os.Stat(l); err == nil && info.Mode().IsRegular() {
			p.Logs = append(p.Logs, "logs/"+filepath.Base(l))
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
