package main

import (
	"crypto/ed25519"
	"encoding/pem"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/cmd/moniker/backup"
	"moniker/fsm"
)

// measureLargeState measures a three-node cluster with many nicknames, and with many sessions in small rooms.
func measureLargeState(b *bench) error {
	const roomSize, perSecond = 10, 100
	names, sessions := 100*b.users, roomSize*b.users
	return b.withGroup(func(g *processGroup) error {
		if err := startClusterFromState(g, 3, newPopulatedBuilder(names, sessions, roomSize)); err != nil {
			return err
		}
		c := newClientPool()
		defer c.disconnect()
		login, err := g.measureLoginCPU(c, sessions)
		if err != nil {
			return err
		}
		b.add(fmt.Sprintf("%d sessions in %d rooms: CPU of a login, all nodes", sessions, b.users), "us", login)
		if err := c.addSpeakers(g.clientAddrs(), b.users/10, func(i int) string { return userName(i * roomSize) }); err != nil {
			return err
		}
		var intervals intervalStats
		elections, err := g.countElections(func() error {
			return intervals.measure(g, func() (trafficStats, error) { return g.measureTraffic(c, perSecond, roomSize, 2*b.duration) })
		})
		if err != nil {
			return err
		}
		baseP99 := percentile(intervals.withoutSnapshot, 50)
		b.add(fmt.Sprintf("%d lines a second: delay, p99, in the median stretch without a snapshot", perSecond), "ms", baseP99)
		b.add("CPU of a node in such a stretch", "% of a core", 100*percentile(intervals.cores, 50))
		if len(intervals.withSnapshot) > 0 {
			b.add("delay, p99, in the median stretch with a snapshot", "ms", percentile(intervals.withSnapshot, 50)).withBaseline("without", baseP99)
			b.add("the same in the worst stretch", "ms", slices.Max(intervals.withSnapshot)).withBaseline("without", baseP99)
		}
		b.add("elections", "", elections)
		rss, err := g.callAll("rss")
		if err != nil {
			return err
		}
		b.add("RSS of a node", "MiB", slices.Max(rss))
		memory, err := g.callAll("memory")
		b.add("memory that a node has in use", "MiB", slices.Max(memory)/mib)
		if err != nil {
			return err
		}
		var delays []time.Duration
		elections, err = g.countElections(func() (err error) {
			delays, err = g.postDuringBackup(c, perSecond, roomSize)
			return err
		})
		if err != nil {
			return err
		}
		b.add("delay, p99, during a backup", "ms", millis(percentile(delays, 99))).withBaseline("without", baseP99)
		b.add("elections during a backup", "", elections)
		return nil
	})
}

// postDuringBackup posts messages while the first node writes a backup, and returns the delivery latencies.
func (g *processGroup) postDuringBackup(c *clientPool, perSecond, readers int) ([]time.Duration, error) {
	defer pauseGC()()
	return c.postDuring(perSecond, readers, func() error {
		_, err := g.runAdmin("backup")
		return err
	})
}

// intervalStats holds traffic results for consecutive intervals, grouped by whether any node wrote a snapshot during
// the interval.
type intervalStats struct {
	withoutSnapshot, withSnapshot []float64 // p99 latency of each interval
	cores                         []float64 // average CPU cores per node in each interval without a snapshot
}

// measure calls measureInterval until every node has written a snapshot, or until a fixed number of calls is reached.
// A short benchmark run may produce too few log entries to trigger a snapshot.
func (s *intervalStats) measure(g *processGroup, measureInterval func() (trafficStats, error)) error {
	const minWithoutSnapshot, maxIntervals = 3, 40
	defer pauseGC()()
	written := map[int]bool{}
	for range maxIntervals {
		before := g.newestSnapshotTimes()
		stats, err := measureInterval()
		if err != nil {
			return err
		}
		noSnapshot := true
		for node, name := range g.newestSnapshotTimes() {
			if name != before[node] || strings.HasSuffix(name, ".tmp") {
				written[node] = true
				noSnapshot = false
			}
		}
		if !noSnapshot {
			s.withSnapshot = append(s.withSnapshot, stats.p99)
			continue
		}
		s.withoutSnapshot = append(s.withoutSnapshot, stats.p99)
		s.cores = append(s.cores, sum(stats.cores)/float64(len(stats.cores)))
		if len(written) == len(g.nodes) && len(s.withoutSnapshot) >= minWithoutSnapshot {
			break
		}
	}
	return nil
}

// newestSnapshotTimes returns the time suffix of each node's newest snapshot. Raft names a snapshot TERM-INDEX-TIME,
// and appends .tmp while writing it.
func (g *processGroup) newestSnapshotTimes() []string {
	newest := make([]string, len(g.nodes))
	for i := range newest {
		paths, _ := fs.Glob(os.DirFS(g.dataDir(i)), "snapshots/*-*-*") // Glob fails only if the pattern is invalid
		for _, path := range paths {
			newest[i] = max(newest[i], path[strings.LastIndexByte(path, '-'):])
		}
	}
	return newest
}

func writeBackup(file string, state *fsm.State) error {
	key, err := ssh.MarshalPrivateKey(ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)), "")
	if err != nil {
		return err
	}
	return writeFile(file, func(w io.Writer) error {
		return backup.Write(w, backup.Header{Release: "bench", Made: time.Now(), Node: "n1", HostKey: pem.EncodeToMemory(key)}, state.Image())
	})
}
