// Package replica maintains this node's copy of the replicated state. It provides the raft.FSM implementation, the
// event feed and snapshots.
//
// # Invariants
//
//   - Only raft's apply goroutine changes the state. Applying an entry does no I/O, and never waits for hooks or feed
//     readers.
//   - Events are published under the machine's write lock, so a feed cursor read inside View is consistent with the
//     state that View shows.
//   - Summary never waits for the lock, and is never older than what View has shown.
//   - After an entry that it cannot decode, the machine halts the node. It applies no further entries and neither
//     writes nor restores snapshots.
//   - A snapshot is complete only after it has been read back successfully and the archive has stored the entries
//     that it covers.
package replica
