package base

import (
	"time"

	"golang.org/x/sys/unix"
)

type systemClock struct{ start time.Time }

// SystemClock returns the machine's clock.
func SystemClock() Clock { return systemClock{time.Now()} }

func (systemClock) Now() time.Time        { return time.Now() }
func (c systemClock) Mono() time.Duration { return time.Since(c.start) }

// Boot reads CLOCK_BOOTTIME, which keeps counting while the machine sleeps. Go's monotonic clock does not, so a
// laptop that relied on it would consider its lease still valid after waking up.
func (c systemClock) Boot() time.Duration {
	var ts unix.Timespec
	if unix.ClockGettime(unix.CLOCK_BOOTTIME, &ts) != nil {
		return c.Mono()
	}
	return time.Duration(ts.Nano())
}
