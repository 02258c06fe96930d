package stage

import (
	"context"
	"fmt"
	"time"
)

// Parameters of the tail latency faults. These faults delay only a few fsync calls or packets, so timeouts that adapt
// to the median latency do not allow for the delays.
const (
	tailDelay            = 400 * time.Millisecond
	tailFsyncs           = 20  // one in every tailFsyncs fsync calls is slow
	tailPackets          = 100 // one in every tailPackets packets is delayed, and later packets queue behind it
	tailScenarioDuration = 20 * time.Second
)

// fsyncTailLatencySpec returns the strace inject option that delays one in tailFsyncs calls. strace counts the calls
// per thread.
func fsyncTailLatencySpec() string {
	return fmt.Sprintf("delay_enter=%d:when=2+%d", tailDelay.Microseconds(), tailFsyncs)
}

func injectTailLatency(_ context.Context, s *Stage, d *faultRand) (*ActiveFault, error) {
	n, who, nodes := s.selectOneOrAllNodes(d)
	l := linkState{tailLatency: d.durationBetween(tailDelay/2, 2*tailDelay)}
	what := fmt.Sprintf("one packet in %d on the links of %s is %d ms late", tailPackets, who, l.tailLatency.Milliseconds())
	return s.injectLinkFault(what, nodes, s.linkFaultsForNode(n, l)), nil
}

func (s *scenario) addDiskTailLatency(ctx context.Context) error {
	return s.runDegradedMajority(ctx, func() error {
		for _, n := range s.liveNodes() {
			stop, err := s.injectFsyncFault(n, fsyncTailLatencySpec())
			if err != nil {
				return err
			}
			s.addUndo(stop)
		}
		s.logStep("one fsync in %d takes %s on %s", tailFsyncs, tailDelay, formatNodeList(s.liveNodes()))
		return nil
	})
}

func (s *scenario) addLinkTailLatency(ctx context.Context) error {
	return s.runDegradedMajority(ctx, func() error {
		s.addUndo(s.links.add(s.linkFaultsForNode(nil, linkState{tailLatency: tailDelay})))
		s.logStep("one packet in %d between nodes is %s late", tailPackets, tailDelay)
		return nil
	})
}

// runDegradedMajority kills nodes until a bare majority remains, so that the leader depends on every follower. It
// then calls slowDown and counts the elections.
func (s *scenario) runDegradedMajority(ctx context.Context, slowDown func() error) error {
	leader, _, err := s.leaderAndFollowers(ctx)
	if err != nil {
		return err
	}
	s.killUntilBareMajority(leader)
	if err := slowDown(); err != nil {
		return err
	}
	if err := s.countElections(ctx, tailScenarioDuration); err != nil {
		return err
	}
	return s.checkProgressAndStatus(ctx)
}
