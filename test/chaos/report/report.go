// Package report writes a run as one self-contained HTML page with the verdict for each invariant, a timeline of
// faults and measurements, and links to the logs.
package report

import (
	"fmt"
	"html/template"
	"io"
	"slices"
	"time"

	"moniker/test/chaos/record"
	"moniker/test/chaos/verdict"
)

// Finding is the verdict for one invariant. Its Picture field is a path relative to the page.
type Finding = verdict.Finding

// Page is the content of a report.
type Page struct {
	Run          *record.Run
	Findings     []Finding
	Inconclusive error    // why the run is inconclusive; nil if it is not
	Logs         []string // paths relative to the page
}

// Write writes the page.
func (p Page) Write(w io.Writer) error {
	t, err := template.New("page").Funcs(template.FuncMap{
		"seconds": func(d time.Duration) string { return fmt.Sprintf("%.1f", d.Seconds()) },
	}).Parse(pageTemplate)
	if err != nil {
		return err
	}
	run := p.Run
	return t.Execute(w, map[string]any{
		"Page": p, "Run": run, "Class": p.cssClass(), "Verdict": p.headline(), "Facts": summaryStatistics(run),
		"Plot": template.HTML(renderTimeline(run)), // renderTimeline escapes all text
	})
}

func (p Page) violationCount() (n int) {
	for _, f := range p.Findings {
		if f.Broken() {
			n++
		}
	}
	return n
}

func (p Page) cssClass() string {
	switch {
	case p.violationCount() > 0:
		return "broken"
	case p.Inconclusive != nil:
		return "invalid"
	}
	return "held"
}

// headline returns the overall result of the run, for the page's title.
func (p Page) headline() string {
	switch n := p.violationCount(); {
	case n == 1:
		return "1 invariant was broken"
	case n > 1:
		return fmt.Sprintf("%d invariants were broken", n)
	case p.Inconclusive != nil:
		return "This run is inconclusive"
	}
	return "Every invariant held"
}

// Statistic is a named value shown at the top of the page.
type Statistic struct{ Name, Value string }

// summaryStatistics returns the figures that show how much was tested.
func summaryStatistics(run *record.Run) []Statistic {
	byKind, byOutcome := map[string]int{}, map[record.Outcome]int{}
	for _, op := range run.Ops {
		byKind[op.Kind]++
		byOutcome[op.Outcome]++
	}
	number := func(n int) string { return fmt.Sprint(n) }
	return []Statistic{
		{"duration", run.Took.Round(time.Second).String()},
		{"faults", number(len(run.Faults))},
		{"posts", number(byKind[record.Post] + byKind[record.Direct])},
		{"claims", number(byKind[record.Claim])},
		{"reads", number(byKind[record.Read])},
		{"disconnects", number(byKind[record.Drop])},
		{"succeeded", number(byOutcome[record.OK])},
		{"refused", number(byOutcome[record.Refused])},
		{"outcome unknown", number(byOutcome[record.Unknown])},
		{"messages on screens", number(len(run.Lines))},
		{"longest without an accepted post", fmt.Sprintf("%.0f s", longestTimeWithoutPost(run.Samples).Seconds())},
		{"lease TTL", run.TTL.String()},
		{"grace period", run.Grace.String()},
	}
}

// longestTimeWithoutPost returns the longest time without an accepted post, as far as the samples show.
func longestTimeWithoutPost(samples []record.Sample) time.Duration {
	var last, longest time.Duration
	for i, s := range samples {
		if i > 0 {
			longest = max(longest, s.At-last)
		}
		if i == 0 || s.Accepted > 0 {
			last = s.At
		}
	}
	return longest
}

// nodeNames returns the names of all nodes in the record, sorted.
func nodeNames(run *record.Run) []string {
	seen := map[string]bool{}
	for _, s := range run.Samples {
		for n := range s.RSS {
			seen[n] = true
		}
		if s.Leader != "" {
			seen[s.Leader] = true
		}
	}
	for _, f := range run.Faults {
		for _, n := range f.Node {
			seen[n] = true
		}
	}
	var names []string
	for n := range seen {
		names = append(names, n)
	}
	slices.Sort(names)
	return names
}
