package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"moniker/test/chaos/report"
	"moniker/test/chaos/sabotage"
)

// runPlantedBugs runs every planted bug under the faults that expose it. It prints which invariant detected each bug,
// and after how long. The exit status is 1 if a bug was not detected.
func runPlantedBugs(ctx context.Context, o options) (int, error) {
	exit := exitOK
	var table []string
	for _, s := range sabotage.All() {
		if ctx.Err() != nil {
			return exitInvalid, ctx.Err()
		}
		one := o
		one.sabotage, one.faults, one.duration, one.quick, one.clients = s.Name, s.Faults, s.Duration, !s.LongFaults, max(o.clients, s.Clients, 24)
		if o.out != "" {
			one.out = filepath.Join(o.out, s.Name)
		}
		began := time.Now()
		c := &harness{options: one}
		_, err := c.execute(ctx)
		line := fmt.Sprintf("%-14s %-18s %5.0f s  %s", s.Name, "NOT DETECTED", time.Since(began).Seconds(), s.Summary)
		by := invariantsThatDetectedBug(s, c.findings)
		switch {
		case len(by) > 0:
			line = strings.Replace(line, "NOT DETECTED", "detected", 1) + "\n               by " + strings.Join(by, ", ")
		case err != nil:
			if errors.Is(err, errNoVerdict) {
				line = strings.Replace(line, "NOT DETECTED", "NO VERDICT  ", 1)
			}
			line += "\n               " + err.Error()
			exit = exitViolated
		default:
			exit = exitViolated
		}
		table = append(table, line)
		fmt.Println(line)
	}
	fmt.Println("\n" + strings.Join(table, "\n"))
	return exit, nil
}

// invariantsThatDetectedBug returns the invariants that detected a planted bug. An invariant detects the bug if it was
// violated and the bug is expected to violate it. Unexpected violations are omitted, because they may have another
// cause. Invariants that could not be checked for lack of data are also omitted.
func invariantsThatDetectedBug(s sabotage.Bug, findings []report.Finding) []string {
	var invariants []string
	for _, f := range findings {
		if f.Broken() && slices.Contains(s.Invariants, f.Law) {
			invariants = append(invariants, f.Law)
		}
	}
	return invariants
}
