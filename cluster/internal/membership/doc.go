// Package membership carries out the membership changes that operators request, and rediscovers members whose
// addresses have changed.
//
//   - Reconciler runs on the leader, and brings raft's configuration in line with the members in the
//     state.
//   - RemovalWatcher stops this node after it has been removed, and lets callers wait for the removal of other nodes.
//   - Discovery searches for the other members while no leader is known, and reports what the node is waiting for.
//   - Upgrade raises the feature level.
//   - LogDepartures logs nodes that go down or come back.
//
// # Invariants
//
//   - The state machine is the source of truth, and raft's configuration follows it one server at a time. Any leader
//     can finish a change that another leader began.
//   - A leader changes the configuration only after it has applied all entries of earlier terms.
//   - A node is promoted only after it has caught up. A voter is demoted or removed only if a majority of the other
//     voters is up to date.
//   - A leader never demotes or removes itself, but hands leadership over first. A leader that is not a voter also
//     hands over.
//   - A removed node serves no users, and stays in raft until no other node needs it.
//   - No node gets a command that its release cannot decode.
package membership
