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
