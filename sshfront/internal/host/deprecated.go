package host

import (
	"context"
	"time"

	"moniker/fsm/id"
	"moniker/sshfront/internal/ops"
)

// SlashRunner returns the change of a slash command. Package session supplies it for Sender.Run.
type SlashRunner func(actor ops.Actor, line string) (ops.Change, error)

// Run runs a slash command that changes something. It costs a line.
//
// Deprecated: Only programs of earlier releases use it.
func (s *Sender) Run(ctx context.Context, line string) error {
	return s.Do(ctx, func(actor ops.Actor) (ops.Change, error) { return s.user.client.host.RunSlash(actor, line) })
}

// Range has the bounds of Client.Backlog. See Selection.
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
// Deprecated: The scheduler needs no call.
type Turnstile struct{}

// Pass does nothing.
//
// Deprecated: The scheduler needs no call.
func (*Turnstile) Pass() {}

// Await does nothing.
//
// Deprecated: The scheduler needs no call.
func (*Attachment) Await() {}

// Yield does nothing.
//
// Deprecated: The scheduler needs no call.
func (*Attachment) Yield() {}

// ScanTurn returns when a search through many messages may take its next step.
//
// Deprecated: Use Scheduler.NextScan.
func (h *Host) ScanTurn() time.Time { return h.Scheduler.NextScan() }

// NewSender logs the client in. If that fails, there is nothing to close. again is an id that the
// user has chosen for all messages of the command, so that a repeated command sends none of them
// twice; it may be empty.
//
// Deprecated: Use CommandSession.NewSender.
func (c *Client) NewSender(ctx context.Context, again string) (*Sender, error) {
	user := c.NewCommandSession(false)
	if err := user.Open(ctx); err != nil {
		user.End()
		return nil, err
	}
	return user.NewSender(again, func(ctx context.Context, d time.Duration) error {
		if !pause(ctx, d, nil) {
			return ErrUnsent
		}
		return nil
	}), nil
}

// Close logs the client out.
//
// Deprecated: Only a Sender from Client.NewSender needs it.
func (s *Sender) Close() { s.user.End() }

// AttachOn is Attach for a bot whose seat the caller has opened, and leaves.
//
// Deprecated: Use Attach.
func (c *Client) AttachOn(seat Seat) *Attachment {
	a := &Attachment{client: c, way: Bot, onSeat: func() {}, listener: listener{wake: func() {}}}
	a.seat.Store(&seat)
	return a
}
