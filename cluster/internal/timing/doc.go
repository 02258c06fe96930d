// Package timing derives timeouts from the nodes' disk write latencies and round-trip times. It does no I/O and reads
// no clock. Other components supply the measurements.
//
// The timeouts are short while a majority is fast, so that a failed leader is replaced quickly. They grow when a
// majority is far away or has slow disks, because elections would otherwise never succeed and leaders would keep
// being deposed. No configuration is needed.
//
// The inputs are the median of the last nine writes and the shortest of the last nine round trips, so a brief stall
// does not lengthen the timeouts. Leaders and followers wait for each other at least half as long as an election may
// take. If stalls make elections fail, raftguard.TimeoutTuner lengthens raft's timeouts further.
//
// # Invariants
//
//   - Each node computes its own timeouts from the fastest majority, so one slow node does not delay the others.
//   - AdjustTimeout never shortens a timeout, and never extends it beyond 10 s.
//   - Safety does not depend on any timeout. Wrong measurements only cause delays.
package timing
