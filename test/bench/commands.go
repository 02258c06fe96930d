package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const inFlight = 512 // commands under way in a load

// speed is how fast a command is done.
type speed struct {
	rate  float64 // a second, with inFlight under way
	alone float64 // milliseconds, at the median
}

// measureCommands measures claims and posts on three nodes.
func measureCommands(b *bench) error {
	var fsync float64
	var raw, etcd speed
	err := errors.Join(
		b.withGroup(func(g *group) (err error) { fsync, err = measureFsync(g.dir, b.length/3); return err }),
		b.withGroup(func(g *group) (err error) { etcd, err = measureEtcd(g, b.length); return err }),
		b.withGroup(func(g *group) (err error) { raw, err = g.speedOf(startRaft, "post", 0, b.length); return err }),
	)
	if err != nil {
		return err
	}
	for _, command := range []string{"claim", "post"} {
		for node, where := range []string{"the leader", "a follower"} {
			var s speed
			if err := b.withGroup(func(g *group) (err error) { s, err = g.speedOf(startNodes, command, node, b.length); return err }); err != nil {
				return err
			}
			many := b.add(fmt.Sprintf("%ss at %s, %d in flight", command, where, inFlight), "/s", s.rate).beside("raw raft", raw.rate)
			one := b.add(fmt.Sprintf("one %s at %s, p50", command, where), "ms", s.alone).beside("raw raft", raw.alone).beside("fsync", fsync)
			if command == "claim" {
				many.beside("etcd", etcd.rate)
				one.beside("etcd", etcd.alone)
			}
		}
	}
	return nil
}

// speedOf starts a cluster and measures a command at the leader (0) or at a follower (1).
func (g *group) speedOf(start func(*group) error, command string, node int, length time.Duration) (s speed, err error) {
	if err := start(g); err != nil {
		return s, err
	}
	nodes, err := g.leaderFirst()
	if err != nil {
		return s, err
	}
	if s.alone, err = nodes[node].ask(fmt.Sprint(command, "-alone ", length/3)); err != nil {
		return s, err
	}
	_, err = g.cpu(fmt.Sprint(command, node), func() (err error) {
		s.rate, err = nodes[node].ask(fmt.Sprint(command, "-rate ", length))
		return err
	})
	return s, err
}

// leaderFirst waits for a leader, and returns the nodes with it in front.
func (g *group) leaderFirst() (nodes []*process, err error) {
	err = retry(func() error {
		leads, err := g.askAll("leads")
		i := slices.Index(leads, 1)
		if err != nil || i < 0 {
			return cmp.Or(err, errors.New("there is no leader with three voters"))
		}
		nodes = slices.Concat(g.nodes[i:], g.nodes[:i])
		return nil
	})
	return nodes, err
}

// measureFailover measures for how long a cluster accepts nothing when its leader ends.
func measureFailover(b *bench) error {
	var raw, killed, stopped []float64
	err := errors.Join(
		b.withGroup(func(g *group) (err error) { raw, err = g.gaps(startRaft, syscall.SIGKILL, b.kills); return err }),
		b.withGroup(func(g *group) (err error) { killed, err = g.gaps(startNodes, syscall.SIGKILL, b.kills); return err }),
		b.withGroup(func(g *group) (err error) { stopped, err = g.gaps(startNodes, syscall.SIGTERM, b.kills); return err }),
	)
	if err != nil || b.kills < 1 {
		return err
	}
	b.add("leader killed to next accepted post, p50", "ms", percentile(killed, 50)).beside("raw raft", percentile(raw, 50))
	b.add("leader killed to next accepted post, longest", "ms", slices.Max(killed)).beside("raw raft", slices.Max(raw))
	b.add("leader stopped to next accepted post, p50", "ms", percentile(stopped, 50))
	return nil
}

// gaps starts a cluster and ends its leader several times. It returns the longest time without a
// commit at a follower for each of them, in milliseconds.
func (g *group) gaps(start func(*group) error, sig os.Signal, times int) (all []float64, err error) {
	if err := start(g); err != nil {
		return nil, err
	}
	for range times {
		nodes, err := g.leaderFirst()
		if err != nil {
			return nil, err
		}
		if _, err := nodes[1].ask("gap-begin"); err != nil {
			return nil, err
		}
		nodes[0].end(sig)
		gap, err := nodes[1].ask("gap-end")
		if err != nil {
			return nil, err
		}
		all = append(all, gap)
		if err := nodes[0].start(); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// measureFsync returns the milliseconds that it takes to write one page to the disk.
func measureFsync(dir string, length time.Duration) (float64, error) {
	f, err := os.Create(filepath.Join(dir, "page"))
	if err != nil {
		return 0, err
	}
	defer f.Close()
	page := make([]byte, 4<<10)
	return alone(length, func() error {
		_, err := f.WriteAt(page, 0)
		return errors.Join(err, f.Sync())
	})
}

// addLoad adds the commands NAME-rate and NAME-alone, which measure one.
func (c commands) addLoad(name string, one func() error) {
	for suffix, measure := range map[string]func(time.Duration, func() error) (float64, error){"-rate": rate, "-alone": alone} {
		c[name+suffix] = func(args string) (float64, error) {
			length, err := time.ParseDuration(args)
			if err != nil {
				return 0, err
			}
			return measure(length, one)
		}
	}
}

// addGap adds the commands gap-begin and gap-end. The second one answers with the milliseconds of
// the longest call of commit between them. It waits for some more calls, because the first ones may
// end with what the old leader has committed.
func (c commands) addGap(commit func() error) {
	var ending atomic.Bool
	var longest time.Duration
	ended := make(chan error)
	c["gap-begin"] = func(string) (float64, error) {
		ending.Store(false)
		longest = 0
		first := commit()
		go func() {
			var err error
			for more := 5; more > 0 && err == nil; {
				if ending.Load() {
					more--
				}
				began := time.Now()
				err = commit()
				longest = max(longest, time.Since(began))
			}
			ended <- err
		}()
		return 0, first
	}
	c["gap-end"] = func(string) (float64, error) {
		ending.Store(true)
		err := <-ended
		return millis(longest), err
	}
}

// rate returns how many calls end in a second, with inFlight under way.
func rate(length time.Duration, one func() error) (float64, error) {
	var count atomic.Int64
	var wg sync.WaitGroup
	errs := make([]error, inFlight)
	start := time.Now()
	for i := range errs {
		wg.Go(func() {
			for more := true; more; more = errs[i] == nil && time.Since(start) < length {
				errs[i] = one()
				count.Add(1)
			}
		})
	}
	wg.Wait()
	return float64(count.Load()) / time.Since(start).Seconds(), cmp.Or(errs...)
}

// alone returns the median milliseconds of a call without other load.
func alone(length time.Duration, one func() error) (float64, error) {
	var all []time.Duration
	for start := time.Now(); all == nil || time.Since(start) < length; {
		at := time.Now()
		if err := one(); err != nil {
			return 0, err
		}
		all = append(all, time.Since(at))
	}
	return millis(percentile(all, 50)), nil
}
