// Package roster decides which nodes may connect to this one.
//
// A certificate of the cluster is not enough, because removed voters still have the CA's key and could
// sign one for any key. But a node that lags behind does not know new members yet, and one of them may
// be its leader. So it refuses a stranger for now, asks the members that it knows whether the stranger
// is one, and accepts it at its next try if one says yes.
//
// Roster decides, and the port calls it. Gate acts when a decision changes.
//
// # Invariants
//
//   - No decision waits for the state's lock, the network or the disk.
//   - A removed node may connect as long as raft's configuration here has it, because its vote may
//     be needed. After that it is shut out for good.
//   - A node that has joined accepts a stranger only on the word of a member or of the operator. That
//     word counts until this node has the members from the log. Before it has joined, it knows no
//     members, and accepts each certificate of the cluster.
package roster
