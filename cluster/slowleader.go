package cluster

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"moniker/fsm/id"
)

// muchFaster is how many times faster than the leader's disk a majority must be for a handover.
const muchFaster = 4

// fasterMajority returns the fastest of the other voters, if this node's disk is slow and a
// majority without this node is much faster.
func (p *pace) fasterMajority(self id.Node, voters []id.Node) (fastest id.Node, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	own, others, last := p.writes.typical(), p.rankedLocked(self, voters), len(voters)/2
	others = slices.DeleteFunc(others, func(v id.Node) bool { return !p.nodes[v].saysWrite })
	if own < slowStep || len(others) <= last || muchFaster*p.nodes[others[last]].rank() > own {
		return "", false
	}
	return others[0], true
}

// leaveToFaster hands leadership over if this node's disk is much slower than a majority. Every
// command waits for the leader's disk, and raft does not notice, because heartbeats use no disk.
// It reports whether the disk is that slow, and acts only if it was the last time as well: when
// all disks become slow at once, the leader notices first.
//
// It tells the successor to stand for election at once. handOver would first wait for the slow disk
// to finish all entries. The others need neither those entries nor this node's vote, and the streams
// send the commands again.
func (n *Node) leaveToFaster(voters []id.Node, wasSlow bool) (slow bool) {
	successor, slow := n.pace.fasterMajority(n.config.Self, voters)
	if !slow || n.raft.State() != raft.Leader {
		return false
	}
	if addr, ok := n.voterAt(successor); ok && wasSlow {
		n.log.Warn("this node hands leadership over, because its disk is slow", "write", n.pace.write().Round(time.Millisecond), "to", n.nameOf(successor))
		header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(n.config.Self)}
		_ = n.trans.TimeoutNow(raft.ServerID(successor), addr, &raft.TimeoutNowRequest{RPCHeader: header}, new(raft.TimeoutNowResponse)) // if it fails, a later round tries again
		return false
	}
	return true
}
