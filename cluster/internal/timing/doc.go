// Package timing derives time-outs from how long the nodes take to write to their disks and to
// answer each other. It does no I/O and reads no clock: other parts give it their measurements.
//
// The time-outs are short while a majority is fast, so that a dead leader is replaced quickly. Where
// a majority is far away or has slow disks they are longer, because no election would succeed
// otherwise, and no leader would last. There is nothing to configure.
//
// # Invariants
//
//   - Each node decides for itself, by what a majority needs, so one slow node delays no other.
//   - Stretch never shortens a limit, and lengthens it to 10 s at most.
//   - Safety depends on no time-out. Wrong measurements cost only time.
package timing
