package archiver

import (
	"testing"

	"moniker/cluster/internal/peer"
	"moniker/fsm/archival"
	"moniker/fsm/id"
)

func TestPeerNeedsCoverageOnlyForGapBeyondStoredEntries(t *testing.T) {
	for end, want := range map[id.Index]bool{10: false, 11: true} {
		a := &Archiver{stored: 10}
		OnPeerReport(a, peer.Archive{Kept: true, Coverage: archival.Coverage{Through: 20, Gaps: archival.Ranges{{After: 5, Through: end}}}})
		if got := a.coverageWanted.Load(); got != want {
			t.Errorf("a gap through %d: %v, want %v", end, got, want)
		}
	}
}
