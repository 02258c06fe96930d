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

const inFlight = 512 // number of concurrent commands in a throughput measurement

// commandPerf holds the throughput and the latency of a command.
type commandPerf struct {
	rate    float64 // commands per second, with inFlight commands running concurrently
	latency float64 // median milliseconds per command without concurrent load
}

// measureCommands measures the performance of nickname claims and posts on three nodes.
func measureCommands(b *bench) error {
	var fsync float64
	var raw, claim, post commandPerf
	err := errors.Join(
		b.withGroup(func(g *processGroup) (err error) { fsync, err = measureFsync(g.dir, b.duration/3); return err }),
		b.withGroup(func(g *processGroup) (err error) {
			raw, err = g.measureCommand(startRaft, "post", b.duration)
			return err
		}),
		b.withGroup(func(g *processGroup) (err error) {
			claim, err = g.measureCommand(startNodes, "claim", b.duration)
			return err
		}),
		b.withGroup(func(g *processGroup) (err error) {
			post, err = g.measureCommand(startNodes, "post", b.duration)
			return err
		}),
	)
	if err != nil {
		return err
	}
	b.add(fmt.Sprintf("claims, %d in flight", inFlight), "/s", claim.rate).withBaseline("raw raft without state", raw.rate)
	b.add(fmt.Sprintf("posts, %d in flight", inFlight), "/s", post.rate).withBaseline("raw raft without state", raw.rate)
	b.add("one post, p50", "ms", post.latency).withBaseline("raw raft", raw.latency).withBaseline("fsync", fsync)
	return nil
}

// measureCommand starts a cluster and measures a command's latency and throughput on the leader.
func (g *processGroup) measureCommand(start func(*processGroup) error, command string, duration time.Duration) (s commandPerf, err error) {
	if err := start(g); err != nil {
		return s, err
	}
	nodes, err := g.nodesLeaderFirst()
	if err != nil {
		return s, err
	}
	if s.latency, err = nodes[0].call(fmt.Sprint(command, "-alone ", duration/3)); err != nil {
		return s, err
	}
	_, err = g.measureCPU(command, func() (err error) {
		s.rate, err = nodes[0].call(fmt.Sprint(command, "-rate ", duration))
		return err
	})
	return s, err
}

// nodesLeaderFirst waits for a leader, and returns the nodes with the leader at index 0.
func (g *processGroup) nodesLeaderFirst() (nodes []*process, err error) {
	err = retry(func() error {
		leads, err := g.callAll("leads")
		i := slices.Index(leads, 1)
		if err != nil || i < 0 {
			return cmp.Or(err, errors.New("there is no leader with three voters"))
		}
		nodes = slices.Concat(g.nodes[i:], g.nodes[:i])
		return nil
	})
	return nodes, err
}

// measureFailover measures how long a cluster cannot commit after its leader is killed, suspended or shut down
// gracefully.
func measureFailover(b *bench) error {
	const killed, frozen, stopped = syscall.SIGKILL, syscall.SIGSTOP, syscall.SIGTERM
	var raw, ours map[syscall.Signal][]float64
	err := errors.Join(
		b.withGroup(func(g *processGroup) (err error) {
			raw, err = g.measureOutages(startRaft, b.kills, killed, frozen)
			return err
		}),
		b.withGroup(func(g *processGroup) (err error) {
			ours, err = g.measureOutages(startNodes, b.kills, killed, frozen, stopped)
			return err
		}),
	)
	if err != nil || b.kills < 1 {
		return err
	}
	add := func(how string, sig syscall.Signal, which string, p int) {
		b.add("leader "+how+" to next accepted post, "+which, "ms", percentile(ours[sig], p)).withBaseline("raw raft", percentile(raw[sig], p))
	}
	add("killed", killed, "p50", 50)
	add("killed", killed, "longest", 100)
	add("frozen", frozen, "p50", 50)
	add("frozen", frozen, "longest", 100)
	add("stopped", stopped, "p50", 50)
	return nil
}

// measureOutages starts a cluster and repeatedly sends each signal to the current leader. For each trial, it returns
// the longest time in milliseconds that a follower waited for a commit, grouped by signal.
func (g *processGroup) measureOutages(start func(*processGroup) error, times int, signals ...syscall.Signal) (map[syscall.Signal][]float64, error) {
	if err := start(g); err != nil {
		return nil, err
	}
	all := map[syscall.Signal][]float64{}
	for _, sig := range slices.Repeat(signals, max(times, 0)) {
		nodes, err := g.nodesLeaderFirst()
		if err != nil {
			return nil, err
		}
		if _, err := nodes[1].call("gap-begin"); err != nil {
			return nil, err
		}
		if sig != syscall.SIGSTOP {
			nodes[0].stop(sig)
		} else if err := nodes[0].proc.Signal(sig); err != nil {
			return nil, err
		}
		gap, err := nodes[1].call("gap-end")
		if err != nil {
			return nil, err
		}
		all[sig] = append(all[sig], gap)
		nodes[0].stop(syscall.SIGKILL) // kill the old leader, because SIGSTOP only suspends it
		if err := nodes[0].start(); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// measureFsync returns the median time in milliseconds to write and fsync one page.
func measureFsync(dir string, duration time.Duration) (float64, error) {
	f, err := os.Create(filepath.Join(dir, "page"))
	if err != nil {
		return 0, err
	}
	defer f.Close()
	page := make([]byte, 4<<10)
	return measureLatency(duration, func() error {
		_, err := f.WriteAt(page, 0)
		return errors.Join(err, f.Sync())
	})
}

// addLoadCommands registers the commands NAME-rate and NAME-alone, which measure the throughput and the latency of
// op.
func (c commandHandlers) addLoadCommands(name string, op func() error) {
	for suffix, measure := range map[string]func(time.Duration, func() error) (float64, error){"-rate": measureThroughput, "-alone": measureLatency} {
		c[name+suffix] = withDurationArg(func(duration time.Duration) (float64, error) { return measure(duration, op) })
	}
}

// withDurationArg wraps f in a command handler that parses its argument as a duration.
func withDurationArg(f func(time.Duration) (float64, error)) func(string) (float64, error) {
	return func(args string) (float64, error) {
		duration, err := time.ParseDuration(args)
		if err != nil {
			return 0, err
		}
		return f(duration)
	}
}

// addOutageCommands registers two commands. "gap-begin" starts calling the commit callback in a loop. "gap-end" stops
// the loop and returns the duration of the longest call in milliseconds. It first lets a few more calls finish,
// because calls that the old leader committed do not show the outage.
func (c commandHandlers) addOutageCommands(commit func() error) {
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

// measureThroughput calls op from inFlight goroutines for the given duration, and returns the completed calls per
// second.
func measureThroughput(duration time.Duration, op func() error) (float64, error) {
	var count atomic.Int64
	var wg sync.WaitGroup
	errs := make([]error, inFlight)
	start := time.Now()
	for i := range errs {
		wg.Go(func() {
			for more := true; more; more = errs[i] == nil && time.Since(start) < duration {
				errs[i] = op()
				count.Add(1)
			}
		})
	}
	wg.Wait()
	return float64(count.Load()) / time.Since(start).Seconds(), cmp.Or(errs...)
}

// measureLatency calls op sequentially for the given duration, and returns the median latency in milliseconds.
func measureLatency(duration time.Duration, op func() error) (float64, error) {
	var all []time.Duration
	for start := time.Now(); all == nil || time.Since(start) < duration; {
		at := time.Now()
		if err := op(); err != nil {
			return 0, err
		}
		all = append(all, time.Since(at))
	}
	return millis(percentile(all, 50)), nil
}
