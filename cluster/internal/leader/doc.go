// Package leader implements the operations that need the leader. It contains both the leader's side and the side of
// the requesting node.
//
//   - Leadership runs a batcher while this node is the raft leader. The batcher packs commands into entries and
//     stamps them with cluster time.
//   - Forwarder sends commands to the leader's batcher, and validates commands received from other nodes.
//   - Reader makes reads linearizable.
//   - Handover moves the leadership to another node.
//   - ReachabilityMonitor starts a handover when the followers cannot dial the leader.
//
// # Invariants
//
//   - Only the batcher submits commands to raft. It starts with a barrier and a LeaderStart command. It stops at the
//     first error, or when one of its entries is appended in a different term.
//   - Cluster time never goes backwards. It runs no faster than the leader's monotonic clock, advances by at most 1 s
//     per clock reading, and pauses while an entry is stalled.
//   - A Tick is the last command of its entry, and never overtakes a renewal that has arrived.
//   - This package may drop or duplicate commands. Package outbox resends them, and the state machine executes each
//     command only once.
//   - A command of another node reaches the log only if this node can decode it.
//   - A read confirms the leader's term with a majority after the read has begun. It does not rely on leader leases
//     or heartbeats.
package leader
