package host

import (
	"errors"

	"moniker/fsm"
	"moniker/sshfront/text/lang"
)

// These errors say why a node declines a command even though it is not cut off. A Seat wraps them together with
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

// findAnswerByIdempotencyKey returns the answer for a message that the cluster has already accepted under the
// idempotency key. A node that declines a retry of that message returns this answer instead of an error. After an
// error, the author would send the message a second time.
func (a *Attachment) findAnswerByIdempotencyKey(idempotencyKey string) (answer fsm.Answer, found bool) {
	answer.Code = fsm.OK
	a.client.host.View(func(st *fsm.State) { answer.Event, found = st.Users().FindPost(a.client.who, idempotencyKey) })
	return answer, found && idempotencyKey != ""
}
