// Package failover replaces a leader as soon as a majority of the voters has detected its failure. On its own, raft
// would wait for the slower follower's randomized timeout and then hold a pre-vote.
//
// A follower suspects its leader in two cases:
//
//   - All raft connections from the leader have closed, and dialing the leader fails before the dial times out. This
//     is how the kernel behaves after a process has exited.
//   - The follower has heard nothing for one heartbeat timeout, as happens when the leader is frozen or partitioned,
//     or when its disk is stalled.
//
// The follower then polls the other voters, which run the same checks. This poll replaces the pre-vote. If a majority
// suspects the leader, the voter with the most up-to-date log starts an election.
//
// The poll repeats every 10 ms. Among equal logs, a fast disk decides, and then the node's id. A follower that raft's
// own timer has already made a candidate only votes. If it alone has the newest log, raft's timeouts decide.
//
// The package also makes a voter that is being demoted or removed start an election if the others cannot elect a
// leader without it. See outgoing.go.
//
// # Invariants
//
//   - Raft remains in charge of terms, votes and log comparison, so a false suspicion costs only one election.
//   - A single node cannot depose a leader, whatever happens to its links.
//   - A node campaigns only if it is a follower in the suspected leader's term and has not heard from the leader
//     since the poll began. It does not campaign if another voter reports that an election has begun.
//   - Raft's own timeouts keep running. They are the fallback if the early election fails or if too few voters
//     answer the poll.
package failover
