// Package leader has all that needs the leader, on both ends: what the leader does, and how any node
// asks for it.
//
//   - Leadership runs a batcher while raft leads here. The batcher puts commands into entries and
//     stamps them with cluster time.
//   - Forwarder brings commands to the leader's batcher, and checks those of other nodes.
//   - Reader makes reads linearizable.
//   - Handover moves the leadership to another node.
//   - Reachability starts a handover when the followers cannot dial the leader.
//
// # Invariants
//
//   - Only the batcher gives commands to raft. It begins with a barrier and LeaderStart, and ends at
//     the first error or at an entry that was appended in another term.
//   - Cluster time never goes back. It runs at most as fast as the leader's monotonic clock, gains at
//     most 1 s at a reading, and stands still while an entry is stalled.
//   - A Tick is the last command of its entry, and never overtakes a renewal that has arrived.
//   - Commands may be dropped or repeated anywhere here. Package outbox sends them again, and the
//     state executes each once.
//   - A command of another node reaches the log only if this node can decode it.
//   - A read asks a majority for its term after the read began. It trusts no lease and no heartbeat.
package leader
