package base

import (
	"time"

	"moniker/fsm/id"
)

// Clock is a node's source of time. Timers come from package time instead. They only determine when the node runs a
// check, so an inaccurate timer cannot violate a guarantee.
type Clock interface {
	Now() time.Time      // wall clock time, used for display and for retention
	Mono() time.Duration // monotonic; may stop while the machine sleeps
	Boot() time.Duration // monotonic; includes the time that the machine sleeps
}

// Duration converts a duration in cluster time to a time.Duration.
func Duration(d id.Duration) time.Duration { return time.Duration(d) * time.Microsecond }

// ClusterDuration converts a time.Duration to a duration in cluster time.
func ClusterDuration(d time.Duration) id.Duration { return id.Duration(d / time.Microsecond) }

// WallTime reads the wall clock in the unit of the state machine.
func WallTime(c Clock) id.Wall { return id.Wall(c.Now().UnixMicro()) }
