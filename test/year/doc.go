// Package year runs a cluster for a year in virtual time. Users log in, chat, compete for nicknames and leave.
// Meanwhile nodes restart, fall behind, are replaced, move and run out of disk space, and whole clusters are lost,
// restored and recovered. After each week the test checks the invariants of docs/design.md against everything that has
// happened so far.
//
// # How a year is shortened
//
// Each week has a few minutes of traffic on real nodes with real files (package sim). Then all nodes stop, and
// sim.Cluster.FastForward skips the rest of the week by writing the entries that an idle leader would have written.
// Leases, grace periods and registrations therefore still expire on time, through log entries. No process runs for
// more than a few minutes, and every node restarts each week.
//
// # The calendar
//
// Each event is a function listed in the calendar table (calendar.go), which also selects the weeks in which it runs.
// An event may call simulation.runTraffic to generate user activity, and must leave all nodes running. Besides the
// users, the writers of package scribe post, edit, delete and erase messages.
//
// # What is checked
//
//   - Ownership (names.go): each nickname has at most one owner at each index. Another user gets it only after its
//     grace period and its registration have expired, and both expire on time. Fencing tokens increase. A claim is
//     refused only if another user owns the nickname.
//   - Messages (messages.go): an accepted message exists exactly once, under the id that was returned to its author,
//     and a refused message does not exist. Each room shows the same messages in the same order on each node.
//   - Archives (archive.go): they retain history and show nothing that was erased, as checked by package ledger. Each
//     archive is complete at the end of a week, and holds no more than its retention allows.
//   - Replicas (check.go): they have the same state, which satisfies its invariants and size limits. No two events
//     share an id.
//   - New clusters (epoch.go): a cluster that is restored or recovered from a lost cluster's state contains all data
//     in that state. It never reuses a fencing token or event id that the lost cluster issued.
//   - Coverage: with the seeds 1 to 5, the test fails unless every required kind of event has occurred.
//
// faults_test.go injects violations of these invariants and verifies that the checks detect them.
//
// # How to run it
//
//	go test ./test/year                                                   the first five weeks
//
// With MONIKER_LONG=1, all 52 weeks are simulated:
//
//	go test ./test/year                                                   one year with few messages
//	go test ./test/year -run Year -years 4 -seed 2 -acts 100 -timeout 0   four busier ones
//	go test ./test/year -run Year -seed 77 -logs                          what the nodes log in year 77
//
// A seed determines the actions of users and operators. The rest of a run is not deterministic (see package sim), but
// most failures recur with the same seed.
package year
