package stage

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"moniker/test/chaos/record"
)

// maintenanceFaults returns the faults that simulate routine operator work on a healthy cluster.
func maintenanceFaults() []FaultKind {
	return []FaultKind{
		{Name: "roll", Summary: "the nodes are restarted gracefully, one after the other", MinDuration: 6 * time.Second,
			MaxDuration: 12 * time.Second, inject: rollingRestart},
		{Name: "join", Summary: "a new node joins, serves clients and is removed", MinDuration: 5 * time.Second, MaxDuration: 12 * time.Second, inject: joinNode},
		{Name: "move", Summary: "nodes are started again at other addresses", MinDuration: 6 * time.Second, MaxDuration: 12 * time.Second,
			unavailable: namespacesUnavailableReason, inject: changeNodeAddresses},
		{Name: "replace", Summary: "a node is killed and removed, and a new one takes its name and address", MinDuration: time.Second,
			MaxDuration: 3 * time.Second, unavailable: requireNodes(3), inject: replaceNode},
		{Name: "rotate", Summary: "the CA is rotated, again and again", MinDuration: 3 * time.Second, MaxDuration: 9 * time.Second, inject: rotateCA},
		{Name: "lead", Summary: "leadership is transferred between nodes, again and again", MinDuration: 3 * time.Second,
			MaxDuration: 9 * time.Second, inject: transferLeadership},
	}
}

func rollingRestart(_ context.Context, s *Stage, d *faultRand) (*ActiveFault, error) {
	var times atomic.Int64
	at := d.IntN(100)
	stop := s.repeatInBackground(func(ctx context.Context) time.Duration {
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
		sleep(ctx, d.durationBetween(time.Millisecond, 500*time.Millisecond))
		if err := n.start(); err != nil {
			s.cfg.Logf("%v", err)
		}
		times.Add(1)
		attemptCtx, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		_ = n.awaitReady(attemptCtx) // other faults may keep the node from becoming ready
		return d.durationBetween(100*time.Millisecond, time.Second)
	})
	b := &ActiveFault{Description: "the nodes are restarted gracefully, one after the other", Nodes: nodeNames(s.members())}
	b.repair = func(context.Context) error {
		stop()
		b.Description = fmt.Sprintf("the nodes were restarted gracefully one after the other, %d restarts in all", times.Load())
		return nil
	}
	return b, nil
}

func namespacesUnavailableReason(s *Stage) string {
	if _, ok := s.nodes[0].machine.(readdressableMachine); ok {
		return ""
	}
	if !s.isRoot {
		return needsRoot
	}
	return "network namespaces are required"
}

// restartOnOtherPort kills the node, adds portOffset to its peer port and starts it again.
func (n *node) restartOnOtherPort(portOffset int) error {
	n.expectKill()
	n.kill()
	n.machine.(readdressableMachine).shiftPeerPort(portOffset)
	return n.start()
}

// isAddressRegistered reports whether the node's current address is recorded in the leader's replicated state.
func (s *Stage) isAddressRegistered(ctx context.Context, n *node) bool {
	return s.statusRowFromLeader(ctx, n).Peer == n.advertisedAddr()
}

// changeNodeAddresses repeatedly restarts a random node at a new address or at its previous address.
func changeNodeAddresses(_ context.Context, s *Stage, d *faultRand) (*ActiveFault, error) {
	var times atomic.Int64
	var registered atomic.Bool // whether the cluster has registered at least one new address
	away := map[*node]bool{}   // whether a node's last move was to a new address
	stop := s.repeatInBackground(func(ctx context.Context) time.Duration {
		taken, err := s.lockNodes(d, "move", 1, nil)
		if err != nil {
			return 200 * time.Millisecond
		}
		n, portOffset := taken[0], 1
		defer s.unlockNode(n)
		if away[n] && d.IntN(2) == 0 {
			portOffset = -1
		}
		if err := n.restartOnOtherPort(portOffset); err != nil {
			s.cfg.Logf("%v", err)
		}
		times.Add(1)
		away[n] = portOffset > 0
		attemptCtx, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		_ = n.awaitReady(attemptCtx) // other faults may keep the node from becoming ready
		if away[n] && poll(attemptCtx, func(ctx context.Context) bool { return s.isAddressRegistered(ctx, n) }) == nil {
			registered.Store(true)
		}
		return d.durationBetween(500*time.Millisecond, 2*time.Second)
	})
	b := &ActiveFault{Description: "nodes move to other addresses", Nodes: nodeNames(s.members())}
	b.repair = func(ctx context.Context) error {
		awaitStep(ctx, func(context.Context) bool { return registered.Load() }) // other faults may have delayed the registration
		stop()
		b.Description, b.effect = fmt.Sprintf("nodes moved to other addresses %d times", times.Load()), observedEffect(registered.Load())
		return nil
	}
	return b, nil
}

func observedEffect(seen bool) record.FaultEffect {
	if seen {
		return record.Confirmed
	}
	return record.NoEffect
}

func joinNode(ctx context.Context, s *Stage, _ *faultRand) (*ActiveFault, error) {
	leader := s.leader()
	if leader == nil {
		return nil, ErrBusy
	}
	n, err := s.startSpareNodeWithJoinToken(ctx, leader)
	if err != nil {
		return nil, err
	}
	b := &ActiveFault{Description: n.name + " joins through " + leader.name, Nodes: []string{n.name}, locked: []*node{n}}
	b.repair = func(ctx context.Context) error {
		b.effect = observedEffect(s.awaitJoin(ctx, n))
		b.Description += " and is removed" + strings.Replace(s.describeWhetherNodeSurvived(n), "; the node kept running", "", 1)
		s.scheduleRemoval(n)
		return nil
	}
	return b, nil
}

// startSpareNodeWithJoinToken reserves a spare node for the current fault and starts the node with a join token.
func (s *Stage) startSpareNodeWithJoinToken(ctx context.Context, leader *node) (*node, error) {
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
	if err := s.startJoiningNode(joining, leader, n); err != nil {
		n.kill()
		s.unlockNode(n)
		s.cfg.Logf("%v", err)
		return nil, ErrBusy
	}
	n.expectExit() // other faults may prevent the node from joining
	return n, nil
}

// awaitJoin waits for an invited node to become a voter and reports whether it did. It restarts the node if another
// fault made the node exit.
func (s *Stage) awaitJoin(ctx context.Context, n *node) bool {
	return awaitStep(ctx, func(ctx context.Context) bool {
		if leader := s.leader(); n.runningProcess() == nil && leader != nil && s.startJoiningNode(ctx, leader, n) == nil {
			n.expectExit()
		}
		return s.statusRowFromLeader(ctx, n).Voter
	})
}

func (s *Stage) scheduleRemoval(n *node) {
	s.scheduleRepair(n, "join", n.name+" is removed", func(ctx context.Context) error { return s.decommissionNode(ctx, n) })
}

// decommissionNode removes a node from the cluster, stops it and deletes its data.
func (s *Stage) decommissionNode(ctx context.Context, n *node) error {
	if leader := s.leader(); leader == n {
		for _, other := range s.otherMembers(n) {
			if _, err := s.runAdminOnAnyNode(ctx, n, "node", "lead", other.name); err == nil {
				break
			}
		}
	}
	if err := s.removeMember(ctx, n); err != nil {
		return err
	}
	n.mu.Lock()
	n.member = false
	n.mu.Unlock()
	n.expectExit()
	n.kill()
	return n.wipeData()
}

// replaceNode injects the permanent loss of a node. It kills the node, and the fault's repair adds a new node in its
// place. Because the node's data is lost, this fault never overlaps with faults that damage data.
func replaceNode(_ context.Context, s *Stage, d *faultRand) (*ActiveFault, error) {
	if len(s.pendingRepairs()) > 0 || s.hasDamagedNode() {
		return nil, ErrBusy
	}
	nodes, err := s.lockNodes(d, damageLock, 1, nil)
	if err != nil {
		return nil, err
	}
	n := nodes[0]
	n.kill()
	// the effect of the replacement is recorded separately, with the repair
	b := &ActiveFault{Description: n.name + " is lost for good", Nodes: nodeNames(nodes), locked: nodes, effect: record.Confirmed}
	b.repair = func(context.Context) error {
		s.scheduleRepair(n, "replace", n.name+" is replaced by a new node", func(ctx context.Context) error { return s.restoreVoter(ctx, n) })
		return nil
	}
	return b, nil
}

func rotateCA(_ context.Context, s *Stage, d *faultRand) (*ActiveFault, error) {
	var done atomic.Int64
	stop := s.repeatInBackground(func(ctx context.Context) time.Duration {
		if _, err := s.randomNode(d).runAdmin(ctx, "ca", "rotate"); err == nil {
			done.Add(1)
		}
		return d.durationBetween(100*time.Millisecond, 1500*time.Millisecond)
	})
	b := &ActiveFault{Description: "the CA is rotated again and again", Nodes: nodeNames(s.members())}
	b.repair = func(ctx context.Context) error {
		awaitStep(ctx, func(context.Context) bool { return done.Load() > 0 }) // other faults may have prevented every rotation so far
		stop()
		b.Description, b.effect = fmt.Sprintf("the CA was rotated %d times", done.Load()), observedEffect(done.Load() > 0)
		return nil
	}
	return b, nil
}

func transferLeadership(_ context.Context, s *Stage, d *faultRand) (*ActiveFault, error) {
	var done atomic.Int64
	stop := s.repeatInBackground(func(ctx context.Context) time.Duration {
		attemptCtx, cancel := context.WithTimeout(ctx, 3*time.Second)
		defer cancel()
		if _, err := s.randomNode(d).runAdmin(attemptCtx, "node", "lead", s.randomNode(d).name); err == nil {
			done.Add(1)
		}
		return d.durationBetween(100*time.Millisecond, 1500*time.Millisecond)
	})
	b := &ActiveFault{Description: "leadership is transferred again and again", Nodes: nodeNames(s.members())}
	b.repair = func(context.Context) error {
		stop()
		b.Description = fmt.Sprintf("leadership was transferred %d times", done.Load())
		return nil
	}
	return b, nil
}
