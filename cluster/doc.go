// Package cluster runs one node: raft, the leader's clock and batcher,
// this node's stream of commands, membership, and the feed of events.
//
// # What it promises
//
//   - What Propose or a Seat answers with success is in every later state. Callers
//     complete when their own node has applied the command, so they read their own
//     writes.
//   - A command takes effect once, however many leaders die while it is sent.
//   - ErrUnsent means that a command never takes effect. ErrUnknown means that it may
//     or may not have been applied: the caller stopped waiting, the node stopped, or a
//     snapshot replaced the entry with the answer.
//   - Cluster time advances at most as fast as the leader's monotonic clock, and at
//     most one second a turn, so that no stall, jump or change of leader ends a
//     lease early.
//   - After Read returns, View shows all that was acknowledged anywhere before Read
//     was called.
//   - Applying an entry does no I/O and never waits for a reader.
//   - A node decides itself how it may act for its users (Health), by a clock that
//     includes sleep, and wakes their seats when that changes.
//   - A removed node serves no users, and the others keep a majority without it.
//   - While a majority of the voters runs and can talk, commands are accepted, whatever the
//     other nodes do. A node whose raft configuration is stale does not lead.
//   - A node that cannot trust its store, or whose state differs from the majority's,
//     stops: Run returns why.
//
// # What it does not know
//
// SSH, terminals, what a chat command is, and the wall clock, except to stamp
// entries for people to read. Clock, network and stores are handed to it, so that
// whole clusters run in virtual time.
//
// # One message, from end to end
//
// bob presses Enter on n2. His Seat proposes Post as number 9 of n2's stream. The
// stream's sender hands it to n3, which leads, in a one-way frame. n3's batcher puts
// it into an entry with a stamp and gives that to raft. Two of three disks have it:
// raft commits. Every node's machine applies the entry to its State, appends the
// event Said to its feed, and pokes a few wakers. On n2 the answer to number 9
// completes bob's post. Sessions drain the feed from their own cursors and write.
// If n3 dies before, n2 sends 9 again to the next leader.
//
// DESIGN.md in this folder has the decisions and their reasons.
package cluster
