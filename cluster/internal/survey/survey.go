package survey

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/incarnation"
	"moniker/cluster/internal/peer"
	"moniker/cluster/internal/replica"
	"moniker/cluster/internal/timing"
	"moniker/cluster/internal/view"
	"moniker/fsm/id"
	"moniker/fsm/member"
)

const (
	measureEvery           = 5 * time.Second
	measureEveryLeaderless = 500 * time.Millisecond // interval between rounds while no leader is known
	measureTimeout         = 3 * time.Second
)

// Survey asks all nodes for their reports. Its methods are safe for concurrent use.
type Survey struct {
	env     *base.Env
	view    *view.View
	machine *replica.Machine
	timing  *timing.Timing
	peers   *peer.Peers
	others  *Observer

	progress progressTracker
	pushes   pushReports
	refresh  base.Signal
}

// New returns a Survey.
func New(env *base.Env, v *view.View, m *replica.Machine, t *timing.Timing, peers *peer.Peers, others *Observer) *Survey {
	return &Survey{
		env: env, view: v, machine: m, timing: t, peers: peers, others: others,
		pushes: pushReports{byNode: map[id.Node]peer.PushReport{}}, refresh: base.NewSignal(),
	}
}

// Run measures the other nodes periodically until ctx ends. After each round it updates the timeouts, logs any
// slowness, lag or clock skew, and calls onMeasured.
func (s *Survey) Run(ctx context.Context, onMeasured func()) {
	var logged loggedProblems
	for ctx.Err() == nil {
		s.runMeasurementRound(ctx)
		s.logProblems(&logged)
		onMeasured()
		if _, _, known := s.view.Leader(); known {
			base.Sleep(ctx, measureEvery)
		} else {
			base.Sleep(ctx, measureEveryLeaderless)
		}
	}
}

func (s *Survey) runMeasurementRound(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, measureTimeout)
	defer cancel()
	voters, reports := s.view.Voters(), s.fetchReports(ctx)
	s.progress.recordRound(reports, s.env.Clock.Boot())
	s.pushes.forgetSilent(reports)
	answered := map[id.Node]bool{}
	for node, r := range reports {
		answered[node] = r != nil
	}
	s.timing.RecordRespondingNodes(answered)
	s.timing.UpdateTimeouts(s.env.Self, voters)
}

// fetchReports fetches the reports of all nodes. The report is nil for a node that did not respond.
func (s *Survey) fetchReports(ctx context.Context) map[id.Node]*peer.Report {
	nodes, reports := s.view.Nodes(), map[id.Node]*peer.Report{}
	for i, r := range s.peers.Reports(ctx, nodes) {
		reports[nodes[i]] = r
	}
	return reports
}

// VotersUpAndLag returns the number of voters that responded in the last measurement round, and this node's lag. The
// lag is negative if it is unknown because too few voters responded. VotersUpAndLag uses cached reports and does not
// block.
func (s *Survey) VotersUpAndLag() (votersUp int, lag time.Duration) {
	now, applied := s.env.Clock.Boot(), s.view.Applied()
	reports := map[id.Node]*peer.Report{}
	maps.Copy(reports, s.progress.lastReports())
	reports[s.env.Self] = &peer.Report{Applied: applied} // this node counts as up even before the first round
	up, all := Status{Nodes: s.buildNodeStatuses(reports, now)}.Voters()
	lag = s.progress.lag(applied, now)
	if lag == 0 && up <= all/2 {
		lag = -1
	}
	return up, lag
}

// LocalClockOffset returns how far this node's wall clock is ahead of the others', or zero if that is not
// known.
func (s *Survey) LocalClockOffset() time.Duration {
	return s.timing.ClockOffsets(s.env.Self)[s.env.Self]
}

// Status collects reports from all nodes and returns this node's view of the cluster. It takes less than a second
// unless the cluster is slow. It does not set the Waits field.
func (s *Survey) Status(ctx context.Context) Status {
	ctx, cancel := s.timing.WithTimeout(ctx, base.RPCTimeout)
	defer cancel()
	requestedAt := s.env.Clock.Boot()
	reports := s.fetchReports(ctx)
	nodes := s.buildNodeStatuses(reports, requestedAt)
	sum := s.machine.Summary()
	seen := s.machine.TimeSinceLastSeen()
	clocks := s.timing.ClockOffsets(s.env.Self)
	st := Status{Self: s.env.Name, Cluster: s.env.Cluster, Term: s.view.Term(), Time: sum.Time, Level: sum.Level, Nodes: nodes}
	for i := range nodes {
		n := &nodes[i]
		n.Ahead = clocks[n.ID]
		if !n.Reachable {
			n.Unheard = s.timeSinceLastContact(n.ID, seen)
		}
		if n.Leader {
			st.Leader = n.Name
		}
	}
	if cause, slow := s.findBottleneck(); slow {
		st.Slow = &cause
	}
	st.Others, _ = s.others.OtherClusters()
	up, all := st.Voters()
	st.Quorum = up > all/2 && st.Leader != ""
	return st
}

// buildNodeStatuses combines the known nodes with their reports. requestedAt is the boot clock time at which the
// reports were requested. The Ahead and Unheard fields are left unset.
func (s *Survey) buildNodeStatuses(reports map[id.Node]*peer.Report, requestedAt time.Duration) []NodeStatus {
	nodes := s.knownNodes()
	for i := range nodes {
		n := &nodes[i]
		r := reports[n.ID]
		if r == nil {
			n.Leader = false
			continue
		}
		n.Reachable = true
		n.Applied = r.Applied
		n.Lag = s.progress.lag(r.Applied, requestedAt)
		n.Sessions = int(r.Sessions)
		n.Admits = r.HasCAKey
		n.HostKeys = r.HostKeys
		n.CA = r.CA
		n.Disk = r.Disk
		n.DiskStall = r.DiskStall
		n.BackupFailure = r.BackupFailure
		n.Push = r.Push
		n.ErasedBySize = r.ErasedBySize
		n.Stale = r.LostConfiguration != 0
		if r.Health != incarnation.Serving.String() {
			n.NotServing = r.Health
		}
		if u := r.Unscrubbed; u.Since != 0 {
			n.ErasedSince, n.ErasedOverdue = time.UnixMilli(u.Since), u.Overdue
		}
		if r.Archive.Kept {
			n.Archive = &r.Archive
		}
		n.Release, n.Knows = r.Release, min(n.Knows, r.Level) // an upgraded node's level counts only once the node has registered it in the state
	}
	return nodes
}

// knownNodes returns the locally known information about each node, sorted by name. It includes every raft voter,
// even a voter that was removed or is missing from the state. The state can lack voters after a restart, because this
// node cannot replay its log until a leader confirms which entries are committed.
func (s *Survey) knownNodes() (nodes []NodeStatus) {
	voters := s.view.Voters()
	leader, _, _ := s.view.Leader()
	for _, m := range s.view.Members() {
		if votes, removed := slices.Contains(voters, m.ID), m.Role == member.Removed; votes || !removed {
			nodes = append(nodes, NodeStatus{
				Name: m.Name, ID: m.ID, Peer: m.Peer, SSH: m.SSH, Leader: m.ID == leader, Voter: votes, Leaving: removed, Knows: m.Version,
			})
		}
	}
	for _, server := range s.view.Servers() {
		n := NodeStatus{Name: string(server.Address), ID: id.Node(server.ID), Peer: string(server.Address), Voter: true}
		if n.ID == s.env.Self {
			n.Name = s.env.Name
		}
		if server.Suffrage == raft.Voter && !slices.ContainsFunc(nodes, func(m NodeStatus) bool { return m.ID == n.ID }) {
			nodes = append(nodes, n)
		}
	}
	slices.SortFunc(nodes, func(a, b NodeStatus) int { return strings.Compare(a.Name, b.Name) })
	return nodes
}

// timeSinceLastContact returns the time since a node last responded to this node or appeared in the log, whichever is
// more recent. It returns -1 if neither is known.
func (s *Survey) timeSinceLastContact(node id.Node, seen map[id.Node]time.Duration) time.Duration {
	since, known := seen[node]
	if answered, ok := s.peers.TimeSinceLastResponse(node); ok && (!known || answered < since) {
		return answered
	}
	if !known {
		return -1
	}
	return since
}
