package e2e

import (
	"cmp"
	"flag"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

var faultRuns = flag.Int("fault.runs", 1, "how often each client is hurt; more than once also keeps the tests from each other's way, for measuring")

// parallelUnlessMeasuring calls t.Parallel, unless -fault.runs requests a measurement run.
func parallelUnlessMeasuring(t *testing.T) {
	if *faultRuns == 1 {
		t.Parallel()
	}
}

// faultMeasurements collects the measurements. A verbose run prints them at the end in the form that
// docs/benchmarks.md shows.
var faultMeasurements measurements

// These are the column headings of the measurement table.
const (
	columnNickHeld       = "name stays `held`"
	columnEarlyReconnect = "owner reconnects before the old session ends"
	columnLateReconnect  = "owner reconnects after the old session ended"
	columnOthersLatency  = "others' lines late"
)

// measurements collects durations by row and column.
type measurements struct {
	mu      sync.Mutex
	rows    []string
	samples map[string]map[string][]time.Duration
}

func (m *measurements) add(row, column string, took ...time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.samples == nil {
		m.samples = map[string]map[string][]time.Duration{}
	}
	if m.samples[row] == nil {
		m.samples[row] = map[string][]time.Duration{}
		m.rows = append(m.rows, row)
	}
	m.samples[row][column] = append(m.samples[row][column], took...)
}

// String returns the table in Markdown, or "" if nothing was measured.
func (m *measurements) String() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.rows) == 0 {
		return ""
	}
	columns := []string{columnNickHeld, columnEarlyReconnect, columnLateReconnect, columnOthersLatency}
	var out strings.Builder
	fmt.Fprintf(&out, "\n| what happens | %s |\n|---|---|---|---|---|\n", strings.Join(columns, " | "))
	for _, row := range m.rows {
		fmt.Fprintf(&out, "| %s ", row)
		for _, c := range columns {
			fmt.Fprintf(&out, "| %s ", formatCell(c, m.samples[row][c]))
		}
		fmt.Fprintln(&out, "|")
	}
	return out.String()
}

func formatCell(column string, took []time.Duration) string {
	switch {
	case len(took) == 0:
		return "-"
	case column == columnOthersLatency:
		return formatPercentiles(took)
	}
	return fmt.Sprintf("%s, at most %s (%d)", formatDuration(quantile(took, 0.5)), formatDuration(slices.Max(took)), len(took))
}

// formatPercentiles formats the percentiles of message delays.
func formatPercentiles(took []time.Duration) string {
	return fmt.Sprintf("p50 %s, p99 %s, max %s (%d lines)", formatDuration(quantile(took, 0.5)),
		formatDuration(quantile(took, 0.99)), formatDuration(slices.Max(took)), len(took))
}

func quantile(took []time.Duration, q float64) time.Duration {
	if len(took) == 0 {
		return 0
	}
	sorted := slices.SortedFunc(slices.Values(took), cmp.Compare[time.Duration])
	return sorted[int(q*float64(len(sorted)-1)+0.5)]
}

func formatDuration(d time.Duration) string {
	if d < time.Second {
		return fmt.Sprintf("%d ms", d.Milliseconds())
	}
	return fmt.Sprintf("%.1f s", d.Seconds())
}
