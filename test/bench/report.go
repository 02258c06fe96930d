package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
)

// report has the figures of all runs so far.
type report struct {
	part    string // that is being measured
	figures []*figure
}

// figure is one thing that is measured.
type figure struct {
	Part string `json:"part"`
	What string `json:"what"`
	Unit string `json:"unit"`
	series
	Beside []*reference `json:"beside,omitempty"`
}

// reference is what another program, or the machine, needs for the same work.
type reference struct {
	What string `json:"what"`
	series
	Ratio float64 `json:"ratio"` // moniker's median by this one
}

// series has one value for each run.
type series struct {
	Median float64   `json:"median"`
	Runs   []float64 `json:"runs"`
}

func (s *series) add(value float64) {
	s.Runs = append(s.Runs, value)
	s.Median = percentile(s.Runs, 50)
}

// add notes the value of a figure in this run.
func (r *report) add(what, unit string, value float64) *figure {
	i := slices.IndexFunc(r.figures, func(f *figure) bool { return f.Part == r.part && f.What == what })
	if i < 0 {
		i, r.figures = len(r.figures), append(r.figures, &figure{Part: r.part, What: what, Unit: unit})
	}
	r.figures[i].add(value)
	return r.figures[i]
}

// beside notes the value of a reference in this run. Zero means that it was not measured.
func (f *figure) beside(what string, value float64) *figure {
	if value == 0 {
		return f
	}
	i := slices.IndexFunc(f.Beside, func(r *reference) bool { return r.What == what })
	if i < 0 {
		i, f.Beside = len(f.Beside), append(f.Beside, &reference{What: what})
	}
	r := f.Beside[i]
	r.add(value)
	r.Ratio = f.Median / r.Median
	return f
}

func (r *report) print(out io.Writer, asJSON bool) error {
	if asJSON {
		e := json.NewEncoder(out)
		e.SetIndent("", "  ")
		return e.Encode(r.figures)
	}
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "PART\tWHAT\tMONIKER\tBESIDE (MONIKER'S FIGURE DIVIDED BY IT)")
	for _, f := range r.figures {
		var beside []string
		for _, b := range f.Beside {
			beside = append(beside, fmt.Sprintf("%s %s (%s)", b.What, rounded(b.Median), rounded(b.Ratio)))
		}
		fmt.Fprintf(w, "%s\t%s\t%s %s\t%s\n", f.Part, f.What, rounded(f.Median), f.Unit, strings.Join(beside, ", "))
	}
	return w.Flush()
}

func rounded(v float64) string {
	if v >= 100 {
		return fmt.Sprintf("%.0f", v)
	}
	return fmt.Sprintf("%.3g", v)
}

// percentile returns the value that p percent of all values are below, or zero if there are none.
func percentile[T cmp.Ordered](all []T, p int) (v T) {
	if len(all) == 0 {
		return v
	}
	return slices.Sorted(slices.Values(all))[min(len(all)*p/100, len(all)-1)]
}

func millis(d time.Duration) float64 { return d.Seconds() * 1e3 }
