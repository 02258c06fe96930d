package demo

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// command returns the command for node i that cuts these links and heals all others.
func (c cuts) command(p plan, i int) string {
	which := c.of(i, len(p.Nodes))
	if len(which) == 0 {
		return "heal"
	}
	words := []string{"cut"}
	for _, j := range which {
		words = append(words, p.Nodes[j].peerAddr())
	}
	return strings.Join(words, " ")
}

// cut cuts the first node off from the other ones in which, or from all nodes if there are
// no other ones.
func (c *control) cut(ctx context.Context, which []int) {
	first, from := which[0], which[1:]
	if len(from) == 0 {
		from = c.others(first)
	}
	if len(from) == 0 {
		c.printf("there is no other node to cut %s off from.\n", c.name(first))
		return
	}
	if c.areCut(first, from) {
		c.printf("this link is cut already.\n")
		return
	}
	before, began := c.now(), time.Now()
	users := ""
	if len(from) == len(c.others(first)) {
		users = c.countUsers(ctx, first)
		began = time.Now()
	}
	c.cutNow(first, from)
	done := c.name(first) + " cut off from " + before.names(from) + "."
	if c.now().isolated(first) && len(from) > 1 {
		done = c.name(first) + " cut off from all others."
	}
	c.report(ctx, done, before, began, users)
}

// others returns all nodes except i and those that were removed.
func (c *control) others(i int) []int {
	var all []int
	for j, n := range c.now().nodes {
		if j != i && !n.out {
			all = append(all, j)
		}
	}
	return all
}

func (c *control) areCut(i int, from []int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, j := range from {
		if !c.cuts[between(i, j)] {
			return false
		}
	}
	return true
}

// cutNow cuts a node off from others. Other links stay as they are.
func (c *control) cutNow(i int, from []int) { c.setCut(linksOf(i, from), true) }

// healNow ends all cuts.
func (c *control) healNow() { c.setCut(slices.Collect(maps.Keys(c.now().cuts)), false) }

// linksOf returns the links between node i and others.
func linksOf(i int, others []int) []pair {
	var links []pair
	for _, j := range others {
		links = append(links, between(i, j))
	}
	return links
}

// setCut cuts or heals links and informs every running node.
func (c *control) setCut(links []pair, cut bool) {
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
		if !p.ended() {
			send[p] = c.cuts.command(c.plan, i)
		}
	}
	c.mu.Unlock()
	for p, command := range send {
		p.sendLinkCommand(command)
	}
	c.notify()
}

// heal ends all cuts and prints how long the nodes took to reconnect.
func (c *control) heal(ctx context.Context) {
	c.mu.Lock()
	none := len(c.cuts) == 0
	c.mu.Unlock()
	if none {
		c.printf("no link is cut.\n")
		return
	}
	began := time.Now()
	c.healNow()
	if p := c.now(); !p.hasMajority() {
		c.printf("healed. There is %s.\n", p.noMajority())
		return
	}
	if c.until(ctx, leadWithin, connected) {
		leader, _ := c.now().leading()
		c.printf("healed. All running nodes are connected after %.1f s, and %s is the leader.\n", time.Since(began).Seconds(), leader)
		return
	}
	if ctx.Err() == nil {
		c.printf("healed. %s\n", notConnected(c.now()))
	}
}

// connected reports whether the cluster reaches all running nodes and has a leader.
func connected(p picture) bool {
	for _, n := range p.nodes {
		if n.condition == silent {
			return false
		}
	}
	return p.leads() >= 0
}

// notConnected returns a sentence about what is missing after leadWithin.
func notConnected(p picture) string {
	var missing []int
	for i, n := range p.nodes {
		if n.condition == silent {
			missing = append(missing, i)
		}
	}
	if len(missing) == 0 {
		return noLeaderYet()
	}
	return fmt.Sprintf("Not connected after %d s: %s.", int(leadWithin.Seconds()), p.names(missing))
}
