// Package damage tests that history is never discarded unless an operator accepts the loss. Each seed builds a
// message history in a simulated cluster and injects disk faults into its SQLite archives. The faults are interleaved
// with chat traffic, joins, removals, backups, imports, restores and recoveries.
//
// The oracle shares no code with the repair logic. It records what was acknowledged to users (model_test.go), and
// parses all files before and after each fault (image_test.go). A message may be missing only if a fault destroyed
// its last copy, so a loss that the product causes always fails the test. The invariants are in invariants_test.go.
//
// The write-ahead log is not damaged, and two outcomes are excused. A message may be lost if a node was removed before
// the others had found their own damage. Inside a range that a node already called unfillable, only the test's own
// check counts as finding it, because the node's report looks the same before and after. A gap may be reported although
// the nodes have every message between them, if none of them can prove that. A run of 40 seeds or more fails if it
// excuses too many gaps.
//
// A seed fixes the choices, but not the scheduling or the layout of the files. So a failing seed may need several runs:
//
//	go test ./test/damage -run Seeds -from 7 -seeds 1 -count 10 -logs
package damage
