// Package peers implements cluster discovery for a node with an empty data directory, using a list of peer addresses
// and a shared secret. If any peer is a member of a cluster, the node joins that cluster. Otherwise one of the peers
// bootstraps a new cluster.
//
// # Invariants
//
//   - A node bootstraps a cluster only if the node comes first in the sorted peer list. In addition, every other
//     entry must be a distinct node that has proven it knows the secret, has no data, and has the same list. A second
//     cluster can therefore only arise if all listed nodes lose their disks at once.
//   - No node bootstraps while a member of an existing cluster is dialing any of the peers, even though such a
//     connection is not authenticated. This protects against a list that omits some voters.
//   - If the peer list has only one entry, and its host name also leads to another node or machine, the node does not
//     bootstrap a cluster (see single.go).
//   - A cluster member continues to use its peer address as long as that address is in the peer list.
//   - A node that can neither join nor bootstrap reports what it is waiting for and retries.
//
// Package transport verifies the secret. The cluster decides which node joins and which member is replaced (see
// fsm.AdmitMember).
package peers
