// Package outbox keeps the commands of this node until it has applied them, and sends them to
// whichever node leads. It is the sending half of "exactly once". Package fsm/stream is the other.
//
// # Invariants
//
//   - Commands are numbered from 1 in each incarnation, without gaps. Propose gives no number to a
//     command that a leader or a replica could not read.
//   - When commands may have been lost, they are sent again from the first unapplied one.
//   - Each caller is completed exactly once, in the order of the numbers, and without a lock.
//   - A caller gets ErrUnsent only if its command can never be applied.
//   - The Gate holds messages back before they have a number, so they delay no other command.
//   - Beyond MaxQueued commands, callers get ErrBusy: that is the backpressure. Only the commands that
//     end a session or attach it again are accepted then.
package outbox
