package admin

import (
	"context"
	"errors"
	"fmt"

	"moniker/cluster"
	"moniker/cmd/moniker/cli"
	"moniker/fsm"
	"moniker/fsm/setting"
	"moniker/sshfront/text/render"
)

// propose proposes command and returns nil if the state machine accepts it. subject names the command's target in
// error messages.
func (c *call) propose(ctx context.Context, command fsm.Command, subject string) error {
	answer, err := c.submit(ctx, command)
	if err != nil {
		return err
	}
	if answer.Code == fsm.NeedsLevel && c.sawOldData { // `token secret` runs on older data, but the oldest has no secret
		return c.oldDataError(ctx)
	}
	return answerToError(answer, subject)
}

// submit proposes command and returns the state machine's answer, even if that is a rejection.
func (c *call) submit(ctx context.Context, command fsm.Command) (answer fsm.Answer, err error) {
	timeoutCtx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	err = retryWhileNoLeader(timeoutCtx, func(ctx context.Context) (err error) {
		answer, err = c.node.Propose(ctx, command)
		return err
	})
	switch {
	case err == nil:
		return answer, nil
	case errors.Is(err, cluster.ErrNoLeader):
		return answer, c.noLeaderError(ctx, statusHint)
	case errors.Is(err, cluster.ErrUnsent):
		return answer, &cli.Error{
			Exit: cli.NoLeader, What: fmt.Sprintf("the cluster declared %s dead before the command was sent.", c.config.Self),
			Do: "Nothing was changed. Try again.",
		}
	case errors.Is(err, cluster.ErrBusy):
		return answer, cli.Failf("Nothing was changed. Try again in a moment.", "too many commands are waiting for the leader.")
	}
	return answer, &cli.Error{
		Exit: cli.Unknown, What: fmt.Sprintf("no answer within %s: the command may or may not have been applied.", render.Ago(callTimeout)),
		Do: "Check the current state before you repeat it.",
	}
}

// beginAuditedChange checks that the caller may change the cluster, and begins the audit entry. Every command that
// changes something must call it first. It rejects --stale.
func (c *call) beginAuditedChange(ctx context.Context) error {
	if err := c.checkCanChange(ctx); err != nil {
		return err
	}
	return c.beginAudit(ctx)
}

// readForAuditedChange calls beginAuditedChange, and then passes the latest state to gather.
func (c *call) readForAuditedChange(ctx context.Context, gather func(*fsm.State)) error {
	if err := c.beginAuditedChange(ctx); err != nil {
		return err
	}
	c.node.View(gather)
	return nil
}

// checkCanChange returns an error if --stale is set, there is no leader, the caller is not authorized, or the command
// is refused on older data. It does not write to the audit log.
func (c *call) checkCanChange(ctx context.Context) error {
	if c.stale {
		return &cli.Error{Exit: cli.Usage, What: "--stale is for commands that only read.", Do: "Leave --stale out."}
	}
	return c.readLinearizable(ctx, func(*fsm.State) {}, statusHint)
}

// answerToError converts a rejection by the state machine into an error for the operator. It returns nil if the
// command was accepted.
func answerToError(a fsm.Answer, subject string) error {
	limit := int64(0)
	reason := ""
	if a.Refusal != nil {
		limit, reason = a.Refusal.Limit, a.Refusal.Reason
	}
	switch a.Code {
	case fsm.OK:
		return nil
	case fsm.NoSuchNode:
		return noSuchNodeError(subject)
	case fsm.NoSuchNick:
		return cli.Failf(nickListHint, "no user has the nickname %s.", subject)
	case fsm.NotThere, fsm.NoSuchToken:
		return cli.Failf("", "there is no %s.", subject)
	case fsm.Exists:
		return cli.Failf("", "%s exists already.", subject)
	case fsm.LastVoter:
		return lastVoterError(subject)
	case fsm.TooMany:
		return cli.Failf("To see all limits: moniker admin setting list", "there are %s already, and that is the limit.", render.Thousands(limit))
	case fsm.Full:
		return cli.Failf("To allow more: moniker admin setting set "+string(setting.LimitPeopleBytes)+" BYTES", "the memory for user data is full.")
	case fsm.TooLong:
		return tooLongError(subject, limit)
	case fsm.BadValue:
		return cli.Failf("", "%s.", reason)
	case fsm.Taken:
		return nickTakenError(a.Refusal.Conflict)
	case fsm.IsOperator:
		return cli.Failf("To remove an operator: moniker admin operator remove KEY", "%s is an operator. Operators cannot be banned or muted.", subject)
	case fsm.NoKey:
		return cli.Failf("To end the session: moniker admin session kick ID\nTo admit no guests: moniker admin setting set guests 0",
			"%s is a guest without a key, who would be a new user at the next login.", subject)
	case fsm.KeyDenied:
		return cli.Failf("Use another key of that user. To list them: moniker admin key list NAME", "%s was removed from its user, and cannot log in.", subject)
	case fsm.OfTeam:
		return teamNickError(subject)
	case fsm.NeedsLevel:
		return cli.Failf("", "this needs feature level %d: run 'moniker admin upgrade' when all nodes run this release.", limit)
	case fsm.BadName:
		return cli.Failf("", "%s is not a valid nickname.", subject)
	}
	return cli.Failf("", "the cluster refused the command: %s (code %d).", a.Code, a.Code)
}

func tooLongError(what string, limit int64) error {
	return cli.Failf("", "%s is too long: the limit is %s bytes.", what, render.Thousands(limit))
}

func noSuchNodeError(name string) error { return cli.Failf(nodeListHint, "there is no node %s.", name) }
