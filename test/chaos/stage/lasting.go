package stage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"moniker/test/chaos/record"
)

// longLastingFaults returns the faults of the "lasting" family. Each leaves a majority of the nodes connected, and
// stays in effect until those nodes have accepted commands.
func longLastingFaults() []FaultKind {
	needs := func(more func(*Stage) string) func(*Stage) string {
		return func(s *Stage) string { return cmp.Or(requireNodes(3)(s), more(s)) }
	}
	return []FaultKind{
		newScenarioFaultKind("lasting-minority",
			"the largest minority, with the leader, stays dead or suspended", requireNodes(3), (*scenario).killOrSuspendMinority),
		newScenarioFaultKind("lasting-stream",
			"the leader is suspended halfway through sending a snapshot, and stays so", requireNodes(3), (*scenario).stallSnapshot),
		newScenarioFaultKind("lasting-slow-follower", "the leader dies while a follower that the majority needs has a slow disk",
			needs(straceUnavailableReason), (*scenario).killLeaderWithSlowFollower),
		newScenarioFaultKind("lasting-slow-leader", "the leader's disk stays slow", needs(straceUnavailableReason), (*scenario).slowDownLeaderDisk),
		newScenarioFaultKind("lasting-stalls", "the leader's disk stalls again and again", needs(straceUnavailableReason), (*scenario).stallLeaderDisks),
		newScenarioFaultKind("lasting-sleepers", "suspended clients return during an outage of their node, which outlasts its lease",
			needs(straceUnavailableReason), (*scenario).wakeClientsDuringOutage),
		newScenarioFaultKind("lasting-moves", "all nodes move after their last snapshot, one after the other, and then all restart",
			needs(namespacesUnavailableReason), (*scenario).moveAllAndRestart),
		newScenarioFaultKind("lasting-return", "a node moves, moves back while another one is cut off, and then leads",
			needs(namespacesUnavailableReason), (*scenario).moveNodeAndMoveBack),
		newScenarioFaultKind("lasting-replacement", "the leader dies, and the majority needs a voter that has missed the replacement of a node",
			requireNodes(3), (*scenario).replaceMemberWhileVoterIsDown),
		newScenarioFaultKind("lasting-inbound",
			"the leader can dial the other nodes, and they cannot dial it", needs(firewallUnavailableReason), (*scenario).blockLeaderInbound),
		newScenarioFaultKind("lasting-uneven-disks",
			"the disks of a bare majority are slow now and then", needs(straceUnavailableReason), (*scenario).addDiskTailLatency),
		newScenarioFaultKind("lasting-uneven-links", "the links of a bare majority stall now and then", requireNodes(3), (*scenario).addLinkTailLatency),
		newScenarioFaultKind("lasting-dns", "the leader dies while host names resolve late, wrongly or not at all",
			needs(namespacesUnavailableReason), (*scenario).breakDNSAndKillLeader),
		newScenarioFaultKind("lasting-burst-faults", "kills, pauses, cuts and handovers come 0 to 700 ms apart, and then the leader stays dead",
			requireNodes(3), (*scenario).runBurstAndKillLeader),
		newScenarioFaultKind("lasting-burst-roles", "kills, pauses, cuts, handovers, demotions and promotions come 0 to 700 ms apart",
			requireNodes(3), (*scenario).runRoleChangeBurst),
	}
}

func (s *scenario) killOrSuspendMinority(ctx context.Context) error {
	leader, followers, err := s.leaderAndFollowers(ctx)
	if err != nil {
		return err
	}
	for _, n := range append(followers[:s.minoritySize()-1], leader) {
		if s.rng.IntN(2) == 0 {
			s.kill(n)
		} else {
			s.suspendNodes(n)
		}
	}
	return s.checkProgress(ctx)
}

func (s *scenario) stallSnapshot(ctx context.Context) error {
	lagging, err := s.makeFollowerNeedSnapshot(ctx)
	if err != nil {
		return err
	}
	sender, err := s.holdSnapshot(ctx, lagging, true)
	if err != nil {
		return err
	}
	s.logStep("%s has sent half of a snapshot to %s", sender.name, lagging.name)
	s.suspendNodes(sender)
	s.killUntilBareMajority(lagging)
	return s.checkProgress(ctx)
}

// slowDownDisk delays each fsync of a node, and waits a few seconds so that the cluster can measure the latency. Each
// write to the raft log needs two fsync calls.
func (s *scenario) slowDownDisk(ctx context.Context, n *node, delay time.Duration) error {
	stop, err := s.injectFsyncFault(n, fmt.Sprint("delay_enter=", delay.Microseconds()))
	if err != nil {
		return err
	}
	s.addUndo(stop)
	s.logStep("each fsync on %s takes %s", n.name, delay.Round(time.Millisecond))
	sleep(ctx, s.rng.durationBetween(4*time.Second, 10*time.Second))
	return nil
}

func (s *scenario) killLeaderWithSlowFollower(ctx context.Context) error {
	leader, followers, err := s.leaderAndFollowers(ctx)
	if err != nil {
		return err
	}
	if err := s.slowDownDisk(ctx, followers[0], s.rng.durationBetween(100*time.Millisecond, 250*time.Millisecond)); err != nil {
		return err
	}
	if s.rng.IntN(3) > 0 { // the slow node gets the newest log, so that only it can win the election
		defer s.links.add(partition([]*node{leader}, followers[1:]))()
		s.logStep("%s reaches only %s", leader.name, followers[0].name)
		sleep(ctx, 2*time.Second)
	}
	s.kill(leader)
	s.killUntilBareMajority(followers[0])
	return s.checkProgress(ctx)
}

func (s *scenario) slowDownLeaderDisk(ctx context.Context) error {
	leader, _, err := s.leaderAndFollowers(ctx)
	if err != nil {
		return err
	}
	if err := s.slowDownDisk(ctx, leader, s.rng.durationBetween(500*time.Millisecond, 2*time.Second)); err != nil {
		return err
	}
	s.down = append(s.down, leader) // count the slow leader as down, because only the other nodes are required to accept commands
	return s.checkProgress(ctx)
}

// stallLeaderDisks stalls the disk of each of three leaders in a row. The other nodes must accept commands during each
// stall, and all nodes after it.
func (s *scenario) stallLeaderDisks(ctx context.Context) error {
	for range 3 {
		if err := s.stallLeaderDisk(ctx); err != nil {
			return err
		}
		if err := s.checkProgress(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (s *scenario) stallLeaderDisk(ctx context.Context) error {
	leader, _, err := s.leaderAndFollowers(ctx)
	if err != nil {
		return err
	}
	limit := record.StallMax
	if leader.stalledPID.Load() == int64(leader.pid()) {
		limit = record.RepeatedStallMax
	}
	stop, err := s.injectFsyncFault(leader, fsyncHangSpec)
	if err != nil {
		return err
	}
	defer stop()
	s.logStep("fsync hangs on %s", leader.name)
	s.down = append(s.down, leader)
	defer s.markNodeAsUp(leader)
	for end := time.Now().Add(s.rng.durationBetween(4*time.Second, 8*time.Second)); time.Now().Before(end); sleep(ctx, 250*time.Millisecond) {
		if err := s.checkProgressWithin(ctx, limit); err != nil {
			return err
		}
	}
	return nil
}

// changeNodeAddress restarts a node at another address, and waits until the cluster has registered the new address.
func (s *scenario) changeNodeAddress(ctx context.Context, n *node, portOffset int) error {
	if err := n.restartOnOtherPort(portOffset); err != nil {
		return err
	}
	s.logStep("%s moves to %s", n.name, n.machine.peerAddress())
	if err := s.checkProgress(ctx); err != nil {
		return err
	}
	if !awaitStep(ctx, func(ctx context.Context) bool { return s.isAddressRegistered(ctx, n) }) {
		return fmt.Errorf("the address of %s was not registered", n.name)
	}
	return nil
}

func (s *scenario) moveAllAndRestart(ctx context.Context) error {
	if err := s.compactLogs(ctx); err != nil {
		return err
	}
	all := slices.Clone(s.fault.locked) // the locked nodes are in random order
	for _, n := range all {
		if err := s.changeNodeAddress(ctx, n, 1); err != nil {
			return err
		}
	}
	s.kill(all...)
	for _, n := range all {
		if err := s.restart(n); err != nil {
			return err
		}
	}
	return s.checkProgress(ctx)
}

func (s *scenario) moveNodeAndMoveBack(ctx context.Context) error {
	_, followers, err := s.leaderAndFollowers(ctx)
	if err != nil {
		return err
	}
	mover, absent := followers[0], followers[1]
	if err := s.changeNodeAddress(ctx, mover, 1); err != nil {
		return err
	}
	reconnect := s.links.add(partition([]*node{absent}, s.otherMembers(absent)))
	s.down = append(s.down, absent)
	s.logStep("%s is cut off", absent.name)
	err = s.changeNodeAddress(ctx, mover, -1)
	reconnect()
	s.markNodeAsUp(absent)
	if err != nil {
		return err
	}
	s.logStep("%s is reconnected, and %s leads", absent.name, mover.name)
	if !awaitStep(ctx, func(ctx context.Context) bool {
		_, err := mover.runAdmin(ctx, "node", "lead", mover.name)
		return err == nil
	}) {
		return fmt.Errorf("%s did not become the leader", mover.name)
	}
	return s.checkProgress(ctx)
}

// replaceMemberWhileVoterIsDown permanently replaces a member with a spare node while another voter is down. It then
// restarts the voter and checks that the cluster makes progress when that voter is needed for a quorum. The replaced
// member becomes a spare.
func (s *scenario) replaceMemberWhileVoterIsDown(ctx context.Context) error {
	_, followers, err := s.leaderAndFollowers(ctx)
	if err != nil {
		return err
	}
	absent, old := followers[0], followers[1]
	s.kill(absent)
	successor, err := s.joinSpareNode(ctx)
	if err != nil {
		return err
	}
	old.spare, successor.spare = true, false
	s.fault.locked = slices.DeleteFunc(s.fault.locked, func(n *node) bool { return n == old }) // the removal unlocks the old node
	s.scheduleRemoval(old)
	s.logStep("%s is removed", old.name)
	if !awaitStep(ctx, func(context.Context) bool { return len(s.pendingRepairs()) == 0 }) {
		return errors.New("the removal did not succeed")
	}
	s.down = nil // the absent node is about to start
	s.killUntilBareMajority(absent, successor)
	if err := s.restart(absent, "--join", successor.machine.peerAddress()); err != nil {
		return err
	}
	return s.checkProgress(ctx)
}
