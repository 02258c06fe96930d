package main

import (
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"
)

const (
	fewestUsers = 10
	burst       = 10  // lines at once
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
			if err := c.addSpeakers(g.clientAddrs()[:min(2, len(g.nodes))], burst, func(i int) string { return fmt.Sprint("speaker", i) }); err != nil {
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

// measureIdle measures the CPU of three nodes without users. The busiest one is the leader.
func measureIdle(b *bench) error {
	var ours, raw []float64
	idle := func(g *group) ([]float64, error) {
		<-time.After(b.length) // the start is not measured
		return g.cpu("idle", func() error { <-time.After(2 * b.length); return nil })
	}
	err := errors.Join(
		b.withGroup(func(g *group) (err error) {
			if err = startMoniker(g, 3, ""); err == nil {
				ours, err = idle(g)
			}
			return err
		}),
		b.withGroup(func(g *group) (err error) {
			if err = startRaft(g); err == nil {
				raw, err = idle(g)
			}
			return err
		}),
	)
	if err != nil {
		return err
	}
	share := 100 / (2 * b.length.Seconds())
	b.add("CPU of the leader", "% of a core", share*slices.Max(ours)).beside("raw raft", share*slices.Max(raw))
	b.add("CPU of a follower", "% of a core", share*percentile(ours, 50)).beside("raw raft", share*percentile(raw, 50))
	return nil
}

// frontCost is what one user costs a server: microseconds of CPU, and KiB.
type frontCost struct{ login, line, burst, memory float64 }

// measureFront measures what users in one room cost one node.
func measureFront(b *bench) error {
	ours, bare, err := compare(b, 1, func(g *group, c *crowd) (cost frontCost, err error) {
		if c.bare == 0 { // the bare server asks for no signs of life
			if err := g.set("lease.ttl 3m", "keepalive.interval 1m"); err != nil {
				return cost, err
			}
		}
		before, err := g.askAll("memory")
		if err != nil {
			return cost, err
		}
		first := newCrowd() // users who come back are not announced to the others
		err = first.come(g.clientAddrs(), 0, b.users, calmly)
		if first.leave(); err != nil {
			return cost, err
		}
		<-time.After(b.length / 3) // their sessions end
		if cost.login, err = g.logins(c, b.users); err != nil {
			return cost, err
		}
		if cost.line, err = g.deliver(c, b.users, 1, b.length); err != nil {
			return cost, err
		}
		if cost.burst, err = g.deliver(c, b.users, burst, b.length); err != nil {
			return cost, err
		}
		after, err := g.askAll("memory")
		cost.memory = (sum(after) - sum(before)) / 1024 / float64(b.users)
		return cost, err
	})
	if err != nil {
		return err
	}
	b.add("CPU of a login with its first screen", "us", ours.login).beside("bare SSH", bare.login)
	b.add(fmt.Sprintf("CPU of a line to one of %d terminals", b.users), "us", ours.line).beside("bare SSH", bare.line)
	b.add(fmt.Sprintf("the same, %d lines at once", burst), "us", ours.burst).beside("bare SSH", bare.burst)
	b.add("memory of a session", "KiB", ours.memory).beside("bare SSH", bare.memory)
	return nil
}

// logins logs in users, and returns the microseconds of CPU that each costs all nodes together.
func (g *group) logins(c *crowd, users int) (float64, error) {
	cpu, err := g.cpu(fmt.Sprint("logins", users), func() error { return c.come(g.clientAddrs(), 0, users, calmly) })
	return 1e6 * sum(cpu) / float64(users), err
}

// deliver says lines, atOnce at a time, as fast as all users get them. It returns the microseconds
// of CPU for one line to one user.
func (g *group) deliver(c *crowd, users, atOnce int, length time.Duration) (float64, error) {
	deliveries := 0
	cpu, err := g.cpu(fmt.Sprint("lines", atOnce), func() error {
		_, err := alone(length, func() error {
			if err := c.say(atOnce); err != nil {
				return err
			}
			delays, err := c.await(atOnce * users)
			deliveries += len(delays)
			return err
		})
		return err
	})
	return 1e6 * sum(cpu) / float64(deliveries), err
}

// talkCost is what a steady conversation costs.
type talkCost struct {
	cpu  float64 // microseconds of all nodes together, for one line to one user
	p99  float64 // milliseconds from the speaker to a terminal
	busy float64 // cores that all nodes use together
}

// converse measures so many lines a second, each of which reaches readers.
func (g *group) converse(c *crowd, perSecond, readers int, length time.Duration) (talkCost, error) {
	var delays []time.Duration
	if _, err := c.talk(perSecond, readers, time.After(length/3)); err != nil { // the logins are not measured
		return talkCost{}, err
	}
	began := time.Now()
	cpu, err := g.cpu(fmt.Sprint("talk", readers), func() (err error) {
		delays, err = c.talk(perSecond, readers, time.After(2*length))
		return err
	})
	return talkCost{1e6 * sum(cpu) / float64(len(delays)), millis(percentile(delays, 99)), sum(cpu) / time.Since(began).Seconds()}, err
}

// measureRooms measures a large room and a fast one, on three nodes.
func measureRooms(b *bench) error {
	for _, room := range []struct{ users, perSecond int }{{b.users, 25}, {b.users / 5, 100}} {
		ours, bare, err := compare(b, 3, func(g *group, c *crowd) (talkCost, error) {
			if err := c.come(g.clientAddrs(), 0, room.users, calmly); err != nil {
				return talkCost{}, err
			}
			return g.converse(c, room.perSecond, room.users, b.length)
		})
		if err != nil {
			return err
		}
		what := fmt.Sprintf("%d users, %d lines a second: ", room.users, room.perSecond)
		b.add(what+"CPU of a delivery", "us", ours.cpu).beside("bare SSH", bare.cpu)
		b.add(what+"delay, p99", "ms", ours.p99).beside("bare SSH", bare.p99)
	}
	return nil
}

// measureStorm kills a follower. All its users log in at the other nodes at once, while the users
// there talk.
func measureStorm(b *bench) error {
	type storm struct{ last, p99 float64 }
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
		_, err = g.cpu("storm", func() error {
			var comeErr error
			began, back := time.Now(), make(chan time.Time)
			go func() {
				defer close(back)
				comeErr = homeless.come(g.clientAddrs(), 0, b.users, b.users)
				s.last = millis(time.Since(began))
			}()
			delays, err := c.talk(10, others, back)
			<-back
			s.p99 = millis(percentile(delays, 99))
			return errors.Join(comeErr, err)
		})
		return s, err
	})
	if err != nil {
		return err
	}
	b.add(fmt.Sprintf("%d users of a dead node: until the last has a prompt", b.users), "ms", ours.last).beside("bare SSH", bare.last)
	b.add(fmt.Sprintf("delay of lines to %d others meanwhile, p99", others), "ms", ours.p99).beside("bare SSH", bare.p99)
	return nil
}
