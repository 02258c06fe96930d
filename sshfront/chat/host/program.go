package host

import (
	"cmp"
	"context"
	"errors"
	"time"

	"moniker/fsm"
	"moniker/fsm/lease"
	"moniker/sshfront/chat"
	"moniker/sshfront/text/lang"
)

// Exec commands and bots have no human who could decide how to handle a failure. They therefore block on login, and
// retry proposals that the cluster did not answer.

const (
	// RetryInterval is how long an exec command or bot waits before it retries a proposal.
	RetryInterval = 200 * time.Millisecond
	// answerTimeout is the total time that Do waits for an answer, including leader changes.
	answerTimeout = time.Minute
)

// Refusal is an error that explains why the cluster refused the request of an exec command.
type Refusal string

func (r Refusal) Error() string { return string(r) }

// Login claims a nickname for an exec command or bot, which starts its session, and returns the cluster's answer. Any
// error is an *End.
func (a *Attachment) Login(ctx context.Context, n lease.Nick) (fsm.Answer, error) {
	h := a.client.host
	ctx, cancel := context.WithTimeout(ctx, h.Limits.Commit)
	defer cancel()
	answer, err := a.PrepareClaim(n)(ctx)
	if err != nil {
		return answer, &End{Cause: Unreachable, Text: a.client.Lang().Text("%s.", h.NoAnswer())}
	}
	if answer.Code == fsm.NotByKey {
		return answer, a.client.wasBehindError()
	}
	a.RecordClaim(n, answer)
	if answer.Code != fsm.OK {
		return answer, a.claimRefusedError(n, answer)
	}
	a.RefreshAccess()
	return answer, nil
}

func (a *Attachment) claimRefusedError(n lease.Nick, answer fsm.Answer) *End {
	return &End{Cause: NickRefused, Text: a.Texts().NickRefused(n, answer), Code: answer.Code}
}

// Check returns an *End if the session of an exec command or bot has ended permanently. It also updates the
// attachment's nickname if an operator has renamed the user. Call Check after each wake-up. The call is cheap unless
// an event may have changed the user's access.
func (a *Attachment) Check() error {
	h, holds := a.client.host, a.Seat().Holds()
	if holds.Attached && holds.Nick.Key != a.name.Key {
		a.SetNick(holds.Nick)
	}
	if !a.Access.Live || !holds.Attached || a.Access.cursor != h.Cluster.Feed().Head() {
		a.RefreshAccess()
	}
	if a.Access.Live && holds.Refused == nil && h.Health().State != Lost {
		return nil
	}
	switch end := a.EndReason(); {
	case end != nil:
		if end.Cause == Excluded {
			a.TurnAway()
		}
		return end
	case h.Health().State == Lost:
		return &End{Cause: Unreachable, Text: a.client.Lang().Text("%s has been cut off for too long. Connect to another node.", h.NodeName)}
	case holds.Attached || holds.Refused == nil:
		return nil
	case holds.Refused.Code == fsm.NoSession:
		return &End{Cause: Ended, Text: a.client.Lang().Text("The session has ended. Connect again.")}
	}
	return a.claimRefusedError(a.name, *holds.Refused)
}

// ShouldRetry reports whether a proposal should be retried, because it is not known to have been applied or because
// the node has lost the session. The caller must call Check before it retries.
func ShouldRetry(answer fsm.Answer, err error) bool {
	return err != nil || answer.Code == fsm.NoSession || answer.Code == fsm.Stale || answer.Code == fsm.Fenced
}

// Do proposes a change and waits for the answer. The command must be idempotent, because Do retries it. The retries
// stop when the state machine accepts or refuses the command, or when the node declines it. wake must be the signal
// that the attachment raises. Any error is an *End, ErrDiskFull or ErrBusy, or wraps ErrUnsent or ErrUnknown.
func (a *Attachment) Do(ctx context.Context, wake Signal, idempotencyKey string, change chat.Change) (fsm.Answer, error) {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	for unsure := ErrUnsent; ; {
		answer, err := awaitAnswer(ctx, func(done func(fsm.Answer, error)) { a.Apply(idempotencyKey, change, done) })
		if !ShouldRetry(answer, err) {
			return answer, nil
		}
		if ctx.Err() != nil && errors.Is(err, ErrUnknown) {
			return fsm.Answer{}, ErrUnknown
		}
		if err != nil && !errors.Is(err, ErrUnsent) {
			unsure = ErrUnknown
		}
		switch err := cmp.Or(DeclineReason(err), a.Check()); {
		case err != nil && unsure == ErrUnknown:
			return fsm.Answer{}, lang.New("%s The last request was sent, and %s", a.client.Lang().Error(err), ErrUnknown)
		case err != nil:
			return fsm.Answer{}, err
		case !sleepOrWake(ctx, RetryInterval, wake):
			return fsm.Answer{}, lang.New("%s cannot reach the others: %s", a.client.host.NodeName, unsure)
		}
	}
}

// awaitAnswer calls propose and waits for its done callback. It returns ErrUnknown if ctx ends first.
func awaitAnswer(ctx context.Context, propose func(done func(fsm.Answer, error))) (fsm.Answer, error) {
	type result struct {
		answer fsm.Answer
		err    error
	}
	answered := make(chan result, 1)
	propose(func(answer fsm.Answer, err error) { answered <- result{answer, err} })
	select {
	case r := <-answered:
		return r.answer, r.err
	case <-ctx.Done():
		return fsm.Answer{}, ErrUnknown
	}
}

// MarkIdle marks the session as idle, so that a long-running command or bot does not prevent its user from being
// shown as away.
func (a *Attachment) MarkIdle() {
	a.Propose("", fsm.SetIdle{Idle: true}.By, func(fsm.Answer, error) {})
}
