// Package outbox retains this node's commands until the node has applied them, and sends them to the current leader.
// It is the sending half of exactly-once execution. Package fsm/stream is the receiving half.
//
// # Invariants
//
//   - Commands are numbered from 1 in each incarnation, without gaps. Propose does not assign a number to a command
//     that a leader or replica could not decode.
//   - When commands may have been lost, they are sent again from the first unapplied one.
//   - Each command's callback is called exactly once, in sequence order, with no lock held.
//   - A caller gets ErrUnsent only if its command can never be applied.
//   - Backpressure holds messages back before they are numbered, so that they do not delay the commands of other
//     sessions.
//   - Once MaxQueued commands are pending, callers get ErrBusy. Only commands that end or reattach a session are
//     still accepted.
//
// # Resending
//
// At most 1024 commands are sent and unapplied, which is the number of answers that the state machine remembers. They
// are resent when the leader changes, LeaderStart is applied, a connection is new, the state machine sees a gap, or a
// second passes without progress. Neither a repeat nor a gap completes a caller. Renew, Register and Exit are not
// part of the stream.
package outbox
