// Package raftguard starts hashicorp/raft v1.7.3 and sits between it and the network. It collects the workarounds,
// called guards, for bugs and missing features of that library, so that each can be deleted once the library is
// fixed. docs/raft.md describes the failure scenarios that they prevent.
//
// # Guards for safety
//
//	transport.go      A heartbeat on the fast path overtakes the main loop (hashicorp/raft#695).
//	transport.go      A follower applies the commit index to its whole log, not just to the entries that
//	                  the leader has checked (appendEntries).
//	transport.go      A deposed leader's replication forwards the next leader's commit index
//	                  (setupAppendEntries).
//	snapshots.go      A late snapshot rolls back the log and the configuration, and a corrupt snapshot
//	                  replaces the log (installSnapshot).
//	snapshotlock.go   A local snapshot that finishes after an install rolls back the log (takeSnapshot).
//	configuration.go  A node whose configuration was rolled back mistakes a minority for a majority.
//	stream.go         A response from any node at an address is attributed to the server that was dialed
//	                  (NetworkTransport).
//
// # Guards for liveness
//
//	transport.go      Pipelining can deadlock (hashicorp/raft#612).
//	transport.go      An append has no size limit, so it can time out forever on a slow link.
//	disk.go           A leader whose disk is stalled continues to send heartbeats (hashicorp/raft#503).
//	handover.go       A failed leadership transfer can wedge raft forever (hashicorp/raft#696).
//	votes.go          A server refuses candidates outside its configuration (requestVote).
//	votes.go          A vote request is lost on a pooled connection that has closed (genericRPC).
//	inbox.go          A candidate never forgets a leader it has heard from, and refuses votes (runCandidate).
//	snapshots.go      A snapshot is read in the main loop, and an append that overlaps it is refused.
//	snapshots.go      The first append after a snapshot is checked against the replaced log (getLastEntry).
//	stalls.go         Requests are read without a deadline (handleConn).
//	backoff.go        Replication backs off for up to 10 s and cannot be woken early (replicateTo).
//	heartbeats.go     The leader's lease cannot be longer than the followers' timeout (ValidateConfig).
//	heartbeats.go     Each follower gets heartbeats at its own random times, which keeps an idle leader awake.
//	emptyappends.go   An idle leader repeats the same append after each CommitTimeout (replicate).
//	stream.go         Each heartbeat repeats the names of all its fields (NetworkTransport).
//	commitnotify.go   Followers learn of a commit only with the next entry or after CommitTimeout.
//	readdressing.go   A follower's Server is read without a lock while an address change replaces it
//	                  (updateLastAppended).
//	campaign.go       No API starts an election, and TimeoutNow turns any node into a candidate (timeoutNow).
//	campaign.go       A pre-vote is granted during an election, which splits the vote (requestPreVote).
//	timeouts.go       Timeouts are fixed, however slow the cluster is and however many elections fail.
//	start.go          NewRaft panics on a full disk and on a gap in the log.
//
// The guards for how raft writes its log and its vote are in package store.
//
// # Notes for fixing the library
//
//   - snapshotlock.go is unnecessary once setLastSnapshot never goes backwards.
//   - The guard in inbox.go is unnecessary once runCandidate begins by clearing the leader.
//   - outgoing.go in package failover is unnecessary once a voter of the committed configuration may campaign.
//   - LeadershipTransfer signals replication through a channel of capacity one. A transfer that times out leaves its
//     message there, and a second transfer blocks. If the leader then steps down, nothing drains the channel, and
//     raft refuses all commands even when the node leads again.
//   - Between a snapshot install and the next append, raft uses the end of the discarded log in elections. This needs
//     no guard, because the majority that committed the snapshot's last entry has newer logs.
//
// # Invariants
//
//   - Every request from the network goes through the inbox, one at a time, and then through raft's main loop.
//   - No guard makes raft wrongly count an entry as stored or a vote as granted.
//   - A heartbeat, or an append without entries, may be reported as acknowledged although the follower has not
//     responded to it. Code must therefore never call raft.VerifyLeader or rely on raft's leader lease. test/arch
//     enforces this.
package raftguard
