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
//   - An unfillable range blocks nothing else.
//
// # Missing ranges
//
// Five sets of log ranges say what an archive lacks. The store keeps three of them, in archival.Coverage. Gaps may lack
// rows and erasures, Holes lack only rows, and Lost has the ranges whose loss was accepted. The other two are marks on
// gaps and holes, and exist only in memory. Sought marks the ranges for which this node has searched its own log in
// vain. Unfillable is the part of Sought that no member has completely. While a damaged store waits for its repair, the
// node reports the whole log as a gap.
//
// In this table, "none" means that a range is in no set. A range loses both marks when it is neither a gap nor a hole.
//
//	when                                              from                to               see
//	the queue is full, or a snapshot skips entries    none                Gaps             addGapLocked
//	damage may have undone an erasure or an edit      any                 also Gaps        rebuildIfDamaged
//	other damage has destroyed rows                   any                 also Holes       rebuildIfDamaged
//
//	a member has the range                            Gaps, Holes         none             runRound
//	this node replays the range from its log          Gaps, Holes         none             replayGap
//	copied records restore what damage destroyed      Gaps, Holes         none             writeBatch
//	a backup has the range                            Gaps, Holes, Lost   none             Import
//	a member without other gaps has the range         Lost                none             recoverLostLoop
//
//	this node's log lacks the range                   Gaps, Holes         also Sought      replayGap
//	the range is in Sought on every other member      Sought              also Unfillable  findUnfillable
//	a member reports that it has the range after all  Unfillable          Sought           pollPeers
//	the node restarts, or finds damage                Sought, Unfillable  no mark          requestRepairIfDamaged
//
//	a member or a backup has only a hole there        unfillable Gaps     Holes            adoptHolesAndLosses
//	an operator accepts the loss                      Unfillable          Lost             AcceptLoss
//	a backup has the range in Lost                    Unfillable          Lost             Import
//	a member has it in Lost, and no member has it     Sought              Lost             salvageFromPeers
//
// # Backfilling
//
// A round asks the members first, and then replays the log into a second state. A member sends rows and erasures in
// pages. A page omits rows that have changed since, so it counts only once this node has applied as much as that
// member. Before a range becomes unfillable, the node merges what the other members have left of it, and finally its
// own state. Two damaged archives often have everything between them.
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
//	write.go     the only code that modifies the store, apart from the rebuild in damage.go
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
