package main

import (
	"errors"
	"fmt"
	"syscall"
	"time"
)

const (
	fewestUsers = 10
	speakers    = 10
	lineBytes   = 100 // about what moniker writes for a line and the prompt
)

// compare calls measure twice: with a cluster of moniker, and with one bare server. The crowd has
// speakers, on the first two nodes.
func compare[T any](b *bench, nodes int, measure func(*group, *crowd) (T, error)) (ours, bare T, err error) {
	with := func(result *T, filled int, start func(*group) error) error {
		return b.withGroup(func(g *group) (err error) {
			c := newCrowd()
			c.bare = filled
			defer c.leave()
			if err := start(g); err != nil {
				return err
			}
			if err := c.addSpeakers(g.clientAddrs()[:min(2, len(g.nodes))], speakers, speakerName); err != nil {
				return err
			}
			*result, err = measure(g, c)
			return err
		})
	}
	err = errors.Join(
		with(&ours, 0, func(g *group) error { return startMoniker(g, nodes, "") }),
		with(&bare, lineBytes, func(g *group) error { return g.start("bare", g.clientAddr(0)) }),
	)
	return ours, bare, err
}

// frontCost is what one user costs a server: microseconds of CPU, and KiB.
type frontCost struct{ newcomer, login, line, memory, resident float64 }

// measureFront measures what users in one room cost one node.
func measureFront(b *bench) error {
	ours, bare, err := compare(b, 1, func(g *group, c *crowd) (cost frontCost, err error) {
		if c.bare == 0 { // the bare server asks for no signs of life
			if err := g.calmKeepalives(); err != nil {
				return cost, err
			}
		}
		before, err := g.askAll("memory")
		if err != nil {
			return cost, err
		}
		first := newCrowd()
		defer first.leave()
		cost.resident, err = g.growth(b.users, func() (err error) { cost.newcomer, err = g.logins(first, b.users); return err })
		first.leave()
		if err != nil {
			return cost, err
		}
		<-time.After(b.length / 3) // their sessions end
		if cost.login, err = g.logins(c, b.users); err != nil {
			return cost, err
		}
		if cost.line, err = g.deliver(c, b.users, b.length); err != nil {
			return cost, err
		}
		after, err := g.askAll("memory")
		cost.memory = (sum(after) - sum(before)) / 1024 / float64(b.users)
		return cost, err
	})
	if err != nil {
		return err
	}
	b.add(fmt.Sprintf("CPU of the login of one of %d newcomers, who are announced", b.users), "us", ours.newcomer).beside("bare SSH", bare.newcomer)
	b.add("CPU of the login of a user who comes back", "us", ours.login).beside("bare SSH", bare.login)
	b.add(fmt.Sprintf("CPU of a line to one of %d terminals", b.users), "us", ours.line).beside("bare SSH", bare.line)
	b.add("memory that a session has in use", "KiB", ours.memory).beside("bare SSH", bare.memory)
	b.add("RSS of a session", "KiB", ours.resident).beside("bare SSH", bare.resident)
	return nil
}

// growth returns by how many KiB the RSS of the first node grows for each of the sessions that begin opens.
func (g *group) growth(sessions int, begin func() error) (float64, error) {
	before, err := g.nodes[0].ask("resident")
	if err := errors.Join(err, begin()); err != nil {
		return 0, err
	}
	after, err := g.nodes[0].ask("rss")
	return 1024 * (after - before) / float64(sessions), err
}

// logins logs in users, and returns the microseconds of CPU that each costs all nodes together.
func (g *group) logins(c *crowd, users int) (float64, error) {
	cpu, err := g.loginCPUByNode(c, users)
	return 1e6 * sum(cpu) / float64(users), err
}

// loginCPUByNode logs users in at all nodes, and returns the seconds of CPU that each node has used.
func (g *group) loginCPUByNode(c *crowd, users int) ([]float64, error) {
	return g.cpu(fmt.Sprint("logins", users), func() error { return c.come(g.clientAddrs(), 0, users, calmly) })
}

// deliver says lines as fast as all users get them. It returns the microseconds
// of CPU for one line to one user.
func (g *group) deliver(c *crowd, users int, length time.Duration) (float64, error) {
	deliveries := 0
	cpu, err := g.cpu("lines", func() error {
		_, err := alone(length, func() error {
			if err := c.say(); err != nil {
				return err
			}
			delays, err := c.await(users)
			deliveries += len(delays)
			return err
		})
		return err
	})
	return 1e6 * sum(cpu) / float64(deliveries), err
}

// measureStorm kills a follower. All its users log in at the other nodes at once, while the users
// there talk.
func measureStorm(b *bench) error {
	type storm struct{ last, p99, elections float64 }
	others := b.users / 5
	ours, bare, err := compare(b, 3, func(g *group, c *crowd) (s storm, err error) {
		homeless := newCrowd()
		defer homeless.leave()
		if err := c.come(g.clientAddrs()[:min(2, len(g.nodes))], b.users, others, calmly); err != nil {
			return s, err
		}
		if c.bare == 0 {
			if err := homeless.come(g.clientAddrs()[2:], 0, b.users, calmly); err != nil {
				return s, err
			}
			if _, err := g.admin("node lead " + nodeName(0)); err != nil {
				return s, err
			}
			g.nodes[2].end(syscall.SIGKILL)
			g.nodes = g.nodes[:2]
		}
		comeBack := func() error {
			began := time.Now()
			delays, err := c.talkDuring(10, others, func() error {
				err := homeless.come(g.clientAddrs(), 0, b.users, b.users)
				s.last = millis(time.Since(began))
				return err
			})
			s.p99 = millis(percentile(delays, 99))
			return err
		}
		_, err = g.cpu("storm", func() (err error) {
			if c.bare > 0 {
				return comeBack()
			}
			s.elections, err = g.elections(comeBack)
			return err
		})
		return s, err
	})
	if err != nil {
		return err
	}
	b.add(fmt.Sprintf("%d users of a dead node: until the last has a prompt", b.users), "ms", ours.last).beside("bare SSH", bare.last)
	b.add(fmt.Sprintf("delay of lines to %d others meanwhile, p99", others), "ms", ours.p99).beside("bare SSH", bare.p99)
	b.add("elections", "", ours.elections)
	return nil
}
