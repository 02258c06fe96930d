// Package archiver keeps this node's archive: it writes what the applied entries change, fills gaps from
// the other nodes or from the log, and compares with the others. Package archival has the rules of its content.
//
// # Invariants
//
//   - Applying never waits for the archive. Changes go into a bounded queue, and a change that does not
//     fit leaves a gap.
//   - The queue is written before anything else is done to the store.
//   - The stored coverage never claims an entry whose changes are not stored.
//   - A snapshot counts only when no change before it is in this node's log alone (Sync).
//   - A reader sees every change that View has shown. It gets no row from before the end of a gap, because
//     the row may have been erased in the gap. A hole hides nothing.
//   - A gap or hole is unfillable when every member has said that neither its archive nor its log has it. It
//     then holds nothing else back, and stays until a backup fills it or an operator accepts the loss.
//
// # Files
//
//	store.go     what an archive's storage must do
//	archiver.go  the queue and the coverage
//	write.go     the only code that changes the store
//	read.go      readers
//	backup.go    the copy for a backup, and filling from one
//	damage.go    checks and repairs of the store
//	serve.go     answers to other nodes
//	fetch.go     copying from another node
//	fill.go      closing gaps and holes
//	loss.go      entries that no member has whole
//	state.go     what the state knows of them
//	compare.go   finding and repairing differences
//	pressure.go  when posts must wait
package archiver
