// Package integrity stops a node whose data cannot be trusted. Raft assumes that disks keep what they
// have acknowledged, and that replicas are deterministic. This package notices when they do not.
//
//   - Comparer finds a state that has diverged, by comparing rolling hashes with the voters.
//   - Witness and Greeter find a rollback: a folder that was replaced by an older copy.
//
// # Invariants
//
//   - A node stops only itself, and only on evidence: a majority of at least two voters with another
//     hash, or a member that has seen it apply an entry which it no longer has.
//   - Only a hash that a majority has is stamped into entries.
//   - Raft uses no connection before both ends have greeted. Nodes of release 0.1.0 do not greet.
//   - A rollback is found on a best-effort basis. A witness knows only what it has heard, and stores
//     that once a minute.
package integrity
