package main

import (
	"bytes"
	"strings"
	"testing"
)

func TestProgramsTakeTurnsAndReportHasTheirMedians(t *testing.T) {
	delays := map[string][]float64{"a": {30, 900, 20}, "b": {10, 5, 40}, "c": {60, 60, 1}}
	lost := map[string][]float64{"a": {0, 0, 0}, "b": {0, 7, 0}}
	var order string
	b := &bench{}
	err := b.runScenarios([]scenario{{"made-up", func(b *bench) error {
		results, err := inTurn(b.run, []string{"a", "b", "c"}, func(side string) (result, error) {
			order += side
			figures := []figure{{"delay", "ms", delays[side][b.run]}}
			if lost[side] != nil {
				figures = append(figures, figure{"lost", "", lost[side][b.run]})
			}
			return result{side, figures}, nil
		})
		b.addResults("a room: ", results)
		return err
	}}}, 3)
	if err != nil || order != "abc"+"bca"+"cab" {
		t.Errorf("measured in the order %s: %v", order, err)
	}
	var out bytes.Buffer
	b.print(&out, false)
	if got := strings.Join(strings.Fields(out.String()), " "); !strings.HasSuffix(got, "a room: delay 30 ms b 10 (3), c 60 (0.5) made-up a room: lost 0 b 0") {
		t.Errorf("got:\n%s", &out)
	}
	if err := b.print(&out, true); err != nil {
		t.Errorf("JSON with a baseline of zero: %v", err)
	}
}
