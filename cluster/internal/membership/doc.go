// Package membership carries out what operators have decided about the nodes, and finds the members
// when they have moved.
//
//   - Reconciler runs on the leader, and brings raft's configuration in line with the members in the
//     state.
//   - Removal stops this node after its own removal, and waits for that of others.
//   - Search looks for the other members while no leader is known, and explains the wait.
//   - Upgrade raises the feature level.
//   - LogDepartures logs the nodes that have gone.
//
// # Invariants
//
//   - The state decides, and raft's configuration follows, one server at a time. Any leader can
//     continue a change that another has begun.
//   - A leader changes the configuration only after it has applied all entries of earlier terms.
//   - A node gets a vote only when it has caught up, and loses it only when a majority of the other
//     voters is up to date.
//   - A leader never demotes or removes itself. It hands over, and so does a leader without a vote.
//   - A removed node serves no users, and stays in raft until no other node needs it.
//   - No node gets a command that its release cannot decode.
package membership
