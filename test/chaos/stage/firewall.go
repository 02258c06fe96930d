package stage

import (
	"context"
	"fmt"
	"net"
	"os/exec"
	"time"

	"moniker/test/chaos/record"
)

func firewallUnavailable(s *Stage) string {
	if _, err := exec.LookPath("nft"); err != nil {
		return "nft is not installed"
	}
	return namespacesUnavailable(s)
}

func cutInbound(_ context.Context, s *Stage, d *random) (*ActiveFault, error) {
	nodes, err := s.lockNodes(d, "cut-inbound", 1, nil)
	if err != nil {
		return nil, err
	}
	what, repair, err := nodes[0].blockPeerPort(d)
	if err != nil {
		s.unlockNode(nodes[0])
		return nil, err
	}
	return &ActiveFault{What: what, Nodes: names(nodes), locked: nodes, repair: repair, effect: record.Confirmed}, nil
}

// blockLeader also counts the elections after the handover, because the blocked node can still ask for votes.
func (c *scene) blockLeader(ctx context.Context) error {
	leader, _, err := c.roles(ctx)
	if err != nil {
		return err
	}
	what, repair, err := leader.blockPeerPort(c.d)
	if err != nil {
		return err
	}
	c.undo = append(c.undo, repair)
	c.down = append(c.down, leader)
	c.step("%s leads, and %s", leader.name, what)
	if err := c.demandAndProbe(ctx); err != nil {
		return err
	}
	if err := c.countElections(ctx, 10*time.Second); err != nil {
		return err
	}
	return c.demandAndProbe(ctx)
}

// blockPeerPort keeps all packets from the node's port for other nodes. Connections that the node dials continue.
func (n *node) blockPeerPort(d *random) (what string, repair func(context.Context) error, err error) {
	verb, action := "drops", "drop"
	if d.IntN(2) == 0 {
		verb, action = "refuses", "reject with tcp reset"
	}
	_, port, _ := net.SplitHostPort(n.machine.peer())
	err = n.nft("add table ip chaos; add chain ip chaos input { type filter hook input priority 0; }; " +
		"add rule ip chaos input tcp dport " + port + " " + action)
	what = fmt.Sprintf("a firewall %s the connections of other nodes to %s", verb, n.name)
	return what, func(context.Context) error { return n.nft("delete table ip chaos") }, err
}

// nft changes the firewall in the node's network namespace. It refuses a node that shares the host's.
func (n *node) nft(commands string) error {
	if _, shared := n.machine.(*loopbackMachine); shared {
		return fmt.Errorf("%s has no firewall of its own", n.name)
	}
	p, err := n.startOnMachine(exec.Command("nft", commands))
	if err != nil {
		return err
	}
	defer p.Kill()
	if exit, ok := p.Wait(stepWithin); !ok || exit != 0 {
		return fmt.Errorf("nft failed on %s: %s", n.name, p.Err.String())
	}
	return nil
}
