// Package membership carries out the membership changes that operators request, and rediscovers members whose
// addresses have changed.
//
//   - Reconciler runs on the leader, and brings raft's configuration in line with the members in the
//     state.
//   - RemovalWatcher stops this node after it has been removed, and lets callers wait for the removal of other nodes.
//   - Discovery searches for the other members while no leader is known, and reports what the node is waiting for.
//   - Upgrade raises the feature level, on request or because the data is too old to serve users.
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
//
// # Discovery
//
// A node calls back before it believes a peer's new address. This also detects a second process with the same key,
// such as a copied data directory. That process exits, because the two would take connections and nicknames from each
// other.
//
// # Removal
//
// A removed node stops once a member has refused it and no node has sent it entries or asked for its vote for 2 s. A
// refusal based on an uncommitted configuration is therefore harmless. The admin commands for removal and demotion
// wait for the committed configuration, because the operator may switch the node off as soon as they return.
//
// The leader proposes ForgetMember 30 days of cluster time after a removal. A forgotten node is refused as an unknown
// peer. The refusal carries an applied index, and if that index is beyond the forgotten node's log, the node concludes
// that it was removed and stops.
//
// # Raising the feature level
//
// The proposer, the leader and the state machine each check that all members support the new level. A removed node
// counts while raft needs its vote.
//
// RaiseLevel has no sequence number. The leader drops it while a node lacks the level, and a dropped number would
// block the stream forever. The node instead repeats RaiseLevel until its state shows the level.
//
// Each node of a cluster below fsm.Oldest proposes that level by itself, with the same checks. The raise is one entry,
// so a crash leaves it either undone or complete. Package join admits no users until then. A node that has waited for
// the raise logs the defaults that it has changed.
package membership
