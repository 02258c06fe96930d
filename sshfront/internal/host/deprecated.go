package host

import (
	"context"
	"time"

	"moniker/fsm"
	"moniker/fsm/id"
	"moniker/fsm/lease"
	"moniker/sshfront/internal/ops"
)

// SlashRunner converts a slash command into the change to propose. Package session supplies it for Sender.Run.
type SlashRunner func(actor ops.Actor, line string) (ops.Change, error)

// Run runs a slash command that changes the state. It counts as one message against the rate limit.
//
// Deprecated: Run exists only for programs that were written for earlier releases.
func (s *Sender) Run(ctx context.Context, line string) error {
	return s.Do(ctx, func(actor ops.Actor) (ops.Change, error) { return s.user.client.host.RunSlash(actor, line) })
}

// Range specifies which messages Client.Backlog returns. See Selection for the fields.
//
// Deprecated: Use Selection.
type Range struct {
	After, Before id.Event
	Since, Until  id.Wall
	Last          int
	Backward      bool
}

// Backlog returns the messages of a place, or of all the user's places if place is "".
//
// Deprecated: Use OpenBacklog.
func (c *Client) Backlog(place string, r Range) *Backlog {
	return c.OpenBacklog(Selection{Place: place, After: r.After, Before: r.Before, Since: r.Since, Until: r.Until, Backward: r.Backward}, r.Last)
}

// Turnstile is the type of Host.Input and Host.Logins.
//
// Deprecated: Scheduling is automatic, so this type has no effect.
type Turnstile struct{}

// Pass does nothing.
//
// Deprecated: Scheduling is automatic, so the call can be removed.
func (*Turnstile) Pass() {}

// Await does nothing.
//
// Deprecated: Scheduling is automatic, so the call can be removed.
func (*Attachment) Await() {}

// Yield does nothing.
//
// Deprecated: Scheduling is automatic, so the call can be removed.
func (*Attachment) Yield() {}

// ScanTurn returns the time at which a long history scan may take its next step.
//
// Deprecated: Use Scheduler.ReserveScanStep.
func (h *Host) ScanTurn() time.Time { return h.Scheduler.ReserveScanStep() }

// NewSender logs the client in and returns a Sender. On error there is nothing to close. The optional idempotency key
// covers all messages of the command, so that a retried command sends no message twice.
//
// Deprecated: Use CommandSession.NewSender.
func (c *Client) NewSender(ctx context.Context, again string) (*Sender, error) {
	user := c.NewCommandSession(false)
	if err := user.Open(ctx); err != nil {
		user.End()
		return nil, err
	}
	return user.NewSender(again, func(ctx context.Context, d time.Duration) error {
		if !sleepOrWake(ctx, d, nil) {
			return ErrUnsent
		}
		return nil
	}), nil
}

// Close logs the client out.
//
// Deprecated: Close is needed only for a Sender that Client.NewSender returned.
func (s *Sender) Close() { s.user.End() }

// AttachOn returns a bot attachment that uses an existing seat. The caller remains responsible for leaving the seat.
//
// Deprecated: Use NewAttachment.
func (c *Client) AttachOn(seat Seat) *Attachment {
	a := &Attachment{client: c, way: Bot, onSeat: func() {}, subscriber: subscriber{wake: func() {}}}
	a.seat.Store(&seat)
	return a
}

// Attach returns an attachment without a nickname.
//
// Deprecated: Use NewAttachment.
func (c *Client) Attach(way Way, onSeat, onEvents func()) *Attachment {
	return c.NewAttachment(way, onSeat, onEvents)
}

// NameRequest returns a function that claims a nickname.
//
// Deprecated: Use PrepareClaim.
func (a *Attachment) NameRequest(n lease.Nick) func(context.Context) (fsm.Answer, error) {
	return a.PrepareClaim(n)
}

// NameAnswered records the answer to a claim.
//
// Deprecated: Use RecordClaim.
func (a *Attachment) NameAnswered(n lease.Nick, answer fsm.Answer) { a.RecordClaim(n, answer) }

// Look reloads Access from the newest applied state.
//
// Deprecated: Use RefreshAccess.
func (a *Attachment) Look() { a.RefreshAccess() }

// AwaitStart waits until the node has started serving, and returns an *End on timeout.
//
// Deprecated: Use Client.AwaitCatchUp.
func (*Host) AwaitStart(ctx context.Context, c *Client) error { return c.AwaitCatchUp(ctx, ctx) }
