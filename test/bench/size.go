package main

import (
	"crypto/ed25519"
	"encoding/pem"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/cmd/moniker/backup"
	"moniker/fsm"
)

// measureSize measures three nodes with many names, and many sessions in small rooms.
func measureSize(b *bench) error {
	const roomSize, perSecond = 10, 100
	names, sessions := 100*b.users, roomSize*b.users
	return b.withGroup(func(g *group) error {
		if err := startWith(g, 3, crowded(names, sessions, roomSize)); err != nil {
			return err
		}
		c := newCrowd()
		defer c.leave()
		login, err := g.logins(c, sessions)
		if err != nil {
			return err
		}
		b.add(fmt.Sprintf("%d sessions in %d rooms: CPU of a login, all nodes", sessions, b.users), "us", login)
		if err := c.addSpeakers(g.clientAddrs(), b.users/10, func(i int) string { return userName(i * roomSize) }); err != nil {
			return err
		}
		var talks stretches
		elections, err := g.elections(func() error {
			return talks.measure(g, func() (talkCost, error) { return g.stretch(c, perSecond, roomSize, 2*b.length) })
		})
		if err != nil {
			return err
		}
		calm := percentile(talks.calm, 50)
		b.add(fmt.Sprintf("%d lines a second: delay, p99, in the median stretch without a snapshot", perSecond), "ms", calm)
		b.add("CPU of a node in such a stretch", "% of a core", 100*percentile(talks.busy, 50))
		if len(talks.during) > 0 {
			b.add("delay, p99, in the median stretch with a snapshot", "ms", percentile(talks.during, 50)).beside("without", calm)
			b.add("the same in the worst stretch", "ms", slices.Max(talks.during)).beside("without", calm)
		}
		b.add("elections", "", elections)
		rss, err := g.askAll("rss")
		if err != nil {
			return err
		}
		b.add("RSS of a node", "MiB", slices.Max(rss))
		memory, err := g.askAll("memory")
		b.add("memory that a node has in use", "MiB", slices.Max(memory)/mib)
		if err != nil {
			return err
		}
		var delays []time.Duration
		elections, err = g.elections(func() (err error) {
			delays, err = g.talkDuringBackup(c, perSecond, roomSize)
			return err
		})
		if err != nil {
			return err
		}
		b.add("delay, p99, during a backup", "ms", millis(percentile(delays, 99))).beside("without", calm)
		b.add("elections during a backup", "", elections)
		return nil
	})
}

// talkDuringBackup returns the delays of a conversation that lasts while the first node writes a backup.
func (g *group) talkDuringBackup(c *crowd, perSecond, readers int) ([]time.Duration, error) {
	defer pauseCollector()()
	return c.talkDuring(perSecond, readers, func() error {
		_, err := g.admin("backup")
		return err
	})
}

// stretches has the figures of a conversation, by whether a node wrote a snapshot meanwhile.
type stretches struct {
	calm, during []float64 // p99 of the delay in each stretch
	busy         []float64 // cores that a node uses in each calm stretch
}

// measure calls stretch until each node has written a snapshot. The logins and lines make one due, unless the run is short.
func (s *stretches) measure(g *group, stretch func() (talkCost, error)) error {
	const minCalm, maxStretches = 3, 40
	defer pauseCollector()()
	written := map[int]bool{}
	for range maxStretches {
		before := g.newestSnapshots()
		talk, err := stretch()
		if err != nil {
			return err
		}
		calm := true
		for node, name := range g.newestSnapshots() {
			if name != before[node] || strings.HasSuffix(name, ".tmp") {
				written[node] = true
				calm = false
			}
		}
		if !calm {
			s.during = append(s.during, talk.p99)
			continue
		}
		s.calm = append(s.calm, talk.p99)
		s.busy = append(s.busy, sum(talk.busy)/float64(len(talk.busy)))
		if len(written) == len(g.nodes) && len(s.calm) >= minCalm {
			break
		}
	}
	return nil
}

// newestSnapshots returns the last part of the name of each node's newest snapshot. Raft names a snapshot
// TERM-INDEX-TIME, and appends .tmp while it is written.
func (g *group) newestSnapshots() []string {
	newest := make([]string, len(g.nodes))
	for i := range newest {
		paths, _ := filepath.Glob(filepath.Join(g.folder(i), "snapshots", "*-*-*")) // the pattern is valid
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
