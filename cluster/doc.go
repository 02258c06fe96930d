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
// entries and to let messages expire. Clock, network and stores are handed to it, so
// that whole clusters run in virtual time.
//
// # Parts
//
// Node (node.go) wires the packages in internal, and api.go has its methods. Each package has a doc with
// its invariants, and imports only packages above it here. Where it needs one below, Node gives it a hook.
//
//	base         who this node is, its clock and log, errors, ways to wait
//	raftlog      the levels of raft's own lines in the log
//	replica      the state machine as raft calls it, the feed of events, snapshots
//	view         who leads, who votes and who is a member, without a lock
//	timing       time-outs that suit the disks and links
//	peer         addresses of other nodes, and the messages to them
//	roster       which nodes may connect
//	archiver     writes the archive, and fills its gaps from other nodes
//	raftguard    starts raft, and has every guard against its faults
//	leader       the batcher and cluster time, forwarding, reads, handover
//	failover     replaces a leader that is gone, before raft's time-outs
//	outbox       this node's numbered commands, until it has applied them
//	incarnation  this node's lease, its users' seats, its health
//	integrity    stops a node whose state has diverged or was rolled back
//	survey       status, measurements, other clusters
//	retention    proposes which messages expire
//	scrub        removes erased text from this node's files
//	secrets      SSH host keys and the CA, outside the log
//	join         admits new nodes
//	membership   changes raft's configuration, removal, search, feature level
//
// Package archive has the SQLite file of the archive.
// Package store has the other files. epoch.go reads and writes them while no node runs. Package fake has
// what the tests of the parts share.
//
// # One message, from end to end
//
// bob presses Enter on n2. His Seat (incarnation) proposes Post as number 9 of n2's
// stream (outbox). The Forwarder (leader) hands it to n3, which leads, in a one-way
// frame (peer). n3's batcher puts it into an entry with a stamp and gives that to raft.
// Two of three disks have it: raft commits. Every node's Machine (replica) applies the
// entry to its State, appends the event Said to its feed, and wakes the readers. On n2
// the answer to number 9 completes bob's post. Sessions drain the feed from their own
// cursors and write. If n3 dies before, n2 sends 9 again to the next leader.
//
// docs/design.md and docs/membership.md have the decisions and their reasons, and docs/raft.md the
// traps of Raft.
package cluster
