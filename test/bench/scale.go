package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

const mib = 1 << 20

// measureScale runs the same user load on clusters of 3, 5 and 9 nodes.
func measureScale(b *bench) (err error) {
	for _, nodes := range []int{maxVoters, 5, maxNodes} {
		err = errors.Join(err, b.withGroup(func(g *processGroup) error { return b.measureClusterSize(g, nodes) }))
	}
	return err
}

// measureClusterSize measures the resource use of the leader and of the last node in a cluster of the given size.
// Each room has users on every node.
func (b *bench) measureClusterSize(g *processGroup, nodes int) error {
	const roomSize, perSecond = 50, 50
	rooms := 5 * b.users / roomSize
	users := rooms * roomSize
	if err := startClusterFromState(g, nodes, newPopulatedBuilder(users, users, roomSize)); err != nil {
		return err
	}
	c := newClientPool()
	defer c.disconnect()
	if _, err := g.runAdmin("node lead " + nodeName(0)); err != nil {
		return err
	}
	add := func(what, unit string, factor float64, values []float64) {
		b.add(fmt.Sprintf("%d users on %d nodes: %s of the leader", users, nodes, what), unit, factor*values[0])
		b.add(fmt.Sprintf("%d users on %d nodes: %s of the last node", users, nodes, what), unit, factor*values[nodes-1])
	}
	elections, err := g.countElections(func() error {
		logins, err := g.loginCPUByNode(c, users)
		if err != nil {
			return err
		}
		add("a login to any node, CPU", "ms", 1e3/float64(users), logins)
		if err := c.addSpeakers(g.clientAddrs(), rooms, func(i int) string { return userName(i * roomSize) }); err != nil {
			return err
		}
		// the result is unused; the "resident" command forces a garbage collection, which frees the memory left by the
		// logins
		if _, err := g.callAll("resident"); err != nil {
			return err
		}
		talk, err := g.warmUpAndMeasureTraffic(c, perSecond, roomSize, 2*b.duration)
		if err != nil {
			return err
		}
		add(fmt.Sprint(perSecond, " lines a second, CPU"), "% of a core", 100, talk.cores)
		<-time.After(keepalivePeriod) // wait until the nodes have stored the messages and all clients are idle
		idleCPU := g.startCounter("cpu")
		<-time.After(3 * b.duration)
		silent, err := idleCPU()
		if err != nil {
			return err
		}
		add("no lines, CPU", "% of a core", 100, silent)
		rss, err := g.callAll("rss")
		add("RSS", "MiB", 1, rss)
		return err
	})
	b.add(fmt.Sprintf("%d users on %d nodes: elections", users, nodes), "", elections)
	return err
}

// measureIdle measures a server without users, both as a single node and as the leader of three nodes.
func measureIdle(b *bench) (err error) {
	const secondsPerDay = 24 * 60 * 60
	for _, nodes := range []int{1, maxVoters} {
		err = errors.Join(err, b.withGroup(func(g *processGroup) error {
			if err := startMoniker(g, nodes, nil); err != nil {
				return err
			}
			<-time.After(4 * b.duration) // wait for the startup writes to finish
			written := g.startCounter("written")
			switches := g.startCounter("switches")
			var archiveWrites int
			duration := 20 * b.duration
			cpu, err := g.measureCPU("idle", func() (err error) {
				archiveWrites, err = countModifications(filepath.Join(g.dataDir(0), "archive.db-wal"), duration)
				return err
			})
			writeRates, writeErr := written()
			switchRates, switchErr := switches()
			if err := errors.Join(err, writeErr, switchErr); err != nil {
				return err
			}
			rss, err := g.nodes[0].call("rss")
			what := fmt.Sprintf("one node of %d: ", nodes)
			b.add(what+"writes of the process", "GB a day", writeRates[0]*secondsPerDay/1e9)
			b.add(what+"writes to the archive", "a minute", float64(archiveWrites)/duration.Minutes())
			b.add(what+"context switches", "a second", switchRates[0])
			b.add(what+"CPU", "% of a core", 100*cpu[0]/duration.Seconds())
			b.add(what+"RSS", "MiB", rss)
			return err
		}))
	}
	return err
}

// startCounter reads a counter in each process. The returned function reports the increases per second since then.
func (g *processGroup) startCounter(counter string) func() ([]float64, error) {
	began := time.Now()
	before, err := g.callAll(counter)
	return func() ([]float64, error) {
		if err != nil {
			return nil, err
		}
		elapsed := time.Since(began)
		rates, err := g.callAll(counter)
		for i := range rates {
			rates[i] = (rates[i] - before[i]) / elapsed.Seconds()
		}
		return rates, err
	}
}

// countModifications watches a file for the given duration, and returns how often its modification time has changed.
// It counts at most ten changes a second. The file must exist by the end.
func countModifications(file string, duration time.Duration) (count int, err error) {
	last, err := os.Stat(file)
	for end := time.Now().Add(duration); time.Now().Before(end); {
		<-time.After(min(100*time.Millisecond, time.Until(end)))
		var now os.FileInfo
		now, err = os.Stat(file)
		if err == nil && (last == nil || !now.ModTime().Equal(last.ModTime())) {
			count++
		}
		last = now
	}
	return count, err
}
