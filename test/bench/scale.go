package main

import (
	"errors"
	"fmt"
	"time"
)

const mib = 1 << 20

// measureScale spreads the same users over more and more nodes.
func measureScale(b *bench) (err error) {
	for _, nodes := range []int{voters, 5, maxNodes} {
		err = errors.Join(err, b.withGroup(func(g *group) error { return b.scaleTo(g, nodes) }))
	}
	return err
}

// scaleTo measures the leader and the last node. Each room has users on every node.
func (b *bench) scaleTo(g *group, nodes int) error {
	const roomSize, perSecond = 50, 50
	rooms := 5 * b.users / roomSize
	users := rooms * roomSize
	if err := startWith(g, nodes, crowded(users, users, roomSize)); err != nil {
		return err
	}
	c := newCrowd()
	defer c.leave()
	if _, err := g.admin("node lead " + nodeName(0)); err != nil {
		return err
	}
	add := func(what, unit string, factor float64, values []float64) {
		b.add(fmt.Sprintf("%d users on %d nodes: %s of the leader", users, nodes, what), unit, factor*values[0])
		b.add(fmt.Sprintf("%d users on %d nodes: %s of the last node", users, nodes, what), unit, factor*values[nodes-1])
	}
	elections, err := g.elections(func() error {
		logins, err := g.loginCPUByNode(c, users)
		if err != nil {
			return err
		}
		add("a login to any node, CPU", "ms", 1e3/float64(users), logins)
		if err := c.addSpeakers(g.clientAddrs(), rooms, func(i int) string { return userName(i * roomSize) }); err != nil {
			return err
		}
		if _, err := g.askAll("resident"); err != nil { // it collects the garbage of the logins
			return err
		}
		talk, err := g.converse(c, perSecond, roomSize, 2*b.length)
		if err != nil {
			return err
		}
		add(fmt.Sprint(perSecond, " lines a second, CPU"), "% of a core", 100, talk.busy)
		<-time.After(keepalivePeriod) // until the nodes have stored the lines, and all clients are silent
		silent, err := g.rate("cpu", 3*b.length)
		if err != nil {
			return err
		}
		add("no lines, CPU", "% of a core", 100, silent)
		rss, err := g.askAll("rss")
		add("RSS", "MiB", 1, rss)
		return err
	})
	b.add(fmt.Sprintf("%d users on %d nodes: elections", users, nodes), "", elections)
	return err
}

// measureIdle measures a server without users, alone and as the leader of three.
func measureIdle(b *bench) (err error) {
	const secondsPerDay = 24 * 60 * 60
	for _, nodes := range []int{1, voters} {
		err = errors.Join(err, b.withGroup(func(g *group) error {
			if err := startMoniker(g, nodes, ""); err != nil {
				return err
			}
			<-time.After(b.length) // the writes of the start end
			var written []float64
			length := 20 * b.length
			cpu, err := g.cpu("idle", func() (err error) {
				written, err = g.rate("written", length)
				return err
			})
			if err != nil {
				return err
			}
			rss, err := g.nodes[0].ask("rss")
			what := fmt.Sprintf("one node of %d: ", nodes)
			b.add(what+"writes to the disk", "GB a day", written[0]*secondsPerDay/1e9)
			b.add(what+"CPU", "% of a core", 100*cpu[0]/length.Seconds())
			b.add(what+"RSS", "MiB", rss)
			return err
		}))
	}
	return err
}

// rate waits for a time, and returns by how much a counter of each process has grown in a second.
func (g *group) rate(counter string, length time.Duration) ([]float64, error) {
	before, err := g.askAll(counter)
	if err != nil {
		return nil, err
	}
	<-time.After(length)
	rates, err := g.askAll(counter)
	for i := range rates {
		rates[i] = (rates[i] - before[i]) / length.Seconds()
	}
	return rates, err
}
