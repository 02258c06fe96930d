// Package propose says what can become of a proposed command, and whether to propose it again.
//
// A proposal ends with the state machine's answer, or with an error. Each interface then has a loop of its own,
// because they promise different things:
//
//   - A terminal returns an unsent message to its user, whose audience may have changed, and reports an unknown outcome.
//     Under `moniker chat` the line stays queued, and is sent again here or on the next node.
//   - A bot's connection plans the request again, without a time limit, and delivers events meanwhile. After an unknown
//     outcome it repeats only an idempotent request.
//   - An exec command blocks, and proposes the same change again for a limited time. Its exit status says whether the
//     outcome is known.
package propose

import (
	"context"
	"errors"
	"time"

	"moniker/fsm"
	"moniker/sshfront/text/lang"
)

// RetryInterval is how long an exec command or bot waits before it retries a proposal.
const RetryInterval = 200 * time.Millisecond

// Every error of a proposal matches one of these errors with errors.Is.
var (
	// ErrUnsent means that the command was not applied and never will be.
	ErrUnsent error = lang.New("it was not sent")
	// ErrUnknown means that the command may or may not have been applied.
	ErrUnknown error = lang.New("it is not known whether it was done")
)

// These errors say why a node declines a command even though it is not cut off. The node wraps them together with
// ErrUnsent.
var (
	// ErrDiskFull means that the disks have no room for new messages.
	ErrDiskFull error = lang.New("The server's disk is full, so it takes no messages until an operator makes room.")
	// ErrBusy means that the cluster does not keep up with its commands.
	ErrBusy error = lang.New("The server is too busy to take this now. Try again in a moment.")
)

// DeclineReason returns ErrDiskFull or ErrBusy if err wraps one of them, and nil otherwise. The caller should show
// the reason to the user and not retry the command.
func DeclineReason(err error) error {
	for _, reason := range []error{ErrDiskFull, ErrBusy} {
		if errors.Is(err, reason) {
			return reason
		}
	}
	return nil
}

// Func sends a proposal. It calls done once, on any goroutine.
type Func func(done func(fsm.Answer, error))

// ShouldRetry reports whether a proposal should be retried, because it is not known to have been applied or because
// the node has lost the session. Before it retries, the caller must check that its session has not ended.
func ShouldRetry(answer fsm.Answer, err error) bool {
	return err != nil || answer.Code == fsm.NoSession || answer.Code == fsm.Stale || answer.Code == fsm.Fenced
}

// Await sends a proposal and waits for its answer. It returns ErrUnknown if ctx ends first.
func Await(ctx context.Context, send Func) (fsm.Answer, error) {
	type result struct {
		answer fsm.Answer
		err    error
	}
	answered := make(chan result, 1)
	send(func(answer fsm.Answer, err error) { answered <- result{answer, err} })
	select {
	case r := <-answered:
		return r.answer, r.err
	case <-ctx.Done():
		return fsm.Answer{}, ErrUnknown
	}
}
