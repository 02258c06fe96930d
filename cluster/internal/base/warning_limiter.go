package base

import "time"

const (
	reminderInterval   = 24 * time.Hour // time between warnings while a problem persists
	minWarningInterval = time.Hour      // min time between warnings when a problem recurs or its cause changes
)

// WarningLimiter rate-limits the log warnings about one problem, even if the problem flaps.
type WarningLimiter struct {
	active   bool          // a warning was logged, and the recovery has not been logged yet
	loggedAt time.Duration // time of the last warning on the boot clock; zero if there was none
}

// ShouldWarn reports whether the caller should log a warning now, and if so records the warning. causeChanged means
// that the problem has a different cause than before.
func (l *WarningLimiter) ShouldWarn(now time.Duration, causeChanged bool) bool {
	since := now - l.loggedAt
	if l.loggedAt != 0 && since < reminderInterval && (since < minWarningInterval || (l.active && !causeChanged)) {
		return false
	}
	l.active, l.loggedAt = true, now
	return true
}

// ShouldLogRecovery marks the problem as resolved and reports whether the caller should log the recovery.
func (l *WarningLimiter) ShouldLogRecovery() bool {
	was := l.active
	l.active = false
	return was
}
