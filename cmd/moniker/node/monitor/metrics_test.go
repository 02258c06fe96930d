package monitor

import (
	"reflect"
	"strings"
	"testing"

	"moniker/cluster"
	"moniker/sshfront"
)

func TestEveryCounterHasOneMetric(t *testing.T) {
	var node cluster.Counts
	var front sshfront.Counts
	setDistinctFieldValues(&node)
	setDistinctFieldValues(&front)
	names := map[string]bool{}
	for _, c := range []struct {
		counts any
		shown  []Metric
	}{{node, nodeMetrics(node)}, {front, append(SSHMetrics(front), PushMetrics(front, false)...)}} {
		kind := reflect.TypeOf(c.counts)
		values := map[int64]bool{}
		for _, m := range c.shown {
			if names[m.Name] || values[m.Value] {
				t.Errorf("%s is there already, or its count is", m.Name)
			}
			names[m.Name], values[m.Value] = true, true
			if strings.HasSuffix(m.Name, "_total") != (m.Kind == Counter) {
				t.Errorf("%s is of kind %d", m.Name, m.Kind)
			}
		}
		for i := range kind.NumField() {
			if !values[int64(i+1)] {
				t.Errorf("%s: %s is not shown", kind, kind.Field(i).Name)
			}
		}
	}
}

func TestDurationsAreExportedInSeconds(t *testing.T) {
	for counts, want := range map[cluster.Counts][2]float64{{Lag: 1500, ClockAhead: -2250}: {1.5, -2.25}, {Lag: -1}: {-1, 0}} {
		got := map[string]float64{}
		for _, m := range nodeMetrics(counts) {
			got[m.Name] = m.Float()
		}
		if got["moniker_lag_seconds"] != want[0] || got["moniker_clock_ahead_seconds"] != want[1] {
			t.Errorf("%v, want %v", got, want)
		}
	}
}

// setDistinctFieldValues sets every field of a struct to a different value.
func setDistinctFieldValues(counts any) {
	fields := reflect.ValueOf(counts).Elem()
	for i := range fields.NumField() {
		fields.Field(i).SetInt(int64(i + 1))
	}
}
