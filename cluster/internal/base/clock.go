package base

import (
	"time"

	"moniker/fsm/id"
)

// Clock is where a node reads the time. Timers come from package time. They only decide
// when the node checks something, so a wrong timer cannot break a promise.
type Clock interface {
	Now() time.Time      // wall clock, to show to users, and for retention
	Mono() time.Duration // monotonic; may stop while the machine sleeps
	Boot() time.Duration // monotonic; includes the time that the machine sleeps
}

// Duration converts a span of cluster time.
func Duration(d id.Duration) time.Duration { return time.Duration(d) * time.Microsecond }

// Span converts a duration to a span of cluster time.
func Span(d time.Duration) id.Duration { return id.Duration(d / time.Microsecond) }
