// Package join adds a new node to a cluster. The new node calls Join, and a voter answers with the handler that Serve
// has registered. Package transport authenticates the join token and the keys of both ends. The secret shared by all
// nodes is authenticated in the same way as a token. Readiness decides when a node starts to admit users.
//
// # Invariants
//
//   - A single command consumes the token and adds the member, so a token admits only one key. The same key may
//     retry, because the response may have been lost.
//   - The token is not consumed if the new node does not support the cluster's feature level, or if it offers to be
//     dialed (Applicant.Answers) but is unreachable.
//   - The shared secret admits a node only if the secret is in this node's configuration and its fingerprint is in
//     the state. A copy of the state is therefore not enough to join.
//   - Secrets are sent only over the authenticated connection, never through the log.
//   - An unauthenticated caller can trigger nothing more than a read of this node's local state.
//
// # Replacing a node that lost its disk
//
// With the shared secret, one command removes the member that has the new node's name and address, and adds the new
// node. The old member must have no live lease, and the replacement waits while that member may have messages that
// all others lack. At limit.members, the command makes room by forgetting a removed node early.
package join
