package main

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"moniker/test/chaos/load"
	"moniker/test/chaos/record"
	"moniker/test/chaos/sabotage"
	"moniker/test/chaos/stage"
)

// fault is a fault that a run can inject. A node fault affects nodes or their network, and a client fault makes
// clients misbehave.
type fault struct {
	name, summary            string
	kind                     stage.FaultKind // the node fault to inject; unset for a client fault
	client                   string          // the client fault's name in package load; empty for a node fault
	minDuration, maxDuration time.Duration
}

const clientPrefix = "client-"

// allFaults returns all faults that exist.
func allFaults() []fault {
	var list []fault
	for _, k := range stage.FaultKinds() {
		list = append(list, fault{name: k.Name, summary: k.Summary, kind: k, minDuration: k.MinDuration, maxDuration: k.MaxDuration})
	}
	summaries := map[string]string{
		"kill": "clients are killed", "pause": "clients are suspended and later resumed", "cable": "clients lose their network without closing their connections",
		"half-open": "clients close the sending half of their connections", "flood": "an unknown client sends 4 MB of commands and reads nothing",
		"garbage": "unknown clients send bytes that are not SSH", "many": "60 unknown clients connect at once and send nothing",
		"slow": "clients read slowly",
	}
	for _, name := range load.FaultKinds() {
		list = append(list, fault{name: clientPrefix + name, summary: summaries[name], client: name})
	}
	return list
}

func listFaults(w io.Writer) {
	for _, f := range allFaults() {
		fmt.Fprintf(w, "%-16s %s\n", f.name, f.summary)
	}
	fmt.Fprintln(w, "\nPlanted bugs (-sabotage), each with the faults that expose it:")
	for _, s := range sabotage.All() {
		fmt.Fprintf(w, "%-16s %s (-faults %s)\n", s.Name, s.Summary, s.Faults)
	}
}

// describeUnavailable returns one line for each reason, with the faults that it prevents. An entry of unavailable has
// the form "FAULT: REASON", as in the record of a run.
func describeUnavailable(unavailable []string) []string {
	faultsByReason := map[string][]string{}
	for _, entry := range unavailable {
		name, reason, _ := strings.Cut(entry, ": ")
		faultsByReason[reason] = append(faultsByReason[reason], name)
	}
	var lines []string
	for _, reason := range slices.Sorted(maps.Keys(faultsByReason)) {
		lines = append(lines, fmt.Sprintf("these faults are left out, because %s: %s", reason, strings.Join(faultsByReason[reason], ", ")))
	}
	return lines
}

// selectFaults returns the faults that a -faults argument selects, such as "all",
// "kill,cut-leader" or "all,-damage".
func selectFaults(from []fault, wanted string) ([]fault, error) {
	in := map[string]bool{}
	for i, word := range strings.Split(wanted, ",") {
		word, exclude := strings.CutPrefix(strings.TrimSpace(word), "-")
		found := false
		for _, f := range from {
			if (i == 0 && exclude) || (word == "all" && !exclude) || word == f.name || strings.HasPrefix(f.name, word+"-") {
				in[f.name] = !exclude || (word != f.name && !strings.HasPrefix(f.name, word+"-"))
				found = true
			}
		}
		if !found && word != "none" {
			return nil, fmt.Errorf("unknown fault %q; -list shows all faults", word)
		}
	}
	return slices.DeleteFunc(slices.Clone(from), func(f fault) bool { return !in[f.name] }), nil
}

// notInjected returns the wanted faults that have not been injected, or only without an effect.
func notInjected(wanted []fault, injected []record.Fault) []fault {
	return slices.DeleteFunc(slices.Clone(wanted), func(f fault) bool {
		return slices.ContainsFunc(injected, func(r record.Fault) bool {
			return r.Kind == f.name && r.Effect != record.NoEffect
		})
	})
}
