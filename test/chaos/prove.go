package main

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"moniker/test/chaos/report"
	"moniker/test/chaos/sabotage"
)

// prove runs every planted bug under the faults that expose it. It prints which law detected each
// bug, and after how long. The exit status is 1 if a bug was not detected.
func prove(ctx context.Context, o options) (int, error) {
	exit := exitHeld
	var table []string
	for _, s := range sabotage.All() {
		if ctx.Err() != nil {
			return exitInvalid, ctx.Err()
		}
		one := o
		one.sabotage, one.faults, one.duration, one.quick, one.clients = s.Name, s.Faults, s.Duration, !s.LongFaults, max(o.clients, 24)
		if o.out != "" {
			one.out = filepath.Join(o.out, s.Name)
		}
		began := time.Now()
		c := &chaos{options: one}
		_, err := c.execute(ctx)
		line := fmt.Sprintf("%-14s %-18s %5.0f s  %s", s.Name, "NOT DETECTED", time.Since(began).Seconds(), s.Summary)
		by := detectedBy(s, c.findings)
		switch {
		case len(by) > 0:
			line = strings.Replace(line, "NOT DETECTED", "detected", 1) + "\n               by " + strings.Join(by, ", ")
		case err != nil:
			line += "\n               " + err.Error()
			exit = exitBroken
		default:
			exit = exitBroken
		}
		table = append(table, line)
		fmt.Println(line)
	}
	fmt.Println("\n" + strings.Join(table, "\n"))
	return exit, nil
}

// detectedBy returns the bug's own laws that were found broken. Other broken laws do not count,
// because they may have another cause. Neither do laws that could not be checked for lack of data.
func detectedBy(s sabotage.Bug, findings []report.Finding) []string {
	var laws []string
	for _, f := range findings {
		if f.Broken() && slices.Contains(s.Laws, f.Law) {
			laws = append(laws, f.Law)
		}
	}
	return laws
}
