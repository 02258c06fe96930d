// Package roster decides which nodes may connect to this one.
//
// A certificate from the cluster's CA is not enough, because removed voters still have the CA key and could sign a
// certificate for any key. On the other hand, a lagging node does not know the newest members, one of which may be
// its leader. A node therefore refuses an unknown peer at first and asks the known members about it. If any member
// vouches for the peer, its next connection is accepted.
//
// The port consults Roster for each connection. Authorizer asks about unknown peers and closes connections that are
// no longer allowed.
//
// # Invariants
//
//   - No decision waits for the state's lock, the network or the disk.
//   - A removed node may connect as long as it is in the local raft configuration, because its vote may be needed.
//     After that it is rejected permanently.
//   - A node that has joined accepts an unknown peer only if a member or the operator vouches for it. That acceptance
//     lasts until the node has the current member list from the log. Before a node has joined, it knows no members
//     and accepts any certificate from the cluster's CA.
package roster
