package survey

import (
	"slices"
	"sync"
	"time"

	"moniker/cluster/internal/peer"
	"moniker/fsm/id"
)

// maxIndexSamples limits the history of applied indexes from which lag is computed. The history covers more than an
// hour. A longer lag is reported as the age of the oldest sample.
const maxIndexSamples = 1024

// progressTracker holds the latest reports and a history of the cluster's highest applied index, from which it
// computes lag. Lag is measured in time, because the same number of entries can mean a moment in a busy cluster and
// minutes in a quiet one.
type progressTracker struct {
	mu      sync.Mutex
	reports map[id.Node]*peer.Report // replaced each round, never modified in place
	samples []indexSample            // sorted by both time and index
}

// indexSample records the highest index that any node had applied at a given boot clock time.
type indexSample struct {
	applied id.Index
	at      time.Duration
}

// recordRound records the reports of a measurement round that has just ended. The report of a node that did not
// respond is nil.
func (p *progressTracker) recordRound(reports map[id.Node]*peer.Report, now time.Duration) {
	var newest id.Index
	for _, r := range reports {
		if r != nil {
			newest = max(newest, r.Applied)
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.reports = reports
	if n := len(p.samples); n == 0 || newest > p.samples[n-1].applied {
		p.samples = append(p.samples[max(0, n+1-maxIndexSamples):], indexSample{newest, now})
	}
}

// lastReports returns the reports of the last round. The caller must not change them.
func (p *progressTracker) lastReports() map[id.Node]*peer.Report {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.reports
}

// lag returns how long a node with the given applied index has been behind, which is the time since any node first
// applied a later entry. The result is a lower bound.
func (p *progressTracker) lag(applied id.Index, now time.Duration) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if i := slices.IndexFunc(p.samples, func(m indexSample) bool { return m.applied > applied }); i >= 0 {
		return max(0, now-p.samples[i].at)
	}
	return 0
}
