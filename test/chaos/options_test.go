package main

import (
	"slices"
	"strings"
	"testing"

	"moniker/test/chaos/record"
)

func TestFaultsAreSelectedByNameAndFamily(t *testing.T) {
	from := []fault{{name: "kill-one"}, {name: "kill-all"}, {name: "cut-leader"}, {name: "lead"}, {name: "client-kill"}}
	for wanted, want := range map[string]string{
		"all":                "kill-one kill-all cut-leader lead client-kill",
		"kill":               "kill-one kill-all",
		"kill-all,client":    "kill-all client-kill",
		"all,-kill":          "cut-leader lead client-kill",
		"all,-kill-all,-cut": "kill-one lead client-kill",
		"-client":            "kill-one kill-all cut-leader lead",
		"lead":               "lead",
		"none":               "",
	} {
		got, err := selectFaults(from, wanted)
		var names []string
		for _, f := range got {
			names = append(names, f.name)
		}
		if err != nil || !slices.Equal(names, strings.Fields(want)) {
			t.Errorf("%s: %v, %v", wanted, names, err)
		}
	}
	if _, err := selectFaults(from, "kil"); err == nil {
		t.Error("an unknown fault is accepted")
	}
}

func TestFaultIsRepeatedUntilItHasAnEffect(t *testing.T) {
	wanted := []fault{{name: "kill-one"}, {name: "kill-all"}, {name: "lead"}, {name: "move"}}
	left := notInjected(wanted, []record.Fault{
		{Kind: "kill-one"},
		{Kind: "lead", Effect: record.NoEffect},
		{Kind: "move", Effect: record.NoEffect},
		{Kind: "move", Effect: record.Confirmed},
	})
	if len(left) != 2 || left[0].name != "kill-all" || left[1].name != "lead" {
		t.Errorf("left to inject: %v, want kill-all and lead", left)
	}
}

func TestCommandLineReproducesTheOptions(t *testing.T) {
	for _, args := range [][]string{{}, {"-quick"}, {"-each"}, {"-strict"}, {"-beside", "v1.2.3", "-skew", "7.3s"},
		{"-seed", "7", "-for", "2m", "-faults", "all,-kill", "-nodes", "5", "-race", "-loopback", "-sabotage", "no-grace"}} {
		o, err := parseOptions(args)
		if err != nil {
			t.Fatal(err)
		}
		again, err := parseOptions(strings.Fields(o.command())[3:])
		if err != nil || again != o {
			t.Errorf("%+v became %+v: %v", o, again, err)
		}
	}
}
