package host

import (
	"context"

	"moniker/fsm"
	"moniker/fsm/lease"
	"moniker/sshfront/chat/texts"
)

// Exec commands and bots have no human who could decide how to handle a failure. They therefore block on login, and
// end when their session does.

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
	a.Events.RefreshAccess()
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
	if !holds.Attached || !a.Events.IsAccessCurrent() {
		a.Events.RefreshAccess()
	}
	if a.Events.Access.Live && holds.Refused == nil && h.Health().State != Lost {
		return nil
	}
	switch end := a.EndReason(); {
	case end != nil:
		if end.Cause == Excluded {
			a.TurnAway()
		}
		return end
	case h.Health().State == Lost:
		return &End{Cause: Unreachable, Text: texts.CutOffTooLong(a.client.Lang(), h.NodeName)}
	case holds.Attached || holds.Refused == nil:
		return nil
	case holds.Refused.Code == fsm.NoSession:
		return &End{Cause: Ended, Text: a.client.Lang().Text("The session has ended. Connect again.")}
	}
	return a.claimRefusedError(a.name, *holds.Refused)
}

// MarkIdle marks the session as idle, so that a long-running command or bot does not prevent its user from being
// shown as away.
func (a *Attachment) MarkIdle() {
	a.Propose("", fsm.SetIdle{Idle: true}.By, func(fsm.Answer, error) {})
}
