package host

import (
	"context"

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
