// Package failover replaces a leader as soon as a majority of the voters knows that it is gone. Raft
// alone waits until the slower follower's random time-out has passed, and then holds a pre-vote.
//
// A follower suspects its leader in two cases:
//
//   - All of the leader's raft connections have ended, and a dial fails before its time is up. The
//     kernel does that for a process that has ended.
//   - It has heard nothing for one heartbeat time-out, as from a machine that is frozen or cut off.
//
// It then asks the other voters, which check the same for themselves. This question takes the place of
// the pre-vote. If a majority suspects the leader, the one with the newest log stands for election.
//
// The package also makes a voter on its way out stand, if the others cannot elect a leader without it: see outgoing.go.
//
// # Invariants
//
//   - Terms, votes and the comparison of logs stay raft's, so a wrong suspicion costs one election.
//   - One node alone deposes no leader, whatever happens to its links.
//   - Only a follower in the suspected term stands against a leader, and only if it has heard nothing
//     since it began to ask. It does not stand if another voter reports that an election has begun.
//   - Raft's own time-outs keep running. They decide if too few voters know the question, as those
//     of release 0.2.0, and if the election fails.
package failover
