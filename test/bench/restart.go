package main

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"syscall"
	"time"
)

// measureReplay kills a node that has a long log, and measures its next start.
func measureReplay(b *bench) error {
	bots := min(b.users, 100)
	perBot := 30 * b.users / bots
	return b.measurePrograms(fmt.Sprintf("a log of %d messages: ", bots*perBot), func(g *processGroup) ([]figure, error) {
		if err := startMoniker(g, 1, nil); err != nil {
			return nil, err
		}
		snapshots := g.newestSnapshotTimes()
		err := runConcurrently(bots, bots, func(i int) error {
			bot, err := newPostingBot(g.clientAddr(0), speakerName(i))
			if err != nil {
				return err
			}
			defer bot.Close()
			for range perBot {
				if err := bot.post(); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
		<-time.After(b.duration / 2) // let the archive store the last messages
		g.nodes[0].stop(syscall.SIGKILL)
		if !slices.Equal(snapshots, g.newestSnapshotTimes()) {
			return nil, errors.New("a snapshot has shortened the log; use fewer -users")
		}
		g.nodes = nil
		return g.measureStart()
	})
}

// measureRestore measures `moniker restore` with a large state, and the first start after it.
func measureRestore(b *bench) error {
	names := 30 * b.users
	return b.withGroup(func(files *processGroup) error {
		backup := filepath.Join(files.dir, "backup")
		state, err := populatedState(names, 0, 0)
		if err != nil {
			return err
		}
		if err := writeBackup(backup, state); err != nil {
			return err
		}
		defer pauseGC()()
		return b.measurePrograms(fmt.Sprintf("a backup of %d names: ", names), func(g *processGroup) ([]figure, error) {
			began := time.Now()
			if _, err := g.runCLI(append([]string{"restore", "--from", backup}, g.nodeOptions(0)...)...); err != nil {
				return nil, err
			}
			restore := figure{"moniker restore", "ms", millis(time.Since(began))}
			start, err := g.measureStart()
			return append([]figure{restore}, start...), err
		})
	})
}

// measureStart starts the first node on its existing data directory, and measures it until it is ready.
func (g *processGroup) measureStart() ([]figure, error) {
	began := time.Now()
	if err := g.serve(g.nodeOptions(0)...); err != nil {
		return nil, err
	}
	took := time.Since(began)
	used, err := readUsage(g.pids())
	return []figure{
		{"until the node is ready", "ms", millis(took)},
		{"CPU of that start", "ms", millis(used.cpu)},
		{"own memory after it", "MiB", used.ownMiB},
	}, err
}
