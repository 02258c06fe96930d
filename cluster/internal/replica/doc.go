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
//
// # Snapshot pacing
//
// A node checks every 20 to 40 s whether a snapshot is due. Each entry counts as 1 KiB more than its size, because
// small entries also take time to replay. Snapshots are at least 20 s apart, so that a follower that was briefly
// offline gets entries instead of a snapshot. During scrubbing, the interval is a sixteenth of erase.within if that
// is shorter.
//
// While messages arrive, a snapshot pauses four times as long as it works, to leave the CPU to users. The pauses add
// up to at most 30 s, or less with a short erase.within. If the finished file has a wrong checksum, the node exits
// and uses the older snapshot at its next start.
//
// The disk holds at most three snapshots, one of them unfinished. The log is bounded by the size of two snapshots or
// 2 MiB, plus what is appended in 80 s and while three snapshots are written. raft.db shrinks only when it is
// scrubbed, and the disk then briefly holds the log twice.
package replica
