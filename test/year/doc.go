// Package year runs a cluster for a year in virtual time. Users come, talk, contest names and
// leave, while nodes restart, fall behind, are replaced, move, run out of disk space and are
// upgraded, and while clusters are lost, restored and recovered. After each week it checks the
// laws of docs/design.md on everything that happened so far.
//
// # How a year is shortened
//
// Each week has a few minutes of traffic on real nodes with real files (package sim). Then
// all nodes stop, and sim.Cluster.Idle lets the rest of the week pass at once: it writes the
// entries that a leader without users would have written. So leases, graces and
// registrations end by entries of the log, when they are due. A process never runs for
// longer than some minutes, and every node restarts each week.
//
// # The calendar
//
// An event is a function and a line in calendar (calendar.go). It runs in the weeks that the
// line selects. It may use year.live to let users act meanwhile, and leaves all nodes running.
// The nodes begin at feature level 1, and the year raises it twice. From the second time on they
// have archives, and writers also edit, delete and erase (package scribe).
//
// # What is checked
//
//   - Ownership (names.go): each name has one owner at each index. Another user gets it only
//     when its grace and its registration are over, and they end on time. Tokens grow. A user
//     is refused a name only if it is another's.
//   - Messages (lines.go): an accepted message exists once, under the id that its author was
//     told, and no refused one does. Each room shows the same messages in the same order on
//     each node.
//   - Archives (archive.go): they keep history and show nothing that was erased, as package ledger
//     judges it. Each is complete at the end of a week, and has no more than its retention allows.
//   - Replicas (check.go): they have the same state, which keeps its invariants and bounds.
//     No event id means two events.
//   - New clusters (epoch.go): one that goes on with the state of a lost one has everything up
//     to its last entry. It grants no token and no event id that the lost one has given out.
//   - Each kind of event that a year must have did happen. A year without them fails.
//
// faults_test.go breaks each of these, and the check must find it.
//
// # How to run it
//
//	go test ./test/year                                                   the first five weeks
//
// With MONIKER_LONG=1, a year has all its weeks:
//
//	go test ./test/year                                                   one year with few messages
//	go test ./test/year -run Year -years 4 -seed 2 -acts 100 -timeout 0   four busier ones
//	go test ./test/year -run Year -seed 77 -logs                          what the nodes log in year 77
//
// A seed determines what users and operators do. Runs are not deterministic beyond that (see
// package sim), but most failures happen again.
package year
