// Package realtime contains the cluster tests that cannot run in virtual time. CI runs test/sim at the lowest CPU
// priority, but must not do so for this package, because these tests have real deadlines.
package realtime
