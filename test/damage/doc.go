// Package damage tests that history is never discarded unless an operator accepts the loss. Each seed builds a
// message history in a simulated cluster and injects disk faults into its SQLite archives. The faults are interleaved
// with chat traffic, joins, removals, backups, imports, restores and recoveries.
//
// The oracle shares no code with the repair logic. It records what was acknowledged to users (model_test.go), and
// parses all files before and after each fault (image_test.go). A message may be missing only if a fault destroyed
// its last copy, so a loss that the product causes always fails the test. Text that was edited, deleted or erased may
// return only if faults destroyed every copy of that change, `accept-loss` has warned of it, and the node still
// reports the loss. The invariants are in invariants_test.go, and a seed that breaks one fails.
//
// A node may report missing data although the nodes have every record between them, because damage can destroy the
// proof of that. Such a false alarm loses nothing, so a run fails only if too many of its seeds have one (falseAlarms).
//
// # Limits
//
// A record counts as destroyed if the damage hits the start of its key, and a stray row in the search index is no copy.
//
// The write-ahead log is not damaged. A node may show old text until it has checked a file whose damage no read can
// detect.
//
// A message may be lost if a node was removed before the others had found their own damage. Inside a range that a node
// already called unfillable, only the test's own check counts as finding it, because the node's report looks the same
// before and after.
//
// A seed fixes the choices, but not the scheduling or the layout of the files. So a failing seed may need several runs:
//
//	go test ./test/damage -run Seeds -from 7 -seeds 1 -count 10 -logs
package damage
