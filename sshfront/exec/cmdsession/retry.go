package cmdsession

import (
	"cmp"
	"context"
	"errors"
	"time"

	"moniker/fsm"
	"moniker/sshfront/chat"
	"moniker/sshfront/chat/propose"
	"moniker/sshfront/text/lang"
)

// retryTimeout is the total time that a command waits for the answer to one change, including leader changes.
const retryTimeout = time.Minute

// applyWithRetries proposes a change and waits for the answer. Its command must be idempotent. The retries stop when
// the state machine accepts or refuses the command, or when the node declines it. Any error is a *host.End, or matches
// an error of package propose.
func (s *Session) applyWithRetries(ctx context.Context, idempotencyKey string, change chat.Change) (fsm.Answer, error) {
	ctx, cancel := context.WithTimeout(ctx, retryTimeout)
	defer cancel()
	for unsure := propose.ErrUnsent; ; {
		answer, err := propose.Await(ctx, func(done func(fsm.Answer, error)) { s.Apply(idempotencyKey, change, done) })
		if !propose.ShouldRetry(answer, err) {
			return answer, nil
		}
		if ctx.Err() != nil && errors.Is(err, propose.ErrUnknown) {
			return fsm.Answer{}, propose.ErrUnknown
		}
		if err != nil && !errors.Is(err, propose.ErrUnsent) {
			unsure = propose.ErrUnknown
		}
		switch err := cmp.Or(propose.DeclineReason(err), s.Check()); {
		case err != nil && unsure == propose.ErrUnknown:
			return fsm.Answer{}, lang.New("%s The last request was sent, and %s", s.Client().Lang().Error(err), propose.ErrUnknown)
		case err != nil:
			return fsm.Answer{}, err
		case !s.Wake.Await(ctx, propose.RetryInterval):
			return fsm.Answer{}, lang.New("%s cannot reach the others: %s", s.host.NodeName, unsure)
		}
	}
}
