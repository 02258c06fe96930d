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
	"moniker/fsm/setting"
	"moniker/sshfront/render"
)

const (
	patience     = 5 * time.Second        // time limit of a call
	statusWithin = time.Second            // to ask all nodes for their status
	retryEvery   = 100 * time.Millisecond // while there is no leader

	seeNodes  = "To see which nodes are up: moniker admin status"
	listNodes = "To list all nodes: moniker admin node list"
	listNames = "To list all names: moniker admin nick list"
)

// read runs gather on the newest state. With --stale it runs gather on this node's own copy
// and then reports how old that may be.
func (c *call) read(ctx context.Context, gather func(*fsm.State)) error {
	if c.stale {
		if err := c.permitted(); err != nil {
			return err
		}
		c.node.View(gather)
		c.tellAge()
		return nil
	}
	return c.readNewest(ctx, gather, "To read "+c.config.Self+"'s own copy, which may be out of date: add --stale")
}

// readGroups is read for long lists. After gather it calls each for every group of names and
// sessions (see lease.Groups), and locks the state for one group at a time.
func (c *call) readGroups(ctx context.Context, gather func(*fsm.State), each func(s *fsm.State, group int)) error {
	if err := c.read(ctx, gather); err != nil {
		return err
	}
	for group := range lease.Groups {
		c.node.View(func(s *fsm.State) { each(s, group) })
	}
	return nil
}

// tellAge writes how old this node's copy of the state may be.
func (c *call) tellAge() {
	if !c.caughtUp() {
		fmt.Fprintf(c.Stderr, "%s's own copy, of unknown age\n", c.config.Self)
		return
	}
	fmt.Fprintf(c.Stderr, "%s's own copy, up to %s old\n", c.config.Self, render.Ago(c.config.Age()))
}

// caughtUp reports whether this node has had the newest state at some time since its start.
func (c *call) caughtUp() bool {
	select {
	case <-c.config.Ready:
		return true
	default:
		return c.config.Ready == nil
	}
}

// readNewest runs gather on the newest state. hint is for the error if there is no leader.
func (c *call) readNewest(ctx context.Context, gather func(*fsm.State), hint string) error {
	if err := c.barrier(ctx, hint); err != nil {
		return err
	}
	if err := c.permitted(); err != nil {
		return err
	}
	c.node.View(gather)
	return nil
}

func (c *call) barrier(ctx context.Context, hint string) error {
	within, cancel := context.WithTimeout(ctx, patience-statusWithin)
	defer cancel()
	if err := retryWithoutLeader(within, c.node.Read); err != nil {
		return c.noLeader(ctx, hint)
	}
	return nil
}

// retryWithoutLeader calls f until it returns something other than ErrNoLeader, or ctx ends.
// An election takes less time than a call may.
func retryWithoutLeader(ctx context.Context, f func(context.Context) error) error {
	for {
		err := f(ctx)
		if err == nil || !errors.Is(err, cluster.ErrNoLeader) {
			return err
		}
		timer := time.NewTimer(retryEvery)
		select {
		case <-timer.C:
		case <-ctx.Done():
			timer.Stop()
			return err
		}
	}
}

// noLeader returns the error for a command that found no leader. It says how many voters
// this node reaches.
func (c *call) noLeader(ctx context.Context, hint string) error {
	within, cancel := context.WithTimeout(ctx, statusWithin)
	defer cancel()
	s := c.cluster.Status(within)
	up, all := s.Voters()
	e := &cli.Error{Exit: cli.NoLeader, Do: "Nothing was changed. " + hint}
	if need := all/2 + 1; all > 0 && up < need {
		e.What = fmt.Sprintf("no leader: %s reaches %d of %d voters, and a majority is %d.", c.config.Self, up, all, need)
	} else {
		e.What = fmt.Sprintf("no leader answered %s within %s.", c.config.Self, render.Ago(patience))
	}
	return e
}

// propose returns nil once command was applied. subject is what the command is about, for
// the text of an error.
func (c *call) propose(ctx context.Context, command fsm.Command, subject string) error {
	answer, err := c.submit(ctx, command)
	if err != nil {
		return err
	}
	return refusal(answer, subject)
}

// submit returns the state machine's answer to command.
func (c *call) submit(ctx context.Context, command fsm.Command) (answer fsm.Answer, err error) {
	within, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	err = retryWithoutLeader(within, func(ctx context.Context) (err error) {
		answer, err = c.node.Propose(ctx, command)
		return err
	})
	switch {
	case err == nil:
		return answer, nil
	case errors.Is(err, cluster.ErrNoLeader):
		return answer, c.noLeader(ctx, seeNodes)
	case errors.Is(err, cluster.ErrUnsent):
		return answer, &cli.Error{
			Exit: cli.NoLeader, What: fmt.Sprintf("the cluster declared %s dead before the command was sent.", c.config.Self),
			Do: "Nothing was changed. Try again.",
		}
	case errors.Is(err, cluster.ErrBusy):
		return answer, cli.Failf("Nothing was changed. Try again in a moment.", "too many commands are waiting for the leader.")
	}
	return answer, &cli.Error{
		Exit: cli.Unknown, What: fmt.Sprintf("no answer within %s: the command may or may not have been applied.", render.Ago(patience)),
		Do: "Check the current state before you repeat it.",
	}
}

// change records the operator's act and then runs gather on the newest state. Every command
// that changes something calls it first. It refuses --stale.
func (c *call) change(ctx context.Context, gather func(*fsm.State)) error {
	if err := c.mayChange(ctx); err != nil {
		return err
	}
	if err := c.beginAct(ctx); err != nil {
		return err
	}
	c.node.View(gather)
	return nil
}

// mayChange returns an error unless there is a leader, and the caller may change something. It records nothing.
func (c *call) mayChange(ctx context.Context) error {
	if c.stale {
		return &cli.Error{Exit: cli.Usage, What: "--stale is for commands that only read.", Do: "Leave --stale out."}
	}
	return c.readNewest(ctx, func(*fsm.State) {}, seeNodes)
}

// changeBlind is change for commands that need nothing from the state.
func (c *call) changeBlind(ctx context.Context) error { return c.change(ctx, func(*fsm.State) {}) }

// refusal returns the error for an answer of the state machine, or nil if it accepted.
func refusal(a fsm.Answer, subject string) error {
	limit := int64(0)
	why := ""
	if a.Refusal != nil {
		limit, why = a.Refusal.Limit, a.Refusal.Why
	}
	switch a.Code {
	case fsm.OK:
		return nil
	case fsm.NoSuchNode:
		return noSuchNode(subject)
	case fsm.NoSuchName:
		return cli.Failf(listNames, "no user has the name %s.", subject)
	case fsm.NotThere, fsm.NoSuchToken:
		return cli.Failf("", "there is no %s.", subject)
	case fsm.Exists:
		return cli.Failf("", "%s exists already.", subject)
	case fsm.LastVoter:
		return lastVoter(subject)
	case fsm.TooMany:
		return cli.Failf("To see all limits: moniker admin setting list", "there are %s already, and that is the limit.", render.Thousands(limit))
	case fsm.Full:
		return cli.Failf("To allow more: moniker admin setting set "+string(setting.LimitPeopleBytes)+" BYTES", "the memory for what is kept about people is full.")
	case fsm.TooLong:
		return tooLong(subject, limit)
	case fsm.BadValue:
		return cli.Failf("", "%s.", why)
	case fsm.Taken:
		return belongsToAnother(a.Refusal.Rival)
	case fsm.IsOperator:
		return cli.Failf("To remove an operator: moniker admin operator remove KEY", "%s is an operator. Operators cannot be banned or muted.", subject)
	case fsm.NoKey:
		return cli.Failf("To end the session: moniker admin session kick ID\nTo admit no guests: moniker admin setting set guests 0",
			"%s is a guest without a key, who would be a new person at the next login.", subject)
	case fsm.KeyDenied:
		return cli.Failf("Use another key of that user. To list them: moniker admin key list NAME", "%s was removed from its user, and cannot log in.", subject)
	case fsm.OfTeam:
		return errOfTeam(subject)
	case fsm.NeedsLevel:
		return cli.Failf("", "this needs feature level %d: run 'moniker admin upgrade' when all nodes run this release.", limit)
	case fsm.BadName:
		return cli.Failf("", "%s is not a valid name.", subject)
	}
	return cli.Failf("", "the cluster refused the command: %s (code %d).", a.Code, a.Code)
}

func tooLong(what string, limit int64) error {
	return cli.Failf("", "%s is too long: the limit is %s bytes.", what, render.Thousands(limit))
}

func noSuchNode(name string) error { return cli.Failf(listNodes, "there is no node %s.", name) }
