// Package base holds the definitions that all components of a node share: the node's description, clock, logger and
// lifecycle, the sentinel errors, common limits, and a few concurrency helpers.
//
// # Invariants
//
//   - An Env does not change after NewEnv, except that its latches are set and it is stopped.
//     Neither can be undone.
//   - Signal.Notify and Latch.Set never block, and Halt blocks only to log. The goroutine that applies entries may
//     therefore call them.
//   - ParallelMap and AtLeastN return only after all their goroutines have exited.
package base
