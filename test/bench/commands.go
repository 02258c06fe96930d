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
	var raw, claim, post speed
	err := errors.Join(
		b.withGroup(func(g *group) (err error) { fsync, err = measureFsync(g.dir, b.length/3); return err }),
		b.withGroup(func(g *group) (err error) { raw, err = g.speedOf(startRaft, "post", b.length); return err }),
		b.withGroup(func(g *group) (err error) { claim, err = g.speedOf(startNodes, "claim", b.length); return err }),
		b.withGroup(func(g *group) (err error) { post, err = g.speedOf(startNodes, "post", b.length); return err }),
	)
	if err != nil {
		return err
	}
	b.add(fmt.Sprintf("claims, %d in flight", inFlight), "/s", claim.rate).beside("raw raft", raw.rate)
	b.add(fmt.Sprintf("posts, %d in flight", inFlight), "/s", post.rate).beside("raw raft", raw.rate)
	b.add("one post, p50", "ms", post.alone).beside("raw raft", raw.alone).beside("fsync", fsync)
	return nil
}

// speedOf starts a cluster and measures a command at the leader.
func (g *group) speedOf(start func(*group) error, command string, length time.Duration) (s speed, err error) {
	if err := start(g); err != nil {
		return s, err
	}
	nodes, err := g.leaderFirst()
	if err != nil {
		return s, err
	}
	if s.alone, err = nodes[0].ask(fmt.Sprint(command, "-alone ", length/3)); err != nil {
		return s, err
	}
	_, err = g.cpu(command, func() (err error) {
		s.rate, err = nodes[0].ask(fmt.Sprint(command, "-rate ", length))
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

// measureFailover measures for how long a cluster accepts nothing when its leader ends or freezes.
func measureFailover(b *bench) error {
	const killed, frozen, stopped = syscall.SIGKILL, syscall.SIGSTOP, syscall.SIGTERM
	var raw, ours map[syscall.Signal][]float64
	err := errors.Join(
		b.withGroup(func(g *group) (err error) { raw, err = g.gaps(startRaft, b.kills, killed, frozen); return err }),
		b.withGroup(func(g *group) (err error) {
			ours, err = g.gaps(startNodes, b.kills, killed, frozen, stopped)
			return err
		}),
	)
	if err != nil || b.kills < 1 {
		return err
	}
	add := func(how string, sig syscall.Signal, which string, p int) {
		b.add("leader "+how+" to next accepted post, "+which, "ms", percentile(ours[sig], p)).beside("raw raft", percentile(raw[sig], p))
	}
	add("killed", killed, "p50", 50)
	add("killed", killed, "longest", 100)
	add("frozen", frozen, "p50", 50)
	add("frozen", frozen, "longest", 100)
	add("stopped", stopped, "p50", 50)
	return nil
}

// gaps starts a cluster and sends each signal several times to its leader. It returns the longest time
// without a commit at a follower for each of them, in milliseconds.
func (g *group) gaps(start func(*group) error, times int, signals ...syscall.Signal) (map[syscall.Signal][]float64, error) {
	if err := start(g); err != nil {
		return nil, err
	}
	all := map[syscall.Signal][]float64{}
	for _, sig := range slices.Repeat(signals, max(times, 0)) {
		nodes, err := g.leaderFirst()
		if err != nil {
			return nil, err
		}
		if _, err := nodes[1].ask("gap-begin"); err != nil {
			return nil, err
		}
		if sig != syscall.SIGSTOP {
			nodes[0].end(sig)
		} else if err := nodes[0].proc.Signal(sig); err != nil {
			return nil, err
		}
		gap, err := nodes[1].ask("gap-end")
		if err != nil {
			return nil, err
		}
		all[sig] = append(all[sig], gap)
		nodes[0].end(syscall.SIGKILL) // if it is frozen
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
		c[name+suffix] = timed(func(length time.Duration) (float64, error) { return measure(length, one) })
	}
}

// timed returns a command whose argument is a duration.
func timed(f func(time.Duration) (float64, error)) func(string) (float64, error) {
	return func(args string) (float64, error) {
		length, err := time.ParseDuration(args)
		if err != nil {
			return 0, err
		}
		return f(length)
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
