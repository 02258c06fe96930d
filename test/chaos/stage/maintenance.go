package stage

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"moniker/test/chaos/record"
)

// maintenanceFaults are operations that an operator performs on a healthy cluster.
func maintenanceFaults() []Kind {
	return []Kind{
		{Name: "roll", Summary: "the nodes are restarted gracefully, one after the other", Shortest: 6 * time.Second, Longest: 12 * time.Second, inject: rollingRestart},
		{Name: "join", Summary: "a new node joins, serves clients and is removed", Shortest: 5 * time.Second, Longest: 12 * time.Second, inject: joinNode},
		{Name: "move", Summary: "nodes are started again at other addresses", Shortest: 6 * time.Second, Longest: 12 * time.Second, unavailable: namespacesUnavailable, inject: moveNodes},
		{Name: "replace", Summary: "a node is killed and removed, and a new one takes its name and address", Shortest: time.Second, Longest: 3 * time.Second, unavailable: atLeast(3), inject: replaceNode},
		{Name: "rotate", Summary: "the CA is rotated, again and again", Shortest: 3 * time.Second, Longest: 9 * time.Second, inject: rotateCA},
		{Name: "lead", Summary: "leadership is transferred between nodes, again and again", Shortest: 3 * time.Second, Longest: 9 * time.Second, inject: transferLeadership},
	}
}

func rollingRestart(_ context.Context, s *Stage, d *random) (*ActiveFault, error) {
	var times atomic.Int64
	at := d.IntN(100)
	stop := s.repeat(func(ctx context.Context) time.Duration {
		all := s.members()
		n := all[at%len(all)]
		at++
		if _, err := s.lockNodes(d, "roll", 1, n); err != nil {
			return 200 * time.Millisecond
		}
		defer s.unlockNode(n)
		if err := n.stop(); err != nil {
			s.mu.Lock()
			s.exits = append(s.exits, err.Error())
			s.mu.Unlock()
		}
		pause(ctx, d.between(time.Millisecond, 500*time.Millisecond))
		if err := n.start(); err != nil {
			s.cfg.Logf("%v", err)
		}
		times.Add(1)
		once, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		_ = n.ready(once) // other faults may prevent it
		return d.between(100*time.Millisecond, time.Second)
	})
	b := &ActiveFault{What: "the nodes are restarted gracefully, one after the other", Nodes: names(s.members())}
	b.repair = func(context.Context) error {
		stop()
		b.What = fmt.Sprintf("the nodes were restarted gracefully one after the other, %d restarts in all", times.Load())
		return nil
	}
	return b, nil
}

func namespacesUnavailable(s *Stage) string {
	if _, ok := s.nodes[0].machine.(movable); !ok {
		return "this fault requires network namespaces"
	}
	return ""
}

// move kills the node and starts it at a port that is higher or lower by so much.
func (n *node) move(by int) error {
	n.expectKill()
	n.kill()
	n.machine.(movable).move(by)
	return n.start()
}

// knowsAddress reports whether the leader's state has the present address of a node.
func (s *Stage) knowsAddress(ctx context.Context, n *node) bool {
	return s.leaderRow(ctx, n).Peer == n.advertised()
}

// moveNodes gives one node after the other a new address, or the one that it had before.
func moveNodes(_ context.Context, s *Stage, d *random) (*ActiveFault, error) {
	var times atomic.Int64
	var registered atomic.Bool // the cluster has had a new address in its state
	away := map[*node]bool{}   // its last move was to a new address
	stop := s.repeat(func(ctx context.Context) time.Duration {
		taken, err := s.lockNodes(d, "move", 1, nil)
		if err != nil {
			return 200 * time.Millisecond
		}
		n, by := taken[0], 1
		defer s.unlockNode(n)
		if away[n] && d.IntN(2) == 0 {
			by = -1
		}
		if err := n.move(by); err != nil {
			s.cfg.Logf("%v", err)
		}
		times.Add(1)
		away[n] = by > 0
		once, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		_ = n.ready(once) // other faults may prevent it
		if away[n] && poll(once, func(ctx context.Context) bool { return s.knowsAddress(ctx, n) }) == nil {
			registered.Store(true)
		}
		return d.between(500*time.Millisecond, 2*time.Second)
	})
	b := &ActiveFault{What: "nodes move to other addresses", Nodes: names(s.members())}
	b.repair = func(ctx context.Context) error {
		await(ctx, func(context.Context) bool { return registered.Load() }) // other faults may have prevented it so far
		stop()
		b.What, b.effect = fmt.Sprintf("nodes moved to other addresses %d times", times.Load()), effectIf(registered.Load())
		return nil
	}
	return b, nil
}

func effectIf(seen bool) record.Effect {
	if seen {
		return record.Confirmed
	}
	return record.NoEffect
}

func joinNode(ctx context.Context, s *Stage, _ *random) (*ActiveFault, error) {
	through := s.leader()
	if through == nil {
		return nil, ErrBusy
	}
	n, err := s.inviteSpare(ctx, through)
	if err != nil {
		return nil, err
	}
	b := &ActiveFault{What: n.name + " joins through " + through.name, Nodes: []string{n.name}, locked: []*node{n}}
	b.repair = func(ctx context.Context) error {
		b.effect = effectIf(s.awaitJoin(ctx, n))
		b.What += " and is removed" + strings.Replace(s.survival(n), "; the node kept running", "", 1)
		s.scheduleRemoval(n)
		return nil
	}
	return b, nil
}

// inviteSpare locks a spare node and starts it, so that it joins.
func (s *Stage) inviteSpare(ctx context.Context, through *node) (*node, error) {
	var n *node
	for _, x := range s.nodes {
		x.mu.Lock()
		if x.spare && !x.member && x.lockedBy == "" {
			n = x
		}
		x.mu.Unlock()
	}
	if n == nil {
		return nil, ErrBusy
	}
	n.mu.Lock()
	n.lockedBy = "join"
	n.mu.Unlock()
	joining, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	if err := s.invite(joining, through, n); err != nil {
		n.kill()
		s.unlockNode(n)
		s.cfg.Logf("%v", err)
		return nil, ErrBusy
	}
	n.expectEnd() // other faults may prevent it from joining
	return n, nil
}

// awaitJoin reports whether a node that was invited becomes a voter. It starts the node again if
// another fault has made it give up.
func (s *Stage) awaitJoin(ctx context.Context, n *node) bool {
	return await(ctx, func(ctx context.Context) bool {
		if through := s.leader(); n.process() == nil && through != nil && s.invite(ctx, through, n) == nil {
			n.expectEnd()
		}
		return s.leaderRow(ctx, n).Voter
	})
}

func (s *Stage) scheduleRemoval(n *node) {
	s.scheduleRepair(n, "join", n.name+" is removed", func(ctx context.Context) error { return s.removeForGood(ctx, n) })
}

// removeForGood removes a node from the cluster, stops it and deletes its data.
func (s *Stage) removeForGood(ctx context.Context, n *node) error {
	if leader := s.leader(); leader == n {
		for _, other := range s.others(n) {
			if _, err := s.adminAny(ctx, n, "node", "lead", other.name); err == nil {
				break
			}
		}
	}
	if err := s.remove(ctx, n); err != nil {
		return err
	}
	n.mu.Lock()
	n.member = false
	n.mu.Unlock()
	n.expectEnd()
	n.kill()
	return n.wipe()
}

// replaceNode loses the data of a node, so it excludes the faults that damage data.
func replaceNode(_ context.Context, s *Stage, d *random) (*ActiveFault, error) {
	if len(s.pendingRepairs()) > 0 || s.damagePending() {
		return nil, ErrBusy
	}
	nodes, err := s.lockNodes(d, damageLock, 1, nil)
	if err != nil {
		return nil, err
	}
	n := nodes[0]
	n.kill()
	b := &ActiveFault{What: n.name + " is lost for good", Nodes: names(nodes), locked: nodes, effect: record.Confirmed} // its repair has an effect of its own
	b.repair = func(context.Context) error {
		s.scheduleRepair(n, "replace", n.name+" is replaced by a new node", func(ctx context.Context) error { return s.restoreVoter(ctx, n) })
		return nil
	}
	return b, nil
}

func rotateCA(_ context.Context, s *Stage, d *random) (*ActiveFault, error) {
	var done atomic.Int64
	stop := s.repeat(func(ctx context.Context) time.Duration {
		if _, err := s.randomNode(d).admin(ctx, "ca", "rotate"); err == nil {
			done.Add(1)
		}
		return d.between(100*time.Millisecond, 1500*time.Millisecond)
	})
	b := &ActiveFault{What: "the CA is rotated again and again", Nodes: names(s.members())}
	b.repair = func(ctx context.Context) error {
		await(ctx, func(context.Context) bool { return done.Load() > 0 }) // other faults may have prevented it so far
		stop()
		b.What, b.effect = fmt.Sprintf("the CA was rotated %d times", done.Load()), effectIf(done.Load() > 0)
		return nil
	}
	return b, nil
}

func transferLeadership(_ context.Context, s *Stage, d *random) (*ActiveFault, error) {
	var done atomic.Int64
	stop := s.repeat(func(ctx context.Context) time.Duration {
		once, cancel := context.WithTimeout(ctx, 3*time.Second)
		defer cancel()
		if _, err := s.randomNode(d).admin(once, "node", "lead", s.randomNode(d).name); err == nil {
			done.Add(1)
		}
		return d.between(100*time.Millisecond, 1500*time.Millisecond)
	})
	b := &ActiveFault{What: "leadership is transferred again and again", Nodes: names(s.members())}
	b.repair = func(context.Context) error {
		stop()
		b.What = fmt.Sprintf("leadership was transferred %d times", done.Load())
		return nil
	}
	return b, nil
}
