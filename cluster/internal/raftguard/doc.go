// Package raftguard starts hashicorp/raft v1.7.3 and stands between it and the network. It has every
// guard against a fault or a gap of that library, so that each can be deleted when the library is
// mended. docs/raft.md has the histories that go wrong without them.
//
// # Guards for safety
//
//	transport.go      A heartbeat on the fast path overtakes the main loop (hashicorp/raft#695).
//	transport.go      A follower applies the commit index to its whole log, not to the entries that the
//	                  leader has checked (appendEntries).
//	transport.go      A deposed leader's replication passes on the next leader's commit index
//	                  (setupAppendEntries).
//	snapshots.go      A late snapshot puts the log and the configuration back, and one that does not
//	                  open replaces the log (installSnapshot).
//	snapshotlock.go   A node's own snapshot that ends after the leader's puts the log back (takeSnapshot).
//	configuration.go  A node whose configuration was put back counts a minority as a majority.
//	stream.go         The answer of any node at an address counts for the server that was dialled
//	                  (NetworkTransport).
//
// # Guards for progress
//
//	transport.go      Pipelining can deadlock (hashicorp/raft#612).
//	transport.go      An append has no limit in bytes, and never arrives over a narrow link.
//	handover.go       A failed leadership transfer can wedge raft for ever (hashicorp/raft#696).
//	votes.go          A server refuses candidates outside its configuration (requestVote).
//	votes.go          A request for a vote is lost on an idle connection that has ended (genericRPC).
//	inbox.go          A candidate that has heard a leader never forgets it, and refuses votes (runCandidate).
//	snapshots.go      A snapshot is read in the main loop, and an append that overlaps it is refused.
//	snapshots.go      The append after a snapshot is compared with the log that it has replaced (getLastEntry).
//	stalls.go         Requests are read without a deadline (handleConn).
//	backoff.go        Replication backs off for up to 10 s, and nothing ends that early (replicateTo).
//	heartbeats.go     The leader's lease cannot be longer than the followers' time-out (ValidateConfig).
//	commitnews.go     Followers learn of a commit only with the next entry or after CommitTimeout.
//	readdressing.go   A follower's server is read without a lock while a move replaces it
//	                  (updateLastAppended).
//	campaign.go       No call starts an election, and TimeoutNow makes a candidate of any node (timeoutNow).
//	start.go          NewRaft panics on a full disk and on a gap in the log.
//
// Faults in how raft writes its log and its vote are guarded against where the bytes are, in package
// store.
//
// # Invariants
//
//   - Every request from the network passes the inbox, one at a time, and then raft's main loop.
//   - No guard makes raft count an entry as stored or a vote as granted that is not.
//   - A heartbeat may count as answered before it is. So nothing may call raft.VerifyLeader or trust
//     raft's lease, and test/arch checks that.
package raftguard
