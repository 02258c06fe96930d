// Package peers finds a cluster for a node with an empty folder, from a list of addresses and a secret that
// all nodes share. The node joins the cluster of any peer that has one. If none has, one of them founds it.
//
// # Invariants
//
//   - A node founds a cluster only if it is the first of the sorted list, and every other entry is a node
//     of its own that has proven the secret, is empty, and has the same list. So a second cluster needs the
//     loss of all listed disks at once.
//   - No node founds a cluster while members of one dial any of the peers, although such a call proves
//     nothing. It covers a list that lacks voters.
//   - A list of one entry founds nothing if its name also leads to another node or machine: see single.go.
//   - A member keeps its address while that is in the list.
//   - Whatever is in the way, the node waits and tries again, and says what it waits for.
//
// Package transport proves the secret. The cluster decides who joins and who is replaced: see fsm.AdmitMember.
package peers
