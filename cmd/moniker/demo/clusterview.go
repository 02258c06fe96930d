package demo

import (
	"fmt"
	"slices"
	"strings"
)

// clusterView is the demo's view of the cluster. It combines the faults that the demo has injected with the status
// that the nodes report.
type clusterView struct {
	nodes  []nodeView // indexed like plan.Nodes
	cuts   cutLinkSet
	leader int // index of the leader, or -1 if unknown
}

type nodeView struct {
	name    string
	state   nodeState
	voter   bool
	removed bool // the node was removed from the cluster and is not shown
}

// nodeState describes whether a node is running and reachable.
type nodeState byte

const (
	up nodeState = iota
	down
	starting
	paused
	unreachable // the node is running, but its peers cannot reach it
)

// isRunning reports whether the node's process has finished starting and is neither paused nor down.
func (v nodeView) isRunning() bool { return v.state == up || v.state == unreachable }

// link identifies the connection between two nodes by their indexes, the lower index first.
type link struct{ a, b int }

// cutLinkSet is the set of links that are cut.
type cutLinkSet map[link]bool

func newLink(a, b int) link { return link{min(a, b), max(a, b)} }

// unreachablePeers returns the nodes that node i is cut off from. n is the number of nodes.
func (c cutLinkSet) unreachablePeers(i, n int) []int {
	var all []int
	for j := range n {
		if c[newLink(i, j)] {
			all = append(all, j)
		}
	}
	return all
}

// isIsolated reports whether node i is cut off from all others.
func (v clusterView) isIsolated(i int) bool {
	others := 0
	for j, n := range v.nodes {
		if j == i || n.removed {
			continue
		}
		others++
		if !v.cuts[newLink(i, j)] {
			return false
		}
	}
	return others > 0
}

// reachableVoters returns how many voters node i can reach, including itself, given the faults that the demo has
// injected.
func (v clusterView) reachableVoters(i int) int {
	count := 0
	for j, n := range v.nodes {
		if v.nodes[i].isRunning() && n.isRunning() && n.voter && !v.cuts[newLink(i, j)] {
			count++
		}
	}
	return count
}

// voterCounts returns the largest number of voters that any one voter can reach, the quorum size, and the total
// number of voters.
func (v clusterView) voterCounts() (connected, needed, all int) {
	for i, n := range v.nodes {
		if !n.voter {
			continue
		}
		all++
		connected = max(connected, v.reachableVoters(i))
	}
	return connected, all/2 + 1, all
}

func (v clusterView) hasMajority() bool {
	connected, needed, _ := v.voterCounts()
	return connected >= needed
}

// noMajorityReason returns the reason why there is no majority.
func (v clusterView) noMajorityReason() string {
	connected, needed, all := v.voterCounts()
	if len(v.cuts) > 0 {
		return fmt.Sprintf("no majority: %d connected voters of %d, and a majority is %d", connected, all, needed)
	}
	return fmt.Sprintf("no majority: %d running voters of %d, and a majority is %d", connected, all, needed)
}

// canLead reports whether node i reaches enough voters to be the leader.
func (v clusterView) canLead(i int) bool {
	_, needed, _ := v.voterCounts()
	return i >= 0 && v.reachableVoters(i) >= needed
}

// leaderIndex returns the index of the leader, or -1 if the leader is unknown or can no longer reach a quorum.
func (v clusterView) leaderIndex() int {
	if !v.canLead(v.leader) {
		return -1
	}
	return v.leader
}

// leaderName returns the name of the leader.
func (v clusterView) leaderName() (string, bool) {
	i := v.leaderIndex()
	if i < 0 {
		return "", false
	}
	return v.nodes[i].name, true
}

// prompt returns the prompt, which shows each node: "n1 down, n2, n3 leader> ".
func (v clusterView) prompt() string {
	suffixes := map[nodeState]string{down: " down", starting: " starting", paused: " paused", unreachable: " silent"}
	var items []string
	for i, n := range v.nodes {
		if n.removed {
			continue
		}
		item := n.name + suffixes[n.state]
		switch {
		case n.isRunning() && v.isIsolated(i):
			item = n.name + " cut"
		case v.leaderIndex() == i:
			item = n.name + " leader"
		}
		items = append(items, item)
	}
	for _, c := range v.partialPartitionLinks() {
		items = append(items, v.nodes[c.a].name+"-"+v.nodes[c.b].name+" cut")
	}
	line := strings.Join(items, ", ")
	if !v.hasMajority() {
		line += ": no majority"
	}
	return line + "> "
}

// partialPartitionLinks returns the cut links, excluding the links of fully isolated or removed nodes.
func (v clusterView) partialPartitionLinks() []link {
	var all []link
	for c := range v.cuts {
		if !v.isIsolated(c.a) && !v.isIsolated(c.b) && !v.nodes[c.a].removed && !v.nodes[c.b].removed {
			all = append(all, c)
		}
	}
	slices.SortFunc(all, func(x, y link) int { return (x.a-y.a)*maxNodes + x.b - y.b })
	return all
}

// joinNames formats the names of the given nodes as a list, such as "n1, n2 and n3".
func (v clusterView) joinNames(indexes []int) string {
	var names []string
	for _, i := range indexes {
		names = append(names, v.nodes[i].name)
	}
	return joinWithAnd(names)
}

// joinWithAnd formats names as a list, such as "alice, bob and carol".
func joinWithAnd(names []string) string {
	if n := len(names); n > 1 {
		return strings.Join(names[:n-1], ", ") + " and " + names[n-1]
	}
	return strings.Join(names, "")
}
