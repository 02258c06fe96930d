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

// report accumulates the measurements of all runs.
type report struct {
	scenario     string // name of the running scenario
	measurements []*measurement
}

// measurement is one row of the report. It holds the values of a measured quantity and its baselines.
type measurement struct {
	Part string `json:"part"`
	Name string `json:"what"`
	Unit string `json:"unit"`
	samples
	Baselines []*baseline `json:"beside,omitempty"`
}

// baseline is a value that a measurement is compared with, such as another program's result for the same work.
type baseline struct {
	Name string `json:"what"`
	samples
	Ratio float64 `json:"ratio"` // moniker's median divided by the baseline's median, or zero if that is zero
}

// samples holds one value per run, and their median.
type samples struct {
	Median float64   `json:"median"`
	Runs   []float64 `json:"runs"`
}

func (s *samples) add(value float64) {
	s.Runs = append(s.Runs, value)
	s.Median = percentile(s.Runs, 50)
}

// add records this run's value for the named measurement.
func (r *report) add(name, unit string, value float64) *measurement {
	i := slices.IndexFunc(r.measurements, func(f *measurement) bool { return f.Part == r.scenario && f.Name == name })
	if i < 0 {
		i, r.measurements = len(r.measurements), append(r.measurements, &measurement{Part: r.scenario, Name: name, Unit: unit})
	}
	r.measurements[i].add(value)
	return r.measurements[i]
}

// withBaseline records this run's value for the named baseline, and returns the measurement for chaining. A zero
// value means that the baseline was not measured, and is ignored.
func (f *measurement) withBaseline(name string, value float64) *measurement {
	if value != 0 {
		f.addBaseline(name, value)
	}
	return f
}

// addBaseline records this run's value for the named baseline, even if it is zero.
func (f *measurement) addBaseline(name string, value float64) {
	i := slices.IndexFunc(f.Baselines, func(r *baseline) bool { return r.Name == name })
	if i < 0 {
		i, f.Baselines = len(f.Baselines), append(f.Baselines, &baseline{Name: name})
	}
	r := f.Baselines[i]
	r.add(value)
	r.Ratio = 0
	if r.Median != 0 {
		r.Ratio = f.Median / r.Median
	}
}

func (r *report) print(out io.Writer, asJSON bool) error {
	if asJSON {
		e := json.NewEncoder(out)
		e.SetIndent("", "  ")
		return e.Encode(r.measurements)
	}
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "PART\tWHAT\tMONIKER\tBESIDE (MONIKER'S FIGURE DIVIDED BY IT)")
	for _, f := range r.measurements {
		var baselines []string
		for _, b := range f.Baselines {
			text := b.Name + " " + formatRounded(b.Median)
			if b.Median != 0 {
				text += " (" + formatRounded(b.Ratio) + ")"
			}
			baselines = append(baselines, text)
		}
		fmt.Fprintf(w, "%s\t%s\t%s %s\t%s\n", f.Part, f.Name, formatRounded(f.Median), f.Unit, strings.Join(baselines, ", "))
	}
	return w.Flush()
}

func formatRounded(v float64) string {
	if v >= 100 {
		return fmt.Sprintf("%.0f", v)
	}
	return fmt.Sprintf("%.3g", v)
}

// percentile returns the p-th percentile of the values, or zero if there are none.
func percentile[T cmp.Ordered](all []T, p int) (v T) {
	if len(all) == 0 {
		return v
	}
	return slices.Sorted(slices.Values(all))[min(len(all)*p/100, len(all)-1)]
}

func millis(d time.Duration) float64 { return d.Seconds() * 1e3 }
