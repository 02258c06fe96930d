// Package cluster runs one node: raft, the leader's clock and batcher,
// this node's stream of commands, membership, and the feed of events.
//
// # Guarantees
//
//   - If Propose or a Seat reports that a command succeeded, every later state includes the command. A call returns
//     only after the caller's own node has applied the command, so callers read their own writes.
//   - A command takes effect only once, no matter how many leaders fail while it is in flight.
//   - ErrUnsent means that a command never takes effect. ErrUnknown means that it may
//     or may not have been applied: the caller stopped waiting, the node stopped, or a
//     snapshot replaced the entry with the answer.
//   - Cluster time advances no faster than the leader's monotonic clock, and by at most one second per iteration of
//     the batcher. A stall, clock jump or leader change therefore cannot make a lease expire early.
//   - After Read returns, View shows every write that any node acknowledged before Read was called.
//   - Applying an entry does no I/O and never waits for a reader.
//   - Each node decides locally whether it may act for its users (see Health), using a clock that keeps counting
//     during system sleep. It wakes the users' seats when its health changes.
//   - A node admits no users below fsm.Oldest. A cluster on older data raises itself to that level when all members
//     support it.
//   - A removed node serves no users, and the remaining nodes can still form a majority.
//   - Commands are accepted as long as a majority of the voters is up and connected, whatever the other nodes do. A
//     node whose raft configuration is stale does not lead.
//   - A node stops if it cannot trust its store or if its state differs from the majority's. Run returns the reason.
//
// # Out of scope
//
// The package knows nothing about SSH, terminals or chat commands. It uses the wall clock only to timestamp entries
// and to expire messages. The clock, network and stores are injected, so that entire clusters can run in virtual
// time.
//
// # Components
//
// Node (node.go) wires the internal packages together, and api.go holds its methods. Each internal package documents
// its invariants and imports only the packages that precede it in the list below. A package that needs a later
// package gets a hook from Node instead.
//
//	base         node description, clock, logger, errors, concurrency helpers
//	raftlog      adjusts the levels of raft's own log messages
//	replica      the raft.FSM implementation, the event feed, snapshots
//	view         lock-free access to the leader, voters and members
//	timing       timeouts that adapt to disk and network latency
//	peer         addresses of other nodes, and RPCs to them
//	roster       decides which nodes may connect
//	archiver     writes the archive, and backfills its gaps from other nodes
//	raftguard    starts raft, and works around its known faults
//	leader       the batcher and cluster time, forwarding, reads, handover
//	failover     replaces a failed leader before raft's timeouts fire
//	outbox       holds this node's numbered commands until it has applied them
//	incarnation  this node's lease, its users' seats, its health
//	integrity    stops a node whose state has diverged or was rolled back
//	survey       status, latency measurements, detection of other clusters
//	retention    proposes which messages expire
//	scrub        removes erased text from this node's files
//	secrets      replicates SSH host keys and the CA outside the log
//	join         admits new nodes
//	membership   raft configuration changes, removal, discovery, feature level
//
// Package archive manages the archive's SQLite file, and package store manages the other files. epoch.go reads and
// writes those files while the node is stopped. Package fake holds the test helpers that the components share.
//
// # What may wait
//
//   - Raft waits for its disk without a limit. After 1.5 s the node stops serving until the disk continues. If it was
//     the leader, and the others are a majority, it falls silent so that they elect another.
//   - A failed append or snapshot waits until the follower answers a heartbeat, is removed, or the leadership ends.
//     Only that follower's entries are delayed.
//   - The receiver of a snapshot waits up to 5 s for the next byte, and answers heartbeats and votes meanwhile.
//   - The apply goroutine waits for readers in View, which must only copy. A slow reader delays this node's users. On
//     the leader it delays all commands after 8 more entries, and cluster time stops after 1 s.
//   - The batcher waits for a majority until the leadership ends.
//   - A lease renewal waits 1 s for a connection to the leader, and then retries. The leader holds it for up to
//     250 ms, so that the renewals of all nodes share an entry.
//   - Propose and Read wait until their context ends, which is after 5 s for admin commands.
//   - The writer of a connection to another node waits up to 5 s, and then closes the connection.
//
// # Epochs
//
// A new epoch is written atomically. Its files are created beside the old files and read back, and one rename
// activates them (cmd/moniker/node/datadir/replacement.go). A survivor's archive is too large to copy, so it stays in
// place. The rows and erasures that it lacks are saved as a Sequel, and added when the archive is next opened. The
// epoch keeps the feature level. It takes the shared secret of its first node, but keeps a revocation and the names
// of removed nodes.
//
// # One message, from end to end
//
// bob presses Enter on n2. His Seat (incarnation) proposes a Post as command 9 of n2's stream (outbox). The Forwarder
// (leader) sends the command to the leader, n3, in a one-way frame (peer). n3's batcher puts it into a timestamped
// entry and submits the entry to raft. Raft commits the entry once two of the three nodes have stored it. Every
// node's Machine (replica) applies the entry to its State, appends a Said event to its feed, and wakes the readers.
// On n2, the answer to command 9 completes bob's post. Each session reads the feed from its own cursor and writes the
// message to its client. If n3 fails before the commit, n2 resends command 9 to the next leader.
//
// docs/design.md explains the design decisions. docs/raft.md lists the pitfalls of Raft.
package cluster
