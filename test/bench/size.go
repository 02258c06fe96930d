package main

import (
	"crypto/ed25519"
	"encoding/pem"
	"fmt"
	"io"
	"slices"
	"time"

	"golang.org/x/crypto/ssh"

	"moniker/cmd/moniker/backup"
	"moniker/fsm"
)

// measureSize measures three nodes with many names, and many sessions in small rooms.
func measureSize(b *bench) error {
	const roomSize, perSecond, mib = 10, 100, 1 << 20
	const stretches = 7 // because each node writes a snapshot in one of them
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
		var delays, busy []float64
		for range stretches {
			talk, err := g.converse(c, perSecond, roomSize, b.length)
			if err != nil {
				return err
			}
			delays, busy = append(delays, talk.p99), append(busy, talk.busy)
		}
		b.add(fmt.Sprintf("%d lines a second: delay, p99, in the median stretch", perSecond), "ms", percentile(delays, 50))
		b.add("the same in the worst stretch", "ms", slices.Max(delays))
		b.add("CPU of a node in the median stretch", "% of a core", 100*percentile(busy, 50)/3)
		rss, err := g.askAll("rss")
		if err != nil {
			return err
		}
		b.add("RSS of a node", "MiB", slices.Max(rss))
		memory, err := g.askAll("memory")
		b.add("memory that a node has in use", "MiB", slices.Max(memory)/mib)
		return err
	})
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
