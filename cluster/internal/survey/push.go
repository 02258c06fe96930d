package survey

import (
	"context"
	"sync"
	"time"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/incarnation"
	"moniker/cluster/internal/peer"
	"moniker/fsm/id"
)

// refreshPause is the shortest time between two refreshes.
const refreshPause = time.Second

// pushReports holds what the other nodes have last said about their pushes. It takes each report when it arrives,
// because a round ends late while a node is silent.
type pushReports struct {
	mu     sync.Mutex
	byNode map[id.Node]peer.PushReport // only nodes that answer and are in touch with a leader
}

// isInTouch reports whether a node in the given health state follows the log. A waiting node counts, because every node
// waits during an election, and its report may be older than the new leader.
func isInTouch(health string) bool {
	return health == incarnation.Serving.String() || health == incarnation.Waiting.String()
}

func (p *pushReports) put(node id.Node, r peer.PushReport) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.byNode[node] = r
}

func (p *pushReports) forget(node id.Node) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.byNode, node)
}

// forgetSilent forgets the nodes whose report is nil.
func (p *pushReports) forgetSilent(reports map[id.Node]*peer.Report) {
	for node, r := range reports {
		if r == nil {
			p.forget(node)
		}
	}
}

func (p *pushReports) get(node id.Node) (peer.PushReport, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	r, known := p.byNode[node]
	return r, known
}

// OnPeerReport takes a report that has arrived from another node.
func (s *Survey) OnPeerReport(node id.Node, r peer.Report) {
	if isInTouch(r.Health) {
		s.pushes.put(node, r.Push)
	} else {
		s.pushes.forget(node)
	}
}

// PushReports returns the newest PushReport of each voter that answers and is in touch with a leader, by name. health
// and own are the present values of this node. PushReports does not block.
func (s *Survey) PushReports(health string, own peer.PushReport) map[string]peer.PushReport {
	all := map[string]peer.PushReport{}
	for _, node := range s.view.Voters() {
		r, counts := s.pushes.get(node)
		if node == s.env.Self {
			r, counts = own, isInTouch(health)
		}
		if counts {
			all[s.view.NameOf(node)] = r
		}
	}
	return all
}

// RefreshPushReports makes RunRefreshes fetch the reports within about a second. It does not block.
func (s *Survey) RefreshPushReports() { s.refresh.Notify() }

// RunRefreshes fetches the reports whenever that was requested, until ctx ends. A refresh is no round of Run, so that
// calls hasten no decision that counts rounds, such as a transfer of leadership.
func (s *Survey) RunRefreshes(ctx context.Context) {
	for {
		select {
		case <-s.refresh:
		case <-ctx.Done():
			return
		}
		fetchCtx, cancel := context.WithTimeout(ctx, measureTimeout)
		s.pushes.forgetSilent(s.fetchReports(fetchCtx))
		cancel()
		base.Sleep(ctx, refreshPause)
	}
}
