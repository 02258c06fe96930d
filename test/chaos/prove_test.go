package main

import (
	"slices"
	"testing"

	"moniker/test/chaos/report"
	"moniker/test/chaos/sabotage"
)

func TestPlantedBugIsDetectedOnlyByExpectedInvariants(t *testing.T) {
	s := sabotage.Bug{Invariants: []string{"Fenced", "Exactly once", "One owner", "Never late"}}
	got := invariantsThatDetectedBug(s, []report.Finding{
		{Law: "Fenced"},
		{Law: "Exactly once", Unchecked: true},
		{Law: "One owner", Undecided: true},
		{Law: "Never late", Held: true},
		{Law: "No panic, no race"},
	})
	if !slices.Equal(got, []string{"Fenced"}) {
		t.Errorf("detected by %q", got)
	}
}
