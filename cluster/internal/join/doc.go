// Package join makes a new node a member: Join on the new node, and Serve on a voter. Package
// transport proves the token and the keys of both ends. The secret that all nodes share is proven as a
// token is, and Entry decides when a node that has it admits users.
//
// # Invariants
//
//   - One command spends the token and adds the member, so a token admits one key. The same key may
//     ask again, because the answer may be lost.
//   - The token is not spent if the new node does not know the cluster's feature level, or offers to
//     be dialled (Applicant.Answers) and cannot be reached.
//   - The shared secret admits a node only if this node's configuration has it and the state has its
//     fingerprint. The state alone is no way in.
//   - Secrets travel only over the proven connection, never through the log.
//   - An unauthenticated caller causes no more than a look at this node's state.
package join
