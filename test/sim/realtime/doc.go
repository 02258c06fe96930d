// Package realtime has the scenarios of test/sim that cannot run in virtual time. They have real
// deadlines, so CI must not run them at the lowest priority, as it does with test/sim.
package realtime
