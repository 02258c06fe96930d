package survey

import (
	"fmt"
	"time"

	"moniker/cluster/internal/base"
	"moniker/cluster/internal/timing"
	"moniker/fsm/id"
)

// Slow is what makes a cluster slow: the disk of a node, or the way to it.
type Slow struct {
	Node string
	Link bool          // a round trip to the node takes long, else a write to its disk
	Took time.Duration // typically
}

func (s Slow) String() string {
	took := s.Took.Round(time.Millisecond)
	if s.Link {
		return fmt.Sprintf("a message to %s and back takes %v", s.Node, took)
	}
	return fmt.Sprintf("the disk of %s takes %v for a write", s.Node, took)
}

// slowest returns what delays the commands of this node most, if it is slow: its own disk,
// the way to the leader, or the leader's disk. For the leader, it is the last node that it
// needs for a majority.
func (s *Survey) slowest() (cause Slow, slow bool) {
	other, self, known := s.view.Leader()
	if self {
		other, known = s.timing.LastOfMajority(s.env.Self, s.view.Voters())
	}
	cause = Slow{Node: s.env.Name, Took: s.timing.Write()}
	if known {
		roundTrip, write := s.timing.Of(other)
		if write > cause.Took {
			cause = Slow{Node: s.view.NameOf(other), Took: write}
		}
		if roundTrip > cause.Took {
			cause = Slow{Node: s.view.NameOf(other), Link: true, Took: roundTrip}
		}
	}
	return cause, cause.Took >= timing.SlowStep
}

// troubles records the last log lines about slowness, clocks and lag.
type troubles struct {
	slow, clock base.Trouble
	cause       Slow
	behind      map[id.Node]int // for how many rounds on end
}

// logTroubles logs what makes the cluster slow, nodes that are behind, and a wrong clock of this node.
func (s *Survey) logTroubles(t *troubles) {
	now := s.env.Clock.Boot()
	cause, slow := s.slowest()
	switch {
	case slow && t.slow.Begins(now, cause.Node != t.cause.Node || cause.Link != t.cause.Link):
		t.cause = cause
		s.env.Log.Warn("lines take long to be accepted, because " + cause.String())
	case cause.Took < timing.SlowStep/2 && t.slow.Ends():
		s.env.Log.Info("disks and links are fast again")
	}
	t.behind = s.logBehind(t.behind, s.nodes(s.progress.last(), now))
	ahead := s.ClockAhead()
	switch {
	case ahead.Abs() >= timing.WrongClock && t.clock.Begins(now, false):
		s.env.Log.Warn("the clock of this node differs from the other nodes' clocks, so it shows wrong times", "ahead_by", ahead.Round(time.Second))
	case ahead.Abs() < timing.WrongClock/2 && t.clock.Ends():
		s.env.Log.Info("the clock of this node is right again")
	}
}

// A node that has just started is behind for a moment, so the first round does not count.
const (
	logBehindAt    = 2 // rounds
	logBehindEvery = int(10 * time.Minute / measureEvery)
)

// logBehind logs the nodes that answer and stay behind, and when they have caught up. was and the result say
// for how many rounds each has been behind.
func (s *Survey) logBehind(was map[id.Node]int, nodes []NodeStatus) map[id.Node]int {
	rounds := map[id.Node]int{}
	for _, n := range nodes {
		switch {
		case n.Leaving:
		case !n.Reachable:
			rounds[n.ID] = was[n.ID]
		case n.IsBehind():
			rounds[n.ID] = was[n.ID] + 1
			if rounds[n.ID]%logBehindEvery == logBehindAt {
				s.env.Log.Warn(n.Name+" is behind: it answers, but lacks entries that other nodes have", "for", n.Lag.Round(time.Second))
			}
		case was[n.ID] >= logBehindAt:
			s.env.Log.Info(n.Name + " has caught up")
		}
	}
	return rounds
}
