package demo

import (
	"cmp"
	"context"
	"fmt"
	"time"
)

// report prints what a command did and who leads after it. before is the cluster before the
// command, and users the text of countUsers.
func (c *control) report(ctx context.Context, done string, before picture, began time.Time, users string) {
	if text := c.newLeader(ctx, before, began); text != "" { // empty: the demo is stopping
		c.printf("%s %s%s\n", done, text, users)
	}
}

// newLeader waits until there is a leader again and returns a sentence about it, or "" if
// ctx ended.
func (c *control) newLeader(ctx context.Context, before picture, began time.Time) string {
	now := c.now()
	if !now.hasMajority() {
		return "There is " + now.noMajority() + "."
	}
	if i := before.leads(); now.fit(i) {
		return c.name(i) + " is still the leader."
	}
	// A status waits for a silent node, and would add that wait to the time. A read does not.
	probing, stop := context.WithCancel(ctx)
	read := make(chan time.Duration, 1)
	go func() {
		var first time.Duration
		c.probe(probing, func() {
			first = cmp.Or(first, time.Since(began))
			stop()
		})
		read <- cmp.Or(first, time.Since(began))
	}()
	var leader string
	found := c.until(ctx, leadWithin, func(p picture) bool {
		name, ok := p.leading()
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
	return noLeaderYet()
}

func noLeaderYet() string {
	return fmt.Sprintf("There is no leader after %d s.", int(leadWithin.Seconds()))
}

// countUsers returns " Users on n1: 2.", from node i or else from another one. It returns ""
// if no node knows.
func (c *control) countUsers(ctx context.Context, i int) string {
	ctx, cancel := context.WithTimeout(ctx, countWithin)
	defer cancel()
	ask := []int{i}
	for j := range c.plan.Nodes {
		if j != i {
			ask = append(ask, j)
		}
	}
	p := c.now()
	for _, j := range ask {
		if !p.nodes[j].able() {
			continue
		}
		var sessions []struct{ Nick, Node string }
		if c.callJSON(ctx, j, &sessions, "session", "list", "--stale") != nil {
			continue
		}
		users := map[string]bool{}
		for _, s := range sessions {
			if s.Node == c.name(i) {
				users[s.Nick] = true
			}
		}
		return fmt.Sprintf(" Users on %s: %d.", c.name(i), len(users))
	}
	return ""
}
