package main

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"
)

func TestReportHasMediansAndRatios(t *testing.T) {
	b := &bench{}
	runs := [][2]float64{{30, 10}, {900, 5}, {20, 40}}
	err := b.runScenarios([]scenario{{"made-up", func(b *bench) error {
		b.add("a line", "us", runs[0][0]).withBaseline("bare", runs[0][1])
		runs = runs[1:]
		return nil
	}}}, len(runs))
	var out bytes.Buffer
	if err != nil || b.print(&out, false) != nil || !strings.Contains(out.String(), "30 us") || !strings.Contains(out.String(), "bare 10 (3)") {
		t.Errorf("%v:\n%s", err, &out)
	}
}

func TestInvalidFlagsAreRejectedBeforeAnyScenarioRuns(t *testing.T) {
	for args, want := range map[string]string{
		"-only room,nothing": `no part "nothing"`, "-o xml": "table or json", "-runs 0": "positive", "room": "unexpected",
		"-only room -previous x": "need -only", "-nodes 2": "1 or 3", "-rows (": "-rows",
		"-only generate -ssh-chat x": "-only compare",
	} {
		if err := run(strings.Fields(args), io.Discard); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", args, err)
		}
	}
}

func TestSearchBenchmarkExtendsExistingArchive(t *testing.T) {
	dir := t.TempDir()
	for _, step := range []struct{ args, want string }{
		{"-only generate -messages 100", "PART"},
		{"-only search -seconds 0.001 -messages 300", "#noisy: a rare Chinese word"},
		{"-only generate -messages 200", "has 300 messages"},
	} {
		var out bytes.Buffer
		if err := run(append(strings.Fields(step.args), "-archive", dir), &out); !strings.Contains(fmt.Sprint(err, &out), step.want) {
			t.Errorf("%s: %v\n%s", step.args, err, &out)
		}
	}
}
