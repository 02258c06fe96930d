package stage

import (
	"context"
	"fmt"
	"net"
	"os/exec"
	"time"

	"moniker/test/chaos/record"
)

func firewallUnavailableReason(s *Stage) string {
	if reason := namespacesUnavailableReason(s); reason != "" {
		return reason
	}
	if _, err := exec.LookPath("nft"); err != nil {
		return "nft is not installed"
	}
	return ""
}

func blockInboundConnections(_ context.Context, s *Stage, d *faultRand) (*ActiveFault, error) {
	nodes, err := s.lockNodes(d, "cut-inbound", 1, nil)
	if err != nil {
		return nil, err
	}
	what, repair, err := nodes[0].blockPeerPort(d)
	if err != nil {
		s.unlockNode(nodes[0])
		return nil, err
	}
	return &ActiveFault{Description: what, Nodes: nodeNames(nodes), locked: nodes, repair: repair, effect: record.Confirmed}, nil
}

// blockLeaderInbound blocks inbound peer connections to the leader and checks that the other nodes make progress. It
// then counts further elections, because the blocked node can still send vote requests and could disrupt the new
// leader.
func (s *scenario) blockLeaderInbound(ctx context.Context) error {
	leader, _, err := s.leaderAndFollowers(ctx)
	if err != nil {
		return err
	}
	what, repair, err := leader.blockPeerPort(s.rng)
	if err != nil {
		return err
	}
	s.undo = append(s.undo, repair)
	s.down = append(s.down, leader)
	s.logStep("%s leads, and %s", leader.name, what)
	if err := s.checkProgressAndStatus(ctx); err != nil {
		return err
	}
	if err := s.countElections(ctx, 10*time.Second); err != nil {
		return err
	}
	return s.checkProgressAndStatus(ctx)
}

// blockPeerPort drops or rejects all packets sent to the node's peer port. The node's outbound connections keep
// working.
func (n *node) blockPeerPort(d *faultRand) (what string, repair func(context.Context) error, err error) {
	verb, action := "drops", "drop"
	if d.IntN(2) == 0 {
		verb, action = "refuses", "reject with tcp reset"
	}
	_, port, _ := net.SplitHostPort(n.machine.peerAddress())
	err = n.runNft("add table ip chaos; add chain ip chaos input { type filter hook input priority 0; }; " +
		"add rule ip chaos input tcp dport " + port + " " + action)
	what = fmt.Sprintf("a firewall %s the connections of other nodes to %s", verb, n.name)
	return what, func(context.Context) error { return n.runNft("delete table ip chaos") }, err
}

// runNft runs nft commands in the node's network namespace. It returns an error if the node shares the host's
// namespace.
func (n *node) runNft(commands string) error {
	if _, shared := n.machine.(*loopbackMachine); shared {
		return fmt.Errorf("%s has no firewall of its own", n.name)
	}
	p, err := n.startOnMachine(exec.Command("nft", commands))
	if err != nil {
		return err
	}
	defer p.Kill()
	if exit, ok := p.Wait(stepTimeout); !ok || exit != 0 {
		return fmt.Errorf("nft failed on %s: %s", n.name, p.Err.String())
	}
	return nil
}
