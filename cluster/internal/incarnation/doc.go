// Package incarnation manages everything that depends on this node's lease: the incarnation, the seats through which
// users claim and release nicknames, and the node's health.
//
//   - Renewer registers an incarnation and renews its lease, which also renews the nicknames of its sessions. When
//     the incarnation expires or ends otherwise, Renewer registers the next one.
//   - Seats holds a Seat for each connected user, and claims their nicknames again under the next incarnation.
//   - HealthMonitor derives the node's HealthState from the age of the lease.
//
// # Invariants
//
//   - Incarnation numbers and session numbers are never reused.
//   - The command stream is opened inside a Machine.View call that sees the incarnation as live. While the node runs,
//     the stream is closed only by the goroutine that applies the end of the incarnation.
//   - The node counts its lease from the time it sent a command, on a clock that keeps counting during system sleep.
//     The state machine counts the lease from the timestamp of the command's log entry, which is later. The node
//     therefore stops acting for its users before the state machine expires the lease.
//   - A seat retains a read position until the state machine has stored it or would reject it.
//   - Once an Attach command may have been applied for a session, the session's last command in the stream is the
//     command that ends the session.
//
// # Rounds
//
// All nodes renew at the multiples of a third of the TTL in cluster time, which each node estimates from the last entry
// that it has applied. A wrong estimate costs log entries and nothing else, because the boot clock bounds the time
// between two renewals.
//
// # Health
//
// A dedicated goroutine evaluates the health ten times a second, or once a second while the node serves and no timeout
// can expire that soon. The renewing goroutine cannot do so, because it may be waiting for a dead leader. A caller
// evaluates the health again if the last result is 100 ms old, which is less than the lease's safety margin.
//
// # Read positions
//
// Each renewal carries up to 128 read positions. Three times between two regular renewals, the node collects the
// positions that its state lacks and sends them in extra renewals, at most 8 of which are in flight. A position emits
// no event. The entry's outcome names the user's other terminals, and only those are woken.
//
// # Locks
//
// The lock order is HealthMonitor.evalMu, the machine's lock, Seats.mu, Seat.mu, and the stream's lock. No other lock
// is taken while Renewer.mu is held.
package incarnation
