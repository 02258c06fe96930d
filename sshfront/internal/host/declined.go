package host

import (
	"errors"

	"moniker/fsm"
	"moniker/sshfront/lang"
)

// The reasons for which a node that is not cut off declines a command. A Seat wraps one together with ErrUnsent.
var (
	// ErrDiskFull means that the disks have no room for new messages.
	ErrDiskFull error = lang.New("The server's disk is full, so it takes no messages until an operator makes room.")
	// ErrBusy means that the cluster does not keep up with its commands.
	ErrBusy error = lang.New("The server is too busy to take this now. Try again in a moment.")
)

// Declined returns ErrDiskFull or ErrBusy if err is one of them, and otherwise nil. The caller shows that reason to
// the user, and does not repeat the command.
func Declined(err error) error {
	for _, reason := range []error{ErrDiskFull, ErrBusy} {
		if errors.Is(err, reason) {
			return reason
		}
	}
	return nil
}

// earlierAnswer returns the answer to a message that the cluster has accepted before under the id line. The repeat of
// such a message must not be reported as declined, or its author would send it twice.
func (a *Attachment) earlierAnswer(line string) (answer fsm.Answer, said bool) {
	answer.Code = fsm.OK
	a.client.host.View(func(st *fsm.State) { answer.Event, said = st.People().Said(a.client.who, line) })
	return answer, said && line != ""
}
