// Package linear tests whole clusters under random faults in virtual time (package sim). Clients claim and release
// nicknames, read and post through every node. Checkers then search the recorded history for behaviour that no
// correct cluster can produce.
//
// # What is checked
//
//   - Ownership, checked with porcupine for one nickname at a time (model.go). A nickname has one owner. An owner who
//     reconnects keeps the same fencing token, and another user is granted the nickname only when it can be free. A
//     lease expires no earlier than one TTL after the node sent its last accepted renewal. Unanswered operations do
//     not justify an earlier expiry.
//   - Fencing tokens increase with every grant, and no token is granted twice (tokens.go).
//   - Leases and grace periods expire on time (expiry.go).
//   - The room: accepted posts are not lost, repeated or reordered on any node. Refused and unsent
//     posts appear nowhere (room.go).
//   - The archives retain the chat history and return nothing that was erased (archives.go, package ledger). They are
//     complete within a minute after the last fault, and lose an entry only if faults have destroyed it on every
//     node.
//   - A majority makes progress (progress.go), even while the other nodes remain crashed, isolated, frozen or slow. A
//     node counts towards the majority if it can be dialled and its disk writes take at most 1 s. Each voter in the
//     majority whose disk is fast must accept a command. The time limit is 30 s plus the time that the slowest disk
//     needs for 100 writes. The test intervenes only if a node knows no working peer address, and then restarts that
//     node with an address hint (moves.go).
//   - While the leader's disk stalls again and again, the other nodes accept commands within 3 s (diskstalls.go).
//   - Raft configurations agree (configuration.go). Raft on each node uses the newest configuration in that node's
//     log or snapshot, and all nodes have the same configuration at each committed index.
//   - Raft's last index does not stay below its applied index (indexes.go).
//   - Once it has made progress, a healthy majority elects at most three leaders in 20 s. Meanwhile it is without a
//     leader for at most 5 s, or 25 s if some writes take 1 s. After all faults are repaired, the leader is a voter
//     (elections.go).
//   - `status --strict` does not keep passing while a voter accepts no command (status.go).
//   - After all faults are repaired and the clients have left, every replica has the same state and no nickname is
//     held (recovery.go).
//   - A run with too little activity is inconclusive (activity.go).
//
// # When a run fails
//
// A seed fails at once if it violates an invariant of safety or progress. Other findings occur in rare runs of a
// correct cluster:
//
//   - Porcupine gives up. The test fails if this happens in more than 2 of 24 seeds, or in more than about one seed in
//     40 of a large run.
//   - A run has too little activity. This fails only the fixed seeds, 1 to 24.
//
// # Faults
//
// A seed determines a plan of faults (plan.go). Half of all plans consist of steps and rounds. A step is a short
// fault under full client load, and steps may overlap. A round is a group of faults that stay active until a majority
// has made progress. In a round a voter may go offline while the other nodes take a snapshot, change address, join or
// are replaced. The voter then returns. Its connection may be delayed, the node sending to it may freeze, and the
// leader may fail. Rounds leave snapshots with outdated members and addresses, which later faults then exercise.
//
// The other plans consist of bursts (burstplan.go) in clusters of two to five voters. A burst triggers an election
// and then injects further faults and role changes 0 to 700 ms apart, mostly aimed at the leader and the candidates
// (rolefaults.go). A burst often ends with the loss of a minority, after which the remaining nodes must make
// progress. Persistent DNS faults occur only in burst plans, because no node joins or changes address in these plans.
//
// To add a fault, write a function and register it in the faults map. A persistent fault must cut a node off either
// from all other nodes or from none, because the progress invariant does not cover other partitions.
//
// # How to run it
//
//	go test ./test/linear                                     two seeds, or 24 with MONIKER_LONG=1
//	go test ./test/linear -run Seeds -seeds 5000 -from 1 -timeout 0
//	go test ./test/linear -run Seeds -seeds 1 -from 77 -v     one seed with its history
//
// A failing seed writes its history, porcupine's visualization and the findings to a directory whose path the test
// prints. The seed is then run twenty more times. Runs are not deterministic (see package sim), but most failures
// reproduce.
//
// # Tests of the checkers
//
// saboteur_test.go injects each bug that the checkers must detect, either by altering a recorded history or with a
// client that breaks the rules. A scripted client performs the operations that these tests need (script_test.go), so
// that they do not depend on the scheduling of the random clients.
//
// # Why there is a second checker
//
// Package test/chaos/verdict checks the same invariants for runs with real processes. It knows only what SSH clients
// saw, so its model works with bounds on when a session ended. This package knows the incarnation, fencing token and
// cluster time of every operation, so its model is exact and finds bugs that verdict cannot detect.
package linear
