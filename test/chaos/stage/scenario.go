package stage

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"moniker/test/chaos/record"
)

// stepTimeout is how long a fault waits for one step, such as a snapshot or a join.
const stepTimeout = 20 * time.Second

var errNoProgress = errors.New("the majority made no progress")

// scenario is a multi-step fault. It starts from a healthy cluster, locks all nodes, and runs with no other fault
// active. It therefore knows which nodes are running and connected, and can require them to make progress.
type scenario struct {
	*Stage
	rng   *faultRand
	down  []*node                       // members that are killed, suspended or partitioned
	steps []string                      // descriptions of what was done
	undo  []func(context.Context) error // functions that the repair calls in reverse order
	fault *ActiveFault
}

// newScenarioFaultKind returns a kind of fault that runs a scenario. The scenario's faults stay active for a moment
// after its last step.
func newScenarioFaultKind(name, summary string, unavailable func(*Stage) string, run func(*scenario, context.Context) error) FaultKind {
	return FaultKind{
		Name: name, Summary: summary, MinDuration: time.Second, MaxDuration: 3 * time.Second, Exclusive: true, unavailable: unavailable,
		inject: func(ctx context.Context, s *Stage, d *faultRand) (*ActiveFault, error) {
			waiting, cancel := context.WithTimeout(ctx, stepTimeout)
			defer cancel()
			if err := s.AwaitRecovery(waiting); err != nil {
				return nil, err
			}
			nodes, err := s.lockNodes(d, name, len(s.members()), nil)
			if err != nil {
				return nil, err
			}
			c := &scenario{Stage: s, rng: d, fault: &ActiveFault{Nodes: nodeNames(nodes), locked: nodes, effect: record.Confirmed}}
			if err := run(c, ctx); err != nil && !errors.Is(err, errNoProgress) {
				c.logStep("the fault ends early, because %v", err)
				c.fault.effect = record.NoEffect
			}
			c.fault.Description, c.fault.repair = c.describeSteps(), c.repair
			return c.fault, nil
		},
	}
}

func (s *scenario) logStep(format string, args ...any) {
	s.steps = append(s.steps, fmt.Sprintf(format, args...))
	s.cfg.Logf("step: %s", s.steps[len(s.steps)-1])
}

func (s *scenario) describeSteps() string { return strings.Join(s.steps, "; ") }

func (s *scenario) repair(ctx context.Context) (err error) {
	for _, undo := range slices.Backward(s.undo) {
		err = errors.Join(err, undo(ctx))
	}
	return errors.Join(err, startAll(s.members()))
}

// addUndo registers a function to call when the scenario is repaired.
func (s *scenario) addUndo(undo func()) {
	s.undo = append(s.undo, func(context.Context) error {
		undo()
		return nil
	})
}

// liveNodes returns the members that are running and connected.
func (s *scenario) liveNodes() []*node { return s.otherMembers(s.down...) }

// leaderAndFollowers waits for a leader and returns it with the live followers, which are in random order.
func (s *scenario) leaderAndFollowers(ctx context.Context) (leader *node, followers []*node, err error) {
	if !awaitStep(ctx, func(context.Context) bool { leader = s.leader(); return slices.Contains(s.liveNodes(), leader) }) {
		return nil, nil, errors.New("no leader is known")
	}
	followers = slices.DeleteFunc(s.liveNodes(), func(n *node) bool { return n == leader })
	s.rng.Shuffle(len(followers), func(i, j int) { followers[i], followers[j] = followers[j], followers[i] })
	return leader, followers, nil
}

func (s *scenario) kill(nodes ...*node) {
	for _, n := range nodes {
		n.kill()
		s.down = append(s.down, n)
		s.logStep("%s is killed", n.name)
	}
}

func (s *scenario) suspendNodes(nodes ...*node) {
	resume := suspend(nodes)
	s.undo = append(s.undo, resume)
	s.down = append(s.down, nodes...)
	s.logStep("%s%ssuspended", formatNodeList(nodes), isOrAre(nodes))
}

// killUntilBareMajority kills nodes until only a bare majority is up. It never kills the given nodes.
func (s *scenario) killUntilBareMajority(keep ...*node) {
	for _, n := range s.otherMembers(slices.Concat(s.down, keep)...) {
		if len(s.liveNodes()) > len(s.members())/2+1 {
			s.kill(n)
		}
	}
}

// restart starts a node that was killed.
func (s *scenario) restart(n *node, args ...string) error {
	s.markNodeAsUp(n)
	s.logStep("%s starts", n.name)
	return n.start(args...)
}

func (s *scenario) markNodeAsUp(n *node) {
	s.down = slices.DeleteFunc(s.down, func(x *node) bool { return x == n })
}

// makeFollowerNeedSnapshot kills a follower and compacts the logs of the other nodes, so that the follower needs a
// snapshot to catch up.
func (s *scenario) makeFollowerNeedSnapshot(ctx context.Context) (*node, error) {
	_, followers, err := s.leaderAndFollowers(ctx)
	if err != nil {
		return nil, err
	}
	s.kill(followers[0])
	return followers[0], s.compactLogs(ctx)
}

func (s *scenario) compactLogs(ctx context.Context) error {
	s.logStep("%s take snapshots", formatNodeList(s.liveNodes()))
	return compactLogs(ctx, s.liveNodes()...)
}

// joinSpareNode adds a spare node to the cluster and waits until it is a voter. The repair removes the node unless it
// has become a permanent member.
func (s *scenario) joinSpareNode(ctx context.Context) (*node, error) {
	leader, _, err := s.leaderAndFollowers(ctx)
	if err != nil {
		return nil, err
	}
	n, err := s.startSpareNodeWithJoinToken(ctx, leader)
	if err != nil {
		return nil, err
	}
	s.fault.locked, s.fault.Nodes = append(s.fault.locked, n), append(s.fault.Nodes, n.name)
	s.undo = append(s.undo, func(context.Context) error {
		if n.spare {
			s.scheduleRemoval(n)
		}
		return nil
	})
	s.logStep("%s joins", n.name)
	if !s.awaitJoin(ctx, n) {
		return nil, fmt.Errorf("%s did not become a voter", n.name)
	}
	return n, nil
}

// checkProgress retries a command on every live node until the node accepts it, and records how long each node took.
// It returns errNoProgress if any node fails to accept a command in time.
func (s *scenario) checkProgress(ctx context.Context) error {
	return s.checkProgressWithin(ctx, record.ProgressMax)
}

func (s *scenario) checkProgressWithin(ctx context.Context, limit time.Duration) error {
	nodes := s.liveNodes()
	d := record.ProgressCheck{What: s.describeSteps(), From: s.elapsed(), Nodes: nodeNames(nodes), Limit: limit, Took: map[string]time.Duration{}}
	asking, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var mu sync.Mutex
	var all sync.WaitGroup
	for _, n := range nodes {
		all.Go(func() {
			if poll(asking, func(ctx context.Context) bool { return n.commitDummyEntry(ctx) == nil }) == nil {
				mu.Lock()
				defer mu.Unlock()
				d.Took[n.name] = s.elapsed() - d.From
			}
		})
	}
	all.Wait()
	if ctx.Err() != nil {
		return ctx.Err() // an interrupted check is not recorded, because the nodes had too little time
	}
	s.mu.Lock()
	s.progressChecks = append(s.progressChecks, d)
	s.mu.Unlock()
	s.cfg.Logf("commands through %s were accepted after: %v", formatNodeList(nodes), d.Took)
	if len(d.Took) < len(nodes) {
		return errNoProgress
	}
	return nil
}

// ProgressChecks returns the results of all progress checks so far.
func (s *Stage) ProgressChecks() []record.ProgressCheck {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.progressChecks)
}

// awaitStep polls a condition and reports whether it became true within stepTimeout.
func awaitStep(ctx context.Context, cond func(context.Context) bool) bool {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	return poll(ctx, cond) == nil
}
