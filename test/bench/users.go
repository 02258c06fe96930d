package main

import (
	"errors"
	"fmt"
	"syscall"
	"time"
)

const (
	minUsers  = 10
	speakers  = 10
	lineBytes = 100 // approximate size of moniker's output for one message plus the prompt
)

// compareWithBareServer runs a measurement twice, on a moniker cluster and on a single bare SSH server. The callback
// receives a client pool whose speakers (the clients that post messages) are already connected to the first two
// nodes.
func (b *bench) compareWithBareServer[T any](nodes int, measure func(*processGroup, *clientPool) (T, error)) (ours, bare T, err error) {
	with := func(result *T, padTo int, start func(*processGroup) error) error {
		return b.withGroup(func(g *processGroup) (err error) {
			c := newClientPool()
			c.padTo = padTo
			defer c.disconnect()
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
		with(&ours, 0, func(g *processGroup) error { return startMoniker(g, nodes, nil) }),
		with(&bare, lineBytes, func(g *processGroup) error { return g.start("bare", g.clientAddr(0)) }),
	)
	return ours, bare, err
}

// perUserCost holds a server's CPU time and memory use per user. The CPU times are in microseconds.
type perUserCost struct{ firstLoginCPU, loginCPU, deliveryCPU, memoryKiB, rssKiB float64 }

// measurePerUserCost measures CPU and memory per user on a single node, with all users in one room.
func measurePerUserCost(b *bench) error {
	ours, bare, err := b.compareWithBareServer(1, func(g *processGroup, c *clientPool) (cost perUserCost, err error) {
		if c.padTo == 0 { // exclude keepalives from moniker's measurement, because the bare server sends none
			if err := g.slowDownKeepalives(); err != nil {
				return cost, err
			}
		}
		before, err := g.callAll("memory")
		if err != nil {
			return cost, err
		}
		first := newClientPool()
		defer first.disconnect()
		cost.rssKiB, err = g.measureRSSPerSession(b.users, func() (err error) { cost.firstLoginCPU, err = g.measureLoginCPU(first, b.users); return err })
		first.disconnect()
		if err != nil {
			return cost, err
		}
		<-time.After(b.duration / 3) // wait for the first pool's sessions to end
		if cost.loginCPU, err = g.measureLoginCPU(c, b.users); err != nil {
			return cost, err
		}
		if cost.deliveryCPU, err = g.measureDeliveryCPU(c, b.users, b.duration); err != nil {
			return cost, err
		}
		after, err := g.callAll("memory")
		cost.memoryKiB = (sum(after) - sum(before)) / 1024 / float64(b.users)
		return cost, err
	})
	if err != nil {
		return err
	}
	b.add(fmt.Sprintf("CPU of the login of one of %d newcomers, who are announced", b.users),
		"us", ours.firstLoginCPU).withBaseline("bare SSH", bare.firstLoginCPU)
	b.add("CPU of the login of a user who comes back", "us", ours.loginCPU).withBaseline("bare SSH", bare.loginCPU)
	b.add(fmt.Sprintf("CPU of a line to one of %d terminals", b.users), "us", ours.deliveryCPU).withBaseline("bare SSH", bare.deliveryCPU)
	b.add("memory that a session has in use", "KiB", ours.memoryKiB).withBaseline("bare SSH", bare.memoryKiB)
	b.add("RSS of a session", "KiB", ours.rssKiB).withBaseline("bare SSH", bare.rssKiB)
	return nil
}

// measureRSSPerSession calls openSessions and returns the growth of the first node's RSS, in KiB per session.
func (g *processGroup) measureRSSPerSession(sessions int, openSessions func() error) (float64, error) {
	before, err := g.nodes[0].call("resident")
	if err := errors.Join(err, openSessions()); err != nil {
		return 0, err
	}
	after, err := g.nodes[0].call("rss")
	return 1024 * (after - before) / float64(sessions), err
}

// measureLoginCPU logs in the given number of users and returns the CPU microseconds per login, summed over all
// nodes.
func (g *processGroup) measureLoginCPU(c *clientPool, users int) (float64, error) {
	cpu, err := g.loginCPUByNode(c, users)
	return 1e6 * sum(cpu) / float64(users), err
}

// loginCPUByNode logs in the given number of users, spread over all nodes, and returns the CPU seconds that each node
// used.
func (g *processGroup) loginCPUByNode(c *clientPool, users int) ([]float64, error) {
	return g.measureCPU(fmt.Sprint("logins", users), func() error { return c.addListeners(g.clientAddrs(), 0, users, loginConcurrency) })
}

// measureDeliveryCPU posts messages one at a time, waiting for each to reach all users. It returns the CPU
// microseconds per delivery.
func (g *processGroup) measureDeliveryCPU(c *clientPool, users int, duration time.Duration) (float64, error) {
	deliveries := 0
	cpu, err := g.measureCPU("lines", func() error {
		_, err := measureLatency(duration, func() error {
			if err := c.postMessage(); err != nil {
				return err
			}
			delays, err := c.awaitDeliveries(users)
			deliveries += len(delays)
			return err
		})
		return err
	})
	return 1e6 * sum(cpu) / float64(deliveries), err
}

// measureReconnectStorm kills a follower. All of its users then log in to the other nodes simultaneously, while the
// users already on those nodes exchange messages.
func measureReconnectStorm(b *bench) error {
	type storm struct{ last, p99, elections float64 }
	others := b.users / 5
	ours, bare, err := b.compareWithBareServer(3, func(g *processGroup, c *clientPool) (s storm, err error) {
		displaced := newClientPool()
		defer displaced.disconnect()
		if err := c.addListeners(g.clientAddrs()[:min(2, len(g.nodes))], b.users, others, loginConcurrency); err != nil {
			return s, err
		}
		if c.padTo == 0 {
			if err := displaced.addListeners(g.clientAddrs()[2:], 0, b.users, loginConcurrency); err != nil {
				return s, err
			}
			if _, err := g.runAdmin("node lead " + nodeName(0)); err != nil {
				return s, err
			}
			g.nodes[2].stop(syscall.SIGKILL)
			g.nodes = g.nodes[:2]
		}
		reconnect := func() error {
			began := time.Now()
			delays, err := c.postDuring(10, others, func() error {
				err := displaced.addListeners(g.clientAddrs(), 0, b.users, b.users)
				s.last = millis(time.Since(began))
				return err
			})
			s.p99 = millis(percentile(delays, 99))
			return err
		}
		_, err = g.measureCPU("storm", func() (err error) {
			if c.padTo > 0 {
				return reconnect()
			}
			s.elections, err = g.countElections(reconnect)
			return err
		})
		return s, err
	})
	if err != nil {
		return err
	}
	b.add(fmt.Sprintf("%d users of a dead node: until the last has a prompt", b.users), "ms", ours.last).withBaseline("bare SSH", bare.last)
	b.add(fmt.Sprintf("delay of lines to %d others meanwhile, p99", others), "ms", ours.p99).withBaseline("bare SSH", bare.p99)
	b.add("elections", "", ours.elections)
	return nil
}
