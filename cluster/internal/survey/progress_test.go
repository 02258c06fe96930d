package survey

import (
	"testing"
	"time"

	"moniker/cluster/internal/peer"
	"moniker/fsm/id"
)

func TestLagIsTheAgeOfTheOldestMissingEntry(t *testing.T) {
	var p progressTracker
	for i, applied := range []id.Index{10, 20, 20, 15, 30} { // in the fourth round, the node that is ahead does not answer
		p.recordRound(map[id.Node]*peer.Report{"ahead": {Applied: applied}, "slow": {Applied: 1}, "down": nil}, time.Duration(i)*time.Second)
	}
	for applied, want := range map[id.Index]time.Duration{9: 10, 10: 9, 19: 9, 20: 6, 30: 0, 31: 0} {
		if got := p.lag(applied, 10*time.Second); got != want*time.Second {
			t.Errorf("at entry %d the lag is %v, want %d s", applied, got, want)
		}
	}
	if got := p.lag(20, 3*time.Second); got != 0 {
		t.Errorf("a report that is older than the mark has the lag %v", got)
	}
}

func TestNumberOfAppliedIndexSamplesIsBounded(t *testing.T) {
	var p progressTracker
	for i := 1; i <= 3*maxIndexSamples; i++ {
		p.recordRound(map[id.Node]*peer.Report{"n": {Applied: id.Index(i)}}, time.Duration(i))
	}
	if got := p.lag(0, 3*maxIndexSamples); len(p.samples) != maxIndexSamples || got != maxIndexSamples-1 {
		t.Errorf("%d marks, lag %d", len(p.samples), got)
	}
}
