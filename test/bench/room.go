package main

import (
	"errors"
	"fmt"
	"runtime"
	"runtime/debug"
	"time"
)

// talkCost describes a steady conversation.
type talkCost struct {
	cpu      float64   // microseconds of all nodes together, for one line to one user
	p50, p99 float64   // milliseconds from the speaker to a terminal
	busy     []float64 // cores that each node uses
}

// converse lets a conversation settle after the logins, and then measures a stretch of it.
func (g *group) converse(c *crowd, perSecond, readers int, length time.Duration) (talkCost, error) {
	defer pauseCollector()()
	if _, err := c.talk(perSecond, readers, time.After(length/3)); err != nil {
		return talkCost{}, err
	}
	return g.stretch(c, perSecond, readers, 2*length)
}

// pauseCollector collects the garbage of this process, and then no more until resume is called. A collection
// would delay all clients at once, which real ones on their own machines do not suffer.
func pauseCollector() (resume func()) {
	runtime.GC()
	before := debug.SetGCPercent(-1)
	return func() { debug.SetGCPercent(before) }
}

// stretch measures so many lines a second, each of which reaches readers.
func (g *group) stretch(c *crowd, perSecond, readers int, length time.Duration) (talkCost, error) {
	var delays []time.Duration
	var took time.Duration
	cpu, err := g.cpu(fmt.Sprint("talk", readers), func() (err error) {
		began := time.Now()
		delays, err = c.talk(perSecond, readers, time.After(length))
		took = time.Since(began)
		return err
	})
	cost := talkCost{cpu: 1e6 * sum(cpu) / float64(len(delays)), p50: millis(percentile(delays, 50)), p99: millis(percentile(delays, 99))}
	for _, seconds := range cpu {
		cost.busy = append(cost.busy, seconds/took.Seconds())
	}
	return cost, err
}

// roomLoad is a conversation in one room.
type roomLoad struct{ users, perSecond int }

func (r roomLoad) String() string {
	return fmt.Sprintf("%d users, %d lines a second", r.users, r.perSecond)
}

// roomLoads returns a large room and a fast one.
func (b *bench) roomLoads() []roomLoad { return []roomLoad{{b.users, 25}, {b.users / 5, 100}} }

// measureRooms measures each room on three nodes.
func measureRooms(b *bench) error {
	for _, room := range b.roomLoads() {
		ours, bare, err := compare(b, 3, func(g *group, c *crowd) (talkCost, error) {
			if err := c.come(g.clientAddrs(), 0, room.users, calmly); err != nil {
				return talkCost{}, err
			}
			return g.converse(c, room.perSecond, room.users, b.length)
		})
		if err != nil {
			return err
		}
		b.add(room.String()+": CPU of a delivery", "us", ours.cpu).beside("bare SSH", bare.cpu)
		b.add(room.String()+": delay, p50", "ms", ours.p50).beside("bare SSH", bare.p50)
		b.add(room.String()+": delay, p99", "ms", ours.p99).beside("bare SSH", bare.p99)
	}
	return nil
}

// measureOverload measures each room with ten times the lines and speakers. It fails unless every line reaches every user.
func measureOverload(b *bench) (err error) {
	const factor = 10
	for _, room := range b.roomLoads() {
		room.perSecond *= factor
		err = errors.Join(err, b.withGroup(func(g *group) error {
			c := newCrowd()
			defer c.leave()
			if err := startMoniker(g, 3, ""); err != nil {
				return err
			}
			if err := errors.Join(c.addSpeakers(g.clientAddrs(), factor*speakers, speakerName), c.come(g.clientAddrs(), 0, room.users, calmly)); err != nil {
				return err
			}
			var cost talkCost
			elections, err := g.elections(func() (err error) {
				cost, err = g.converse(c, room.perSecond, room.users, b.length)
				return err
			})
			if err != nil {
				return err
			}
			b.add(room.String()+": CPU of a delivery", "us", cost.cpu)
			b.add(room.String()+": delay, p50", "ms", cost.p50)
			b.add(room.String()+": delay, p99", "ms", cost.p99)
			b.add(room.String()+": elections", "", elections)
			return nil
		}))
	}
	return err
}
