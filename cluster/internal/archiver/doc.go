// Package archiver maintains this node's archive. It writes the changes of applied log entries, backfills gaps from
// other nodes or from the log, and compares the archive with those of other nodes. Package archival defines the rules
// for the archive's content.
//
// # Invariants
//
//   - Applying a log entry never waits for the archive. Changes go into a bounded queue, and a change that does not
//     fit leaves a gap.
//   - The queue is flushed before any other modification of the store.
//   - The stored coverage never claims an entry whose changes are not stored.
//   - The Sync hook lets a snapshot complete only when every earlier change is stored somewhere besides this node's
//     log.
//   - A reader sees every change that was visible through View. It gets no rows older than the end of a gap, because
//     an entry in the gap may have erased them. A hole does not hide other rows.
//   - A gap or hole is unfillable once every member has reported that neither its archive nor its log has the
//     entries. An unfillable range blocks nothing else. It remains until a backup fills it or an operator accepts the
//     loss.
//
// # Backfilling
//
// A gap may lack erasures, whereas a hole lacks only rows. Both are filled from these sources, in order:
//
//   - A member that has the entries sends their rows and erasures in pages. A page omits rows that have changed
//     since, so it counts only once this node has applied as much as that member.
//   - The node replays its own log into a second state.
//   - The node merges what the other members have left, and finally its own state. Two damaged archives often have
//     everything between them.
//
// Entries without events, such as lease renewals, cause no write, because the log restores their coverage after a
// crash. That coverage is stored before a snapshot, when the node stops, and while a member's archive fails or lacks
// those entries.
//
// When an operator accepts a loss, the edits and deletions in that range are lost too. Their old text can then return
// from an older archive, unless the state rules it out. The state knows the newest messages, the last 1,000 forgotten
// users, and the rooms that keep no messages.
//
// # Files
//
//	store.go     the storage interface
//	archiver.go  the queue and the coverage
//	write.go     the only code that modifies the store
//	read.go      queries
//	backup.go    exporting to and importing from a backup
//	damage.go    checking and repairing the store
//	serve.go     handlers for requests from other nodes
//	fetch.go     copying from another node
//	fill.go      backfilling gaps and holes
//	loss.go      entries that no member has completely
//	state.go     recovering such entries from the state machine
//	compare.go   finding and repairing differences between nodes
//	pressure.go  backpressure on new messages
//
// # Tests
//
// The archiver is tested in whole clusters. In test/sim, archiver_test.go and loss_test.go cover writing, backfilling
// and lost entries. test/damage covers repairs, and test/linear and test/year check the archives under random faults.
package archiver
