// Package fsmtime converts between the times of the state machine, which count microseconds, and the types of package
// time. The state machine cannot offer these conversions, because it must not import a package that has a clock.
package fsmtime

import (
	"time"

	"moniker/fsm/id"
)

// ToTime returns a wall-clock reading as a time in the local zone.
func ToTime(w id.Wall) time.Time { return time.UnixMicro(int64(w)) }

// FromTime returns t as a wall-clock reading, truncated to microseconds.
func FromTime(t time.Time) id.Wall { return id.Wall(t.UnixMicro()) }

// ToDuration returns a duration of cluster time as a time.Duration.
func ToDuration(d id.Duration) time.Duration { return time.Duration(d) * time.Microsecond }

// FromDuration returns d as a duration of cluster time, truncated to microseconds.
func FromDuration(d time.Duration) id.Duration { return id.Duration(d / time.Microsecond) }
