package main

import (
	"errors"
	"fmt"
	"runtime"
	"runtime/debug"
	"time"
)

// trafficStats holds the CPU use and the latency measured under steady message traffic.
type trafficStats struct {
	cpu      float64   // CPU microseconds per delivery of one message to one user, summed over all nodes
	p50, p99 float64   // latency from the speaker to a listener, in milliseconds
	cores    []float64 // CPU cores used by each node
}

func newTrafficStats(cpuSeconds float64, delays []time.Duration) trafficStats {
	return trafficStats{cpu: 1e6 * cpuSeconds / float64(len(delays)), p50: millis(percentile(delays, 50)), p99: millis(percentile(delays, 99))}
}

// warmUpAndMeasureTraffic posts messages for a warm-up period, to let the load from the logins subside, and then
// measures steady traffic.
func (g *processGroup) warmUpAndMeasureTraffic(c *clientPool, perSecond, readers int, duration time.Duration) (trafficStats, error) {
	defer pauseGC()()
	if _, err := c.postAtRate(perSecond, readers, time.After(duration/3)); err != nil {
		return trafficStats{}, err
	}
	return g.measureTraffic(c, perSecond, readers, 2*duration)
}

// pauseGC runs a garbage collection in this process and then disables the collector until resume is called. A
// collection would delay all simulated clients at once, which does not happen to real clients on separate machines.
func pauseGC() (resume func()) {
	runtime.GC()
	before := debug.SetGCPercent(-1)
	return func() { debug.SetGCPercent(before) }
}

// measureTraffic posts perSecond messages per second for the given duration, and measures CPU use and latency. Each
// message must reach the given number of readers.
func (g *processGroup) measureTraffic(c *clientPool, perSecond, readers int, duration time.Duration) (trafficStats, error) {
	var delays []time.Duration
	var took time.Duration
	cpu, err := g.measureCPU(fmt.Sprint("talk", readers), func() (err error) {
		began := time.Now()
		delays, err = c.postAtRate(perSecond, readers, time.After(duration))
		took = time.Since(began)
		return err
	})
	cost := newTrafficStats(sum(cpu), delays)
	for _, seconds := range cpu {
		cost.cores = append(cost.cores, seconds/took.Seconds())
	}
	return cost, err
}

// roomLoad specifies the number of users and the message rate in one room.
type roomLoad struct{ users, perSecond int }

func (r roomLoad) String() string {
	return fmt.Sprintf("%d users, %d lines a second", r.users, r.perSecond)
}

// roomLoads returns two loads: a large room, and a smaller room with a high message rate.
func (b *bench) roomLoads() []roomLoad { return []roomLoad{{b.users, 25}, {b.users / 5, 100}} }

// measureRooms measures each room load on three nodes.
func measureRooms(b *bench) error {
	for _, room := range b.roomLoads() {
		ours, bare, err := b.compareWithBareServer(3, func(g *processGroup, c *clientPool) (trafficStats, error) {
			if err := c.addListeners(g.clientAddrs(), 0, room.users, loginConcurrency); err != nil {
				return trafficStats{}, err
			}
			return g.warmUpAndMeasureTraffic(c, room.perSecond, room.users, b.duration)
		})
		if err != nil {
			return err
		}
		b.add(room.String()+": CPU of a delivery", "us", ours.cpu).withBaseline("bare SSH", bare.cpu)
		b.add(room.String()+": delay, p50", "ms", ours.p50).withBaseline("bare SSH", bare.p50)
		b.add(room.String()+": delay, p99", "ms", ours.p99).withBaseline("bare SSH", bare.p99)
	}
	return nil
}

// measureOverload measures each room load with ten times the message rate and ten times as many speakers. It fails
// unless every message reaches every user.
func measureOverload(b *bench) (err error) {
	const factor = 10
	for _, room := range b.roomLoads() {
		room.perSecond *= factor
		err = errors.Join(err, b.withGroup(func(g *processGroup) error {
			c := newClientPool()
			defer c.disconnect()
			if err := startMoniker(g, 3, nil); err != nil {
				return err
			}
			if err := errors.Join(c.addSpeakers(g.clientAddrs(), factor*speakers, speakerName),
				c.addListeners(g.clientAddrs(), 0, room.users, loginConcurrency)); err != nil {
				return err
			}
			var cost trafficStats
			elections, err := g.countElections(func() (err error) {
				cost, err = g.warmUpAndMeasureTraffic(c, room.perSecond, room.users, b.duration)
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
