//go:build !linux

package base

import "time"

type systemClock struct{ start time.Time }

// SystemClock returns the machine's clock. Outside of Linux, Boot does not include the
// time that the machine sleeps. After a sleep, the node learns from the log that its lease
// has ended.
func SystemClock() Clock { return systemClock{time.Now()} }

func (systemClock) Now() time.Time        { return time.Now() }
func (c systemClock) Mono() time.Duration { return time.Since(c.start) }
func (c systemClock) Boot() time.Duration { return time.Since(c.start) }
