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

// stepWithin is how long a fault waits for one step, such as a snapshot or a join.
const stepWithin = 20 * time.Second

var errNoProgress = errors.New("the majority made no progress")

// scene is a fault of several steps. It starts from a healthy cluster and locks all nodes, and no
// other fault runs beside it. So it knows which nodes run and can talk, and may demand progress
// from them.
type scene struct {
	*Stage
	d     *random
	down  []*node                       // members that are dead, frozen or cut off
	steps []string                      // descriptions of what was done
	undo  []func(context.Context) error // the repair calls them in reverse order
	fault *ActiveFault
}

// sceneKind returns the fault that plays a scene. After the last step, the faults stay for a moment.
func sceneKind(name, summary string, unavailable func(*Stage) string, play func(*scene, context.Context) error) Kind {
	return Kind{
		Name: name, Summary: summary, Shortest: time.Second, Longest: 3 * time.Second, Alone: true, unavailable: unavailable,
		inject: func(ctx context.Context, s *Stage, d *random) (*ActiveFault, error) {
			waiting, cancel := context.WithTimeout(ctx, stepWithin)
			defer cancel()
			if err := s.AwaitRecovery(waiting); err != nil {
				return nil, err
			}
			nodes, err := s.lockNodes(d, name, len(s.members()), nil)
			if err != nil {
				return nil, err
			}
			c := &scene{Stage: s, d: d, fault: &ActiveFault{Nodes: names(nodes), locked: nodes, effect: record.Confirmed}}
			if err := play(c, ctx); err != nil && !errors.Is(err, errNoProgress) {
				c.step("the fault ends early, because %v", err)
				c.fault.effect = record.NoEffect
			}
			c.fault.What, c.fault.repair = c.story(), c.repair
			return c.fault, nil
		},
	}
}

func (c *scene) step(format string, args ...any) {
	c.steps = append(c.steps, fmt.Sprintf(format, args...))
	c.cfg.Logf("step: %s", c.steps[len(c.steps)-1])
}

func (c *scene) story() string { return strings.Join(c.steps, "; ") }

func (c *scene) repair(ctx context.Context) (err error) {
	for _, undo := range slices.Backward(c.undo) {
		err = errors.Join(err, undo(ctx))
	}
	return errors.Join(err, startAll(c.members()))
}

// atRepair adds a step that cannot fail to the repair.
func (c *scene) atRepair(undo func()) {
	c.undo = append(c.undo, func(context.Context) error {
		undo()
		return nil
	})
}

// up returns the members that run and can talk.
func (c *scene) up() []*node { return c.others(c.down...) }

// roles returns the leader, and the other nodes that are up in random order.
func (c *scene) roles(ctx context.Context) (leader *node, followers []*node, err error) {
	if !await(ctx, func(context.Context) bool { leader = c.leader(); return slices.Contains(c.up(), leader) }) {
		return nil, nil, errors.New("no leader is known")
	}
	followers = slices.DeleteFunc(c.up(), func(n *node) bool { return n == leader })
	c.d.Shuffle(len(followers), func(i, j int) { followers[i], followers[j] = followers[j], followers[i] })
	return leader, followers, nil
}

func (c *scene) kill(nodes ...*node) {
	for _, n := range nodes {
		n.kill()
		c.down = append(c.down, n)
		c.step("%s is killed", n.name)
	}
}

func (c *scene) freeze(nodes ...*node) {
	resume := suspend(nodes)
	c.undo = append(c.undo, resume)
	c.down = append(c.down, nodes...)
	c.step("%s%ssuspended", nodeList(nodes), isOrAre(nodes))
}

// killToMajority kills nodes other than keep until only a bare majority is up.
func (c *scene) killToMajority(keep ...*node) {
	for _, n := range c.others(slices.Concat(c.down, keep)...) {
		if len(c.up()) > len(c.members())/2+1 {
			c.kill(n)
		}
	}
}

// restart starts a node that was killed.
func (c *scene) restart(n *node, args ...string) error {
	c.markUp(n)
	c.step("%s starts", n.name)
	return n.start(args...)
}

func (c *scene) markUp(n *node) {
	c.down = slices.DeleteFunc(c.down, func(x *node) bool { return x == n })
}

// leaveBehind kills a follower and compacts the logs of the others, so that it needs a snapshot.
func (c *scene) leaveBehind(ctx context.Context) (*node, error) {
	_, followers, err := c.roles(ctx)
	if err != nil {
		return nil, err
	}
	c.kill(followers[0])
	return followers[0], c.compact(ctx)
}

func (c *scene) compact(ctx context.Context) error {
	c.step("%s take snapshots", nodeList(c.up()))
	return compact(ctx, c.up()...)
}

// join lets a spare node join and waits until it votes. The repair removes the node if it is still
// a spare one then.
func (c *scene) join(ctx context.Context) (*node, error) {
	leader, _, err := c.roles(ctx)
	if err != nil {
		return nil, err
	}
	n, err := c.inviteSpare(ctx, leader)
	if err != nil {
		return nil, err
	}
	c.fault.locked, c.fault.Nodes = append(c.fault.locked, n), append(c.fault.Nodes, n.name)
	c.undo = append(c.undo, func(context.Context) error {
		if n.spare {
			c.scheduleRemoval(n)
		}
		return nil
	})
	c.step("%s joins", n.name)
	if !c.awaitJoin(ctx, n) {
		return nil, fmt.Errorf("%s did not become a voter", n.name)
	}
	return n, nil
}

// demand sends commands through every node that is up until each has accepted one, and records how
// long that took. It returns errNoProgress if a node has accepted none in time.
func (c *scene) demand(ctx context.Context) error {
	nodes := c.up()
	d := record.Demand{What: c.story(), From: c.elapsed(), Through: names(nodes), Took: map[string]time.Duration{}}
	asking, cancel := context.WithTimeout(ctx, record.ProgressMax)
	defer cancel()
	var mu sync.Mutex
	var all sync.WaitGroup
	for _, n := range nodes {
		all.Go(func() {
			if poll(asking, func(ctx context.Context) bool { return n.write(ctx) == nil }) == nil {
				mu.Lock()
				defer mu.Unlock()
				d.Took[n.name] = c.elapsed() - d.From
			}
		})
	}
	all.Wait()
	if ctx.Err() != nil {
		return ctx.Err() // the nodes did not get their time
	}
	c.mu.Lock()
	c.demands = append(c.demands, d)
	c.mu.Unlock()
	c.cfg.Logf("commands through %s were accepted after: %v", nodeList(nodes), d.Took)
	if len(d.Took) < len(nodes) {
		return errNoProgress
	}
	return nil
}

// Demands returns the demands for progress so far.
func (s *Stage) Demands() []record.Demand {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.demands)
}

// await reports whether try returned true within the time for a step.
func await(ctx context.Context, try func(context.Context) bool) bool {
	ctx, cancel := context.WithTimeout(ctx, stepWithin)
	defer cancel()
	return poll(ctx, try) == nil
}
