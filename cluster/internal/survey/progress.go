package survey

import (
	"slices"
	"sync"
	"time"

	"moniker/cluster/internal/peer"
	"moniker/fsm/id"
)

// maxMarks is enough for more than an hour of rounds. A longer lag is reported as the age of the oldest mark.
const maxMarks = 1024

// progress has what the rounds of measurements have shown: the last reports, and when the cluster had
// applied which entry. Lag is a time, because a number of entries means a moment in a busy cluster
// and minutes in a quiet one. It needs only the applied index, which every release reports.
type progress struct {
	mu      sync.Mutex
	reports map[id.Node]*peer.Report // replaced and never changed
	marks   []mark                   // in the order of time and of index
}

// mark says that some node had applied an entry at a time of the boot clock.
type mark struct {
	applied id.Index
	at      time.Duration
}

// record records a round that has ended now. The report of a node that did not answer is nil.
func (p *progress) record(reports map[id.Node]*peer.Report, now time.Duration) {
	var newest id.Index
	for _, r := range reports {
		if r != nil {
			newest = max(newest, r.Applied)
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.reports = reports
	if n := len(p.marks); n == 0 || newest > p.marks[n-1].applied {
		p.marks = append(p.marks[max(0, n+1-maxMarks):], mark{newest, now})
	}
}

// last returns the reports of the last round. The caller must not change them.
func (p *progress) last() map[id.Node]*peer.Report {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.reports
}

// lag returns for how long, at least, some node has had an entry after applied.
func (p *progress) lag(applied id.Index, now time.Duration) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if i := slices.IndexFunc(p.marks, func(m mark) bool { return m.applied > applied }); i >= 0 {
		return max(0, now-p.marks[i].at)
	}
	return 0
}
