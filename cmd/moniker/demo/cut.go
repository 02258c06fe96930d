package demo

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// buildPartitionCommand returns the command that makes node i cut its links that are in the set and restore all its
// other links.
func (c cutLinkSet) buildPartitionCommand(p plan, i int) string {
	nodes := c.unreachablePeers(i, len(p.Nodes))
	if len(nodes) == 0 {
		return "heal"
	}
	words := []string{"cut"}
	for _, j := range nodes {
		words = append(words, p.Nodes[j].peerAddr())
	}
	return strings.Join(words, " ")
}

// cut partitions nodes[0] from nodes[1:]. If only one node is given, cut partitions it from all other nodes.
func (c *controller) cut(ctx context.Context, nodes []int) {
	first, from := nodes[0], nodes[1:]
	if len(from) == 0 {
		from = c.otherNodes(first)
	}
	if len(from) == 0 {
		c.printf("there is no other node to cut %s off from.\n", c.nodeName(first))
		return
	}
	if c.areLinksCut(first, from) {
		c.printf("this link is cut already.\n")
		return
	}
	before, began := c.currentView(), time.Now()
	users := ""
	if len(from) == len(c.otherNodes(first)) {
		users = c.userCountText(ctx, first)
		began = time.Now()
	}
	c.cutLinks(first, from)
	done := c.nodeName(first) + " cut off from " + before.joinNames(from) + "."
	if c.currentView().isIsolated(first) && len(from) > 1 {
		done = c.nodeName(first) + " cut off from all others."
	}
	c.reportFault(ctx, done, before, began, users)
}

// otherNodes returns all nodes except i and those that were removed.
func (c *controller) otherNodes(i int) []int {
	var all []int
	for j, n := range c.currentView().nodes {
		if j != i && !n.removed {
			all = append(all, j)
		}
	}
	return all
}

func (c *controller) areLinksCut(i int, from []int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, j := range from {
		if !c.cuts[newLink(i, j)] {
			return false
		}
	}
	return true
}

// cutLinks cuts the links between node i and the given nodes. Other links are unchanged.
func (c *controller) cutLinks(i int, from []int) { c.setLinksCut(linksBetween(i, from), true) }

// healAllLinks restores every link that is cut.
func (c *controller) healAllLinks() {
	c.setLinksCut(slices.Collect(maps.Keys(c.currentView().cuts)), false)
}

// linksBetween returns the links from node i to each of the given nodes.
func linksBetween(i int, others []int) []link {
	var links []link
	for _, j := range others {
		links = append(links, newLink(i, j))
	}
	return links
}

// setLinksCut cuts or heals links and informs every running node.
func (c *controller) setLinksCut(links []link, cut bool) {
	c.mu.Lock()
	for _, l := range links {
		if cut {
			c.cuts[l] = true
		} else {
			delete(c.cuts, l)
		}
	}
	send := map[*process]string{}
	for i, p := range c.nodes {
		if !p.hasExited() {
			send[p] = c.cuts.buildPartitionCommand(c.plan, i)
		}
	}
	c.mu.Unlock()
	for p, command := range send {
		p.sendPartitionCommand(command)
	}
	c.notifyChanged()
}

// heal restores all cut links and prints how long the nodes took to reconnect.
func (c *controller) heal(ctx context.Context) {
	c.mu.Lock()
	none := len(c.cuts) == 0
	c.mu.Unlock()
	if none {
		c.printf("no link is cut.\n")
		return
	}
	began := time.Now()
	c.healAllLinks()
	if p := c.currentView(); !p.hasMajority() {
		c.printf("healed. There is %s.\n", p.noMajorityReason())
		return
	}
	if c.waitForView(ctx, leaderTimeout, isConnected) {
		leader, _ := c.currentView().leaderName()
		c.printf("healed. All running nodes are connected after %.1f s, and %s is the leader.\n", time.Since(began).Seconds(), leader)
		return
	}
	if ctx.Err() == nil {
		c.printf("healed. %s\n", notConnectedMessage(c.currentView()))
	}
}

// isConnected reports whether every running node is reachable by its peers and the cluster has a leader.
func isConnected(p clusterView) bool {
	for _, n := range p.nodes {
		if n.state == unreachable {
			return false
		}
	}
	return p.leaderIndex() >= 0
}

// notConnectedMessage returns the message for a cluster that has not recovered within leaderTimeout. It lists the
// unreachable nodes or says that there is no leader.
func notConnectedMessage(p clusterView) string {
	var missing []int
	for i, n := range p.nodes {
		if n.state == unreachable {
			missing = append(missing, i)
		}
	}
	if len(missing) == 0 {
		return noLeaderMessage()
	}
	return fmt.Sprintf("Not connected after %d s: %s.", int(leaderTimeout.Seconds()), p.joinNames(missing))
}
