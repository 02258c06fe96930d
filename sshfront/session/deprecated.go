package session

import (
	"errors"

	"moniker/sshfront/chat"
	"moniker/sshfront/internal/ops"
)

// runSlash serves the deprecated Sender.Run.
func runSlash(actor ops.Actor, line string) (ops.Change, error) {
	out := chat.Parse(line).Run(chat.CallOf(actor))
	if out.Refused {
		return ops.Change{}, errors.New(out.Answer)
	}
	return out.Change(), nil
}
