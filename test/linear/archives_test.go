package linear

import (
	"slices"
	"strings"
	"testing"
	"time"

	"moniker/test/support/long"
)

// All archives are deleted after the Raft logs were compacted, so history is permanently lost. Random seeds rarely
// produce this case.
func TestArchiveChecksPassAfterOperatorAcceptsTotalLoss(t *testing.T) {
	long.Only(t, "it plays a whole run")
	t.Parallel()
	h := Run(t, Plan{Seed: 5, Nodes: 3, Length: 14 * time.Second, Scrubs: true, Steps: []Step{
		{At: 12 * time.Second, For: 100 * time.Millisecond, Fault: "archives deleted"},
	}})
	for _, f := range checkArchives(h) {
		if f.Checker != "effort" {
			t.Error(f)
		}
	}
	if !slices.ContainsFunc(h.Annotations, func(n Annotation) bool { return strings.HasPrefix(n.Text, "the loss of") }) {
		t.Error("no loss was accepted")
	}
}
