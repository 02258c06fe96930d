// Package base has what all parts of a node share: who the node is, its clock and log, the stages
// of its life, the errors that callers branch on, limits that two parts must agree on, and a few
// ways to wait.
//
// # Invariants
//
//   - An Env does not change after NewEnv, except that its latches are set and it is stopped.
//     Neither can be undone.
//   - Poke and Set never block, and Halt only logs. So the goroutine that applies entries may call them.
//   - Each and Agree return only when all their goroutines have ended.
package base
