// Package integrity stops a node whose data cannot be trusted. Raft assumes that disks retain acknowledged writes and
// that replicas are deterministic. This package detects violations of those assumptions.
//
//   - DivergenceChecker detects a diverged state by comparing rolling hashes with the voters.
//   - Witness and Handshaker detect a rollback, in which a data directory was replaced by an older copy.
//
// A replica keeps the hashes of its last 1024 entries, and snapshots include them. A node judges its own rollback,
// because only it knows where its data ends at that moment. The evidence is an applied entry, because no crash, lag
// or lost election can take an applied entry away.
//
// # Invariants
//
//   - A node stops only itself, and only with evidence. Either a majority of at least two voters has a different
//     hash, or a member has seen the node apply an entry that the node no longer has.
//   - A hash is stamped into entries only after a majority has confirmed it.
//   - Raft does not use a connection until both ends have completed the handshake.
//   - Rollback detection is best effort. A Witness knows only what peers have reported to it, and persists that only
//     once a minute, with a checksum.
package integrity
