// Package replica is this node's copy of the state: the state machine as raft calls it, the feed of
// its events, and its snapshots.
//
// # Invariants
//
//   - Only raft's applying goroutine changes the state. It does no I/O for an entry, and the hooks
//     and the readers of the feed never make it wait.
//   - Events are published under the machine's write lock, so a cursor that is read inside View
//     fits the state that View shows.
//   - Summary never waits for the lock, and is never older than what View has shown.
//   - After an entry that it cannot read, the machine applies nothing, writes and restores no
//     snapshot, and halts the node.
//   - A snapshot counts as written only after it was read back, and the archive has its entries.
package replica
