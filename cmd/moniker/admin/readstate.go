package admin

import (
	"context"
	"errors"
	"fmt"
	"time"

	"moniker/cluster"
	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/lease"
	"moniker/sshfront/text/render"
)

const (
	callTimeout   = 5 * time.Second        // time limit for a request to the cluster
	statusTimeout = time.Second            // time limit for collecting the status of all nodes
	retryInterval = 100 * time.Millisecond // delay between attempts while there is no leader

	statusHint   = "To see which nodes are up: moniker admin status"
	nodeListHint = "To list all nodes: moniker admin node list"
	nickListHint = "To list all nicknames: moniker admin nick list"
)

// readState authorizes the caller and passes the latest state to the callback. With --stale it uses this node's local
// state instead, and prints how old that state may be.
func (c *call) readState(ctx context.Context, gather func(*fsm.State)) error {
	if c.stale {
		if err := c.viewState(ctx, gather); err != nil {
			return err
		}
		c.printStateAge()
		return nil
	}
	hint := "To read " + c.config.Self + "'s own copy, which may be out of date"
	if c.staleOnNode != "" {
		return c.readLinearizable(ctx, gather, hint+", run this on its machine: "+c.staleOnNode)
	}
	return c.readLinearizable(ctx, gather, hint+": add --stale")
}

// readStateInGroups reads a long list without holding the state lock for long. It first runs the gather callback
// through readState. It then runs the visit callback for each group of nicknames and sessions (see lease.Groups), and
// locks the state separately for each group.
func (c *call) readStateInGroups(ctx context.Context, gather func(*fsm.State), visit func(s *fsm.State, group int)) error {
	if err := c.readState(ctx, gather); err != nil {
		return err
	}
	for group := range lease.Groups {
		c.node.View(func(s *fsm.State) { visit(s, group) })
	}
	return nil
}

// printStateAge writes how old this node's copy of the state may be.
func (c *call) printStateAge() {
	if !c.hasCaughtUp() {
		fmt.Fprintf(c.Stderr, "%s's own copy, of unknown age\n", c.config.Self)
		fmt.Fprintln(c.Stderr, "It has not caught up since its start, so it may show only its last snapshot, or an empty chat.")
		return
	}
	fmt.Fprintf(c.Stderr, "%s's own copy, up to %s old\n", c.config.Self, render.Ago(c.config.Age()))
}

// hasCaughtUp reports whether this node has caught up with the leader at least once since it started.
func (c *call) hasCaughtUp() bool {
	select {
	case <-c.config.CaughtUp:
		return true
	default:
		return c.config.CaughtUp == nil
	}
}

// readLinearizable waits for a read barrier, authorizes the caller and passes the latest state to the callback. If
// there is no leader, the error includes the given hint.
func (c *call) readLinearizable(ctx context.Context, gather func(*fsm.State), hint string) error {
	if err := c.awaitReadBarrier(ctx, hint); err != nil {
		return err
	}
	return c.viewState(ctx, gather)
}

func (c *call) awaitReadBarrier(ctx context.Context, hint string) error {
	timeoutCtx, cancel := context.WithTimeout(ctx, callTimeout-statusTimeout)
	defer cancel()
	if err := retryWhileNoLeader(timeoutCtx, c.readBootstrapped); err != nil {
		return c.noLeaderError(ctx, hint)
	}
	return nil
}

// readBootstrapped waits for one read barrier, and returns cluster.ErrNoLeader if the state is still empty. A new server
// leads for a moment before its first entry creates the cluster and sets the feature level.
func (c *call) readBootstrapped(ctx context.Context) error {
	if err := c.node.Read(ctx); err != nil {
		return err
	}
	if fsm.Query(c.node.View, (*fsm.State).Cluster) == "" {
		return cluster.ErrNoLeader
	}
	return nil
}

// retryWhileNoLeader calls f until f returns something other than ErrNoLeader, or until ctx ends. An election
// normally finishes within callTimeout, so a retry is likely to find the new leader.
func retryWhileNoLeader(ctx context.Context, f func(context.Context) error) error {
	for {
		err := f(ctx)
		if err == nil || !errors.Is(err, cluster.ErrNoLeader) {
			return err
		}
		timer := time.NewTimer(retryInterval)
		select {
		case <-timer.C:
		case <-ctx.Done():
			timer.Stop()
			return err
		}
	}
}

// noLeaderError returns the error for a command that found no leader. If this node cannot reach a quorum, the error
// says how many voters it can reach.
func (c *call) noLeaderError(ctx context.Context, hint string) error {
	timeoutCtx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	s := c.cluster.Status(timeoutCtx)
	up, all := s.Voters()
	e := &cli.Error{Exit: cli.NoLeader, Do: formatDiskStalls(s) + "Nothing was changed. " + hint}
	if need := all/2 + 1; all > 0 && up < need {
		e.What = fmt.Sprintf("no leader: %s reaches %d of %d voters, and a majority is %d.", c.config.Self, up, all, need)
	} else {
		e.What = fmt.Sprintf("no leader answered %s within %s.", c.config.Self, render.Ago(callTimeout))
	}
	return e
}
