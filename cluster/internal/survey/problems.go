package survey

import (
	"fmt"
	"time"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/timing"
	"moniker/fsm/id"
)

// Slow describes the bottleneck of a slow cluster, which is either a node's disk or the network link to that node.
type Slow struct {
	Node string
	Link bool          // true if the link to the node is slow, false if its disk is slow
	Took time.Duration // typical duration of a round trip or disk write
}

func (s Slow) String() string {
	took := s.Took.Round(time.Millisecond)
	if s.Link {
		return fmt.Sprintf("a message to %s and back takes %v", s.Node, took)
	}
	return fmt.Sprintf("the disk of %s takes %v for a write", s.Node, took)
}

// findBottleneck returns the largest source of latency for this node's commands, and whether it counts as slow. It
// considers the local disk, the link to the leader and the leader's disk. On the leader, it considers the link and
// disk of the slowest follower needed for a majority.
func (s *Survey) findBottleneck() (cause Slow, slow bool) {
	other, self, known := s.view.Leader()
	if self {
		other, known = s.timing.SlowestInQuorum(s.env.Self, s.view.Voters())
	}
	cause = Slow{Node: s.env.Name, Took: s.timing.WriteLatency()}
	if known {
		roundTrip, write := s.timing.PeerLatency(other)
		if write > cause.Took {
			cause = Slow{Node: s.view.NameOf(other), Took: write}
		}
		if roundTrip > cause.Took {
			cause = Slow{Node: s.view.NameOf(other), Link: true, Took: roundTrip}
		}
	}
	return cause, cause.Took >= timing.SlowThreshold
}

// loggedProblems records which warnings about slowness, clock skew and lag have been logged.
type loggedProblems struct {
	slow, clock base.WarningLimiter
	cause       Slow
	behind      map[id.Node]int // number of consecutive rounds for which each node has lagged
}

// logProblems warns about slow disks or links, lagging nodes, and skew of this node's clock.
func (s *Survey) logProblems(t *loggedProblems) {
	now := s.env.Clock.Boot()
	cause, slow := s.findBottleneck()
	switch {
	case slow && t.slow.ShouldWarn(now, cause.Node != t.cause.Node || cause.Link != t.cause.Link):
		t.cause = cause
		s.env.Log.Warn("messages take long to be accepted, because " + cause.String())
	case cause.Took < timing.SlowThreshold/2 && t.slow.ShouldLogRecovery():
		s.env.Log.Info("disks and links are fast again")
	}
	t.behind = s.logLaggingNodes(t.behind, s.buildNodeStatuses(s.progress.lastReports(), now))
	ahead := s.LocalClockOffset()
	switch {
	case ahead.Abs() >= timing.ClockSkewThreshold && t.clock.ShouldWarn(now, false):
		s.env.Log.Warn("the clock of this node differs from the other nodes' clocks, so it shows wrong times", "ahead_by", ahead.Round(time.Second))
	case ahead.Abs() < timing.ClockSkewThreshold/2 && t.clock.ShouldLogRecovery():
		s.env.Log.Info("the clock of this node is right again")
	}
}

// These constants control when a lagging node is logged. One measurement round with lag causes no warning, because
// every node lags briefly after it starts.
const (
	logBehindAt    = 2 // consecutive lagging rounds until the first warning
	logBehindEvery = int(10 * time.Minute / measureEvery)
)

// logLaggingNodes logs reachable nodes that keep lagging, and logs again when they catch up. prevRounds holds the
// number of rounds for which each node has lagged. The updated counts are returned.
func (s *Survey) logLaggingNodes(prevRounds map[id.Node]int, nodes []NodeStatus) map[id.Node]int {
	rounds := map[id.Node]int{}
	for _, n := range nodes {
		switch {
		case n.Leaving:
		case !n.Reachable:
			rounds[n.ID] = prevRounds[n.ID]
		case n.IsBehind():
			rounds[n.ID] = prevRounds[n.ID] + 1
			if rounds[n.ID]%logBehindEvery == logBehindAt {
				s.env.Log.Warn(n.Name+" is behind: it answers, but lacks entries that other nodes have", "for", n.Lag.Round(time.Second))
			}
		case prevRounds[n.ID] >= logBehindAt:
			s.env.Log.Info(n.Name + " has caught up")
		}
	}
	return rounds
}
