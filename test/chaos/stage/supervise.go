package stage

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"moniker/test/chaos/record"
)

const superviseInterval = 200 * time.Millisecond

// supervise restarts nodes that ended unexpectedly, as a service manager would, and records their
// exits.
func (s *Stage) supervise() {
	ticker := time.NewTicker(superviseInterval)
	defer ticker.Stop()
	for {
		select {
		case <-s.ctx.Done():
			return
		case <-ticker.C:
		}
		for _, n := range s.members() {
			s.superviseNode(n)
		}
	}
}

func (s *Stage) superviseNode(n *node) {
	n.mu.Lock()
	p := n.current
	dead := p != nil && p.Ended()
	unexpected := dead && !p.exitExpected
	free := dead && n.lockedBy == ""
	if unexpected {
		p.exitExpected = true
	}
	n.mu.Unlock()
	if unexpected {
		what := fmt.Sprintf("%s exited unexpectedly after %.1f s, %.1f s into the run: %s",
			n.name, time.Since(p.began).Seconds(), time.Since(s.cfg.Began).Seconds(), n.lastOutput(p))
		s.mu.Lock()
		s.exits = append(s.exits, what)
		s.mu.Unlock()
		s.cfg.Logf("%s", what)
	}
	if free && s.ctx.Err() == nil {
		if err := n.start(); err != nil {
			s.cfg.Logf("%v", err)
		}
	}
}

// runRepairs retries pending repairs until they succeed.
func (s *Stage) runRepairs() {
	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()
	for {
		select {
		case <-s.ctx.Done():
			return
		case <-ticker.C:
		}
		s.mu.Lock()
		var n *node
		var d pendingRepair
		for n, d = range s.repairs {
			break
		}
		s.mu.Unlock()
		if n == nil {
			continue
		}
		trying, cancel := context.WithTimeout(s.ctx, 20*time.Second)
		err := d.try(trying)
		cancel()
		if err != nil {
			s.cfg.Logf("%v; retrying", err)
			continue
		}
		s.mu.Lock()
		delete(s.repairs, n)
		s.repaired = append(s.repaired, record.Fault{Kind: "repair-" + d.faultKind, What: d.what, Node: []string{n.name}, From: d.from, To: s.elapsed(), Effect: record.Confirmed})
		s.mu.Unlock()
		s.unlockNode(n)
	}
}

// pendingRepair is a repair that has not succeeded yet. Its node stays locked until the repair succeeds.
type pendingRepair struct {
	faultKind, what string
	from            time.Duration
	try             func(context.Context) error
}

// scheduleRepair adds a repair that is retried until it succeeds.
func (s *Stage) scheduleRepair(n *node, faultKind, what string, repair func(context.Context) error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.repairs[n] = pendingRepair{faultKind, what, s.elapsed(), repair}
}

// Repairs returns the finished and the pending repairs that took place in the background.
func (s *Stage) Repairs() []record.Fault {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := slices.Clone(s.repaired)
	for n, d := range s.repairs {
		all = append(all, record.Fault{Kind: "repair-" + d.faultKind, What: d.what + ", without success", Node: []string{n.name}, From: d.from, To: s.elapsed(), Effect: record.NoEffect})
	}
	slices.SortFunc(all, func(a, b record.Fault) int { return cmp.Compare(a.From, b.From) })
	return all
}

// pendingRepairs returns the nodes whose repair has not succeeded yet.
func (s *Stage) pendingRepairs() []*node {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.repairs))
}

// Sample returns the current leader, the views and indexes of the nodes, and the resources that they use.
func (s *Stage) Sample() record.Sample {
	sample := record.Sample{Leader: s.leaderName(), Views: s.recentNodeViews(), RSS: map[string]int64{}, Files: map[string]int{}, Goroutines: map[string]int{}}
	sample.Indexes = map[string]record.RaftIndexes{}
	for _, n := range s.members() {
		if at, ok := n.raftIndexes(); ok {
			sample.Indexes[n.name] = at
		}
		if rss, files, ok := n.resourceUsage(); ok {
			sample.RSS[n.name], sample.Files[n.name] = rss, files
			if data, err := os.ReadFile(n.goroutineFile); err == nil {
				count, _ := strconv.Atoi(strings.TrimSpace(string(data)))
				sample.Goroutines[n.name] = count
			}
		}
	}
	return sample
}

// ProcessLifetimes returns the lifetimes of all node processes.
func (s *Stage) ProcessLifetimes() []record.ProcessLifetime {
	var all []record.ProcessLifetime
	for _, n := range s.nodes {
		n.mu.Lock()
		for _, p := range n.processes {
			life := record.ProcessLifetime{Node: n.name, From: p.began.Sub(s.cfg.Began), Previous: p.program.previous}
			if p.Ended() {
				life.To, life.End = p.EndedAt().Sub(s.cfg.Began), cmp.Or(p.endedBy, "itself")
			}
			if !p.termSent.IsZero() {
				life.StopRequested = p.termSent.Sub(s.cfg.Began)
			}
			all = append(all, life)
		}
		n.mu.Unlock()
	}
	return all
}
