// Package incarnation has what begins and ends with the lease of this node: the incarnation itself,
// the seats of its users, and the verdict whether it may act for them.
//
//   - Keeper registers an incarnation, renews its lease, and begins the next when it has ended.
//   - Seats has a Seat for each connected user, and attaches them again under the next incarnation.
//   - Judge turns the age of the lease into a Standing.
//
// # Invariants
//
//   - The number of an incarnation is never used twice, nor that of a session.
//   - The stream of commands opens inside a View that shows the incarnation live. While the node runs,
//     only the goroutine that applies the end of the incarnation closes it.
//   - The node counts its lease from the sending of a command, on a clock that includes sleep. The
//     state counts from the entry, which is later. So the node stops acting first.
//   - A seat keeps a read position until the state has it or would refuse it.
//   - The last command of a session that may be attached is the one that ends it.
//
// # Locks
//
// The order is Judge.judging, the machine's lock, Seats.mu, Seat.mu, and the lock of the stream.
// No other lock is taken while Keeper.mu is held.
package incarnation
