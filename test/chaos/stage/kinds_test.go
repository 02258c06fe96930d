package stage

import (
	"errors"
	"slices"
	"testing"
)

// The reason must be the same for all faults, because the run prints one line for each reason.
func TestWithoutRootNoFaultIsLeftOutForAnotherReason(t *testing.T) {
	t.Setenv("PATH", "") // neither strace nor nft is installed
	s := &Stage{cfg: Config{Nodes: 3}, nodes: []*node{{}}, powerUnavailable: errors.New(needsRoot)}
	var leftOut []string
	for _, k := range FaultKinds() {
		switch reason := s.UnavailableReason(k); reason {
		case "":
		case needsRoot:
			leftOut = append(leftOut, k.Name)
		default:
			t.Errorf("%s is left out because %s, want because %s", k.Name, reason, needsRoot)
		}
	}
	for _, name := range []string{"cut-inbound", "disk-full", "disk-slow", "power-one", "slow-lossy", "lasting-dns"} {
		if !slices.Contains(leftOut, name) {
			t.Errorf("%s is not among the faults that need root: %v", name, leftOut)
		}
	}
}
