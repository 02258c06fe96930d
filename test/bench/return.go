package main

import (
	"errors"
	"fmt"
	"runtime"
	"runtime/metrics"
	"slices"
	"sync/atomic"
	"syscall"
	"time"
)

// survivorLauncher makes this machine resemble separate ones. The clients run before the nodes, and each of the two
// surviving nodes uses half of the cores.
func survivorLauncher() []string {
	return []string{"nice", "-n", "19", "env", fmt.Sprint("GOMAXPROCS=", max(runtime.NumCPU()/2, 1))}
}

// measureReturns kills a leader, and measures how its users return to the other two nodes.
func measureReturns(b *bench) (err error) {
	for _, users := range []int{b.users, 5 * b.users} {
		if name := fmt.Sprintf("%d users of a killed leader", users); b.rows.MatchString(name) {
			err = errors.Join(err, b.measurePrograms(name+": ", func(g *processGroup) ([]figure, error) { return g.measureReturn(users) }))
		}
	}
	return err
}

func (g *processGroup) measureReturn(users int) ([]figure, error) {
	const leader = maxVoters - 1 // the first node must survive, because it serves the metrics
	g.launcher = survivorLauncher()
	if err := startMoniker(g, maxVoters, nil); err != nil {
		return nil, err
	}
	displaced, back := newClientPool(), newClientPool()
	defer displaced.disconnect()
	defer back.disconnect()
	if err := displaced.addListeners(g.clientAddrs()[leader:], 0, users, fastLoginConcurrency); err != nil {
		return nil, err
	}
	if _, err := g.runAdmin("node lead " + nodeName(leader)); err != nil {
		return nil, err
	}
	<-time.After(time.Second) // let the first node learn the new term
	defer pauseGC()()

	var crowd returningCrowd
	var waited time.Duration
	var before, after usage
	elections, err := g.countElections(func() (err error) {
		if before, err = readUsage(g.pids()[:leader]); err != nil {
			return err
		}
		killed := time.Now()
		g.nodes[leader].stop(syscall.SIGKILL)
		g.nodes = g.nodes[:leader]
		waitedBefore := runQueueTime()
		if err := crowd.login(back, g.clientAddrs(), users, killed); err != nil {
			return err
		}
		waited = runQueueTime() - waitedBefore
		after, err = readUsage(g.pids())
		return err
	})
	if err != nil {
		return nil, err
	}
	half, all := percentile(crowd.prompted, 50).Seconds(), slices.Max(crowd.prompted).Seconds()
	return []figure{
		{"until half have authenticated", "s", percentile(crowd.authenticated, 50).Seconds()},
		{"until half are back", "s", half},
		{"until all are back", "s", all},
		{"the time for half divided by that for all", "", half / all},
		{"repeated attempts", "", float64(crowd.repeated.Load())},
		{"elections, of which one is needed", "", elections},
		{"CPU of the nodes for a login", "ms", millis(after.cpu-before.cpu) / float64(users)},
		{"a client's wait for this process, mean", "s", waited.Seconds() / float64(users)},
	}, nil
}

// returningCrowd holds the times from a node's death until each of its users has reached a stage of the login.
type returningCrowd struct {
	authenticated, prompted []time.Duration
	repeated                atomic.Int64 // number of failed attempts
}

// login logs in all users at once, each from another address. After a failure, a user pauses and tries the next node.
func (r *returningCrowd) login(c *clientPool, addrs []string, users int, began time.Time) error {
	r.authenticated, r.prompted = make([]time.Duration, users), make([]time.Duration, users)
	return runConcurrently(users, users, func(i int) error {
		for node := i; ; node++ {
			client, err := dial(addrs[node%len(addrs)], userName(i), sourceAddr(i))
			if err == nil {
				r.authenticated[i] = time.Since(began)
				err = c.addSession(client, userName(i), true)
				r.prompted[i] = time.Since(began)
			}
			if err == nil || time.Since(began) > defaultTimeout {
				return err
			}
			r.repeated.Add(1)
			<-time.After(retryPause())
		}
	})
}

// runQueueTime estimates the total time for which the goroutines of this process were runnable but did not run.
func runQueueTime() time.Duration {
	s := []metrics.Sample{{Name: "/sched/latencies:seconds"}}
	metrics.Read(s)
	h := s[0].Value.Float64Histogram()
	var seconds float64
	for i, n := range h.Counts {
		seconds += wakeUpsPerSample * float64(n) * max(h.Buckets[i], 0)
	}
	return time.Duration(seconds * float64(time.Second))
}
