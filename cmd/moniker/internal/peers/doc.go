// Package peers implements cluster discovery for a node with an empty data directory, using a list of peer addresses
// and a shared secret. If any peer is a member of a cluster, the node joins that cluster. Otherwise one of the peers
// bootstraps a new cluster.
//
// # Invariants
//
//   - A node bootstraps a cluster only if it comes first in the sorted list, and every other entry is a distinct node
//     that has proven it knows the secret, has no data, and has the same list. A second cluster can therefore only
//     arise if all listed nodes lose their disks at once.
//   - No node bootstraps while a member of an existing cluster is dialing any of the peers, even though such a
//     connection is not authenticated. This protects against a list that omits some voters.
//   - A node with a single-entry list does not bootstrap if the host name also leads to another node or machine (see
//     single.go).
//   - A member retains its address as long as the address is in the list.
//   - A node that can neither join nor bootstrap reports what it is waiting for and retries.
//
// Package transport verifies the secret. The cluster decides which node joins and which member is replaced (see
// fsm.AdmitMember).
package peers
