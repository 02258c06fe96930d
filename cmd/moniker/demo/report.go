package demo

import (
	"cmp"
	"context"
	"fmt"
	"time"
)

// reportFault prints which fault a command injected and which node is the leader afterwards. The "before" parameter
// is the cluster view from before the fault. usersText is a sentence that gives the node's user count (see
// userCountText).
func (c *controller) reportFault(ctx context.Context, action string, before clusterView, began time.Time, usersText string) {
	if text := c.awaitAndDescribeLeader(ctx, before, began); text != "" { // text is empty if the demo is stopping
		c.printf("%s %s%s\n", action, text, usersText)
	}
}

// awaitAndDescribeLeader waits for an election if one is needed, and returns a sentence that names the leader or says
// that there is none. It returns "" if ctx is done.
func (c *controller) awaitAndDescribeLeader(ctx context.Context, before clusterView, began time.Time) string {
	now := c.currentView()
	if !now.hasMajority() {
		return "There is " + now.noMajorityReason() + "."
	}
	if i := before.leaderIndex(); now.canLead(i) {
		return c.nodeName(i) + " is still the leader."
	}
	// Measure the failover time with quorum reads instead of status requests. A status request waits for unreachable
	// nodes, which would inflate the measurement.
	probing, stop := context.WithCancel(ctx)
	read := make(chan time.Duration, 1)
	go func() {
		var first time.Duration
		c.probeQuorum(probing, func() {
			first = cmp.Or(first, time.Since(began))
			stop()
		})
		read <- cmp.Or(first, time.Since(began))
	}()
	var leader string
	found := c.waitForView(ctx, leaderTimeout, func(p clusterView) bool {
		name, ok := p.leaderName()
		leader = name
		return ok
	})
	stop()
	switch took := <-read; {
	case found:
		return fmt.Sprintf("%s is the new leader after %.2f s.", leader, took.Seconds())
	case ctx.Err() != nil:
		return ""
	}
	return noLeaderMessage()
}

func noLeaderMessage() string {
	return fmt.Sprintf("There is no leader after %d s.", int(leaderTimeout.Seconds()))
}

// userCountText returns a sentence with the number of users on node i, such as " Users on n1: 2.". It queries node i
// first and then the other nodes, and returns "" if none responds.
func (c *controller) userCountText(ctx context.Context, i int) string {
	ctx, cancel := context.WithTimeout(ctx, countUsersTimeout)
	defer cancel()
	ask := []int{i}
	for j := range c.plan.Nodes {
		if j != i {
			ask = append(ask, j)
		}
	}
	p := c.currentView()
	for _, j := range ask {
		if !p.nodes[j].isRunning() {
			continue
		}
		var sessions []struct{ Nick, Node string }
		if c.runAdminJSON(ctx, j, &sessions, "session", "list", "--stale") != nil {
			continue
		}
		users := map[string]bool{}
		for _, s := range sessions {
			if s.Node == c.nodeName(i) {
				users[s.Nick] = true
			}
		}
		return fmt.Sprintf(" Users on %s: %d.", c.nodeName(i), len(users))
	}
	return ""
}
