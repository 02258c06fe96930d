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

// Boot reads CLOCK_BOOTTIME, which keeps counting while the machine sleeps. Go's monotonic clock stops during sleep,
// so a node that used the monotonic clock would wake up believing that its lease is still valid.
func (c systemClock) Boot() time.Duration {
	var ts unix.Timespec
	if unix.ClockGettime(unix.CLOCK_BOOTTIME, &ts) != nil {
		return c.Mono()
	}
	return time.Duration(ts.Nano())
}
