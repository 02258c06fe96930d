// Package linear tests whole clusters under random faults in virtual time (package sim). Clients
// claim and leave names, read and post through every node, and checkers look for histories that no
// correct cluster can produce.
//
// # What is checked
//
//   - Ownership, with porcupine, one name at a time (model.go): a name has one owner. The owner
//     returns under the same token, and another user gets the name only when it can be free. A lease
//     ends at the earliest one TTL after the node sent its last accepted sign of life. Operations
//     without an answer do not permit an earlier end.
//   - Tokens increase with every grant, and none is granted twice (tokens.go).
//   - No name is held or in grace for longer than the laws allow (expiry.go).
//   - The room: accepted posts are not lost, repeated or reordered on any node. Refused and unsent
//     posts appear nowhere (room.go).
//   - The archives keep history, and show nothing that was erased (archives.go, package ledger). They are
//     complete within a minute after the last fault, and lose only what faults have destroyed on every node.
//   - A majority makes progress (progress.go). While the other nodes stay dead, cut off, frozen or
//     slow, each fast voter of the majority accepts a command within 30 s and 100 writes of the
//     slowest disk. A node counts for the majority if it can be dialled and a write takes it at
//     most 1 s. The only help is an operator's: a node that knows no live address is restarted with
//     a hint (moves.go).
//   - One configuration (configuration.go). Raft on each node uses the newest configuration in that
//     node's log or snapshot, and all nodes have the same one at each committed index.
//   - Raft's last index does not stay below its applied index (indexes.go).
//   - A healthy majority begins at most three terms in 20 s, also if some writes take 1 s. After all
//     faults are repaired, the leader is a voter (elections.go).
//   - `status --strict` does not keep passing while a voter accepts no command (status.go).
//   - After all faults are repaired, every replica has the same state and no name is held any more
//     (recovery.go).
//   - A run with too little activity is inconclusive and fails (effort.go).
//
// # Faults
//
// A seed determines a plan (plan.go). Half of the plans have steps and rounds. Steps are short faults that
// overlap, while the clients are busy. Rounds have faults that stay until a majority has shown
// progress. In a round a voter may go away, the others may take a snapshot, and nodes may move,
// join or be replaced. Then the voter returns, perhaps over a connection that is late or whose
// sender freezes, and the leader may be lost. So later faults meet a cluster with a past: its
// snapshots are older than its members and addresses.
//
// The other plans have bursts (burstplan.go) in clusters of two to five voters. A burst starts an
// election, and further faults and changes of role follow 0 to 700 ms apart. They prefer the leader
// and the candidates (roles.go). Often a minority is lost at the end, and the rest must make
// progress. Faults of DNS stay only in these plans, because no node joins or moves in them.
//
// A new fault is a function and a line in faults. A fault that stays must cut a node off from all
// others or from none, because the law says nothing of other partitions.
//
// # How to run it
//
//	go test ./test/linear                                     four seeds, or 24 with MONIKER_LONG=1
//	go test ./test/linear -run Seeds -seeds 5000 -from 1 -timeout 0
//	go test ./test/linear -run Seeds -seeds 1 -from 77 -v     one seed with its history
//
// A failing seed leaves its history, a picture by porcupine and the findings in a folder that the
// test names. It is then run twenty more times: runs are not deterministic (see package sim), but
// most failures happen again.
//
// # Tests of the checkers
//
// saboteur_test.go plants each error that the checkers must find, either in recorded histories or
// with a client that breaks the rules.
//
// # Why there is a second checker
//
// Package test/chaos/verdict judges the same laws for runs with real processes. It knows only what
// SSH clients saw, so its model works with bounds on when a session ended. This package knows the
// incarnation, token and cluster time of every operation and has an exact model, which finds
// errors that the other cannot see.
package linear
