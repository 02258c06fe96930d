package base

import "time"

const (
	remindEvery = 24 * time.Hour // while a trouble lasts
	warnAgain   = time.Hour      // at the earliest, when it is back or has another cause
)

// Trouble is something that is logged rarely, however often it comes and goes.
type Trouble struct {
	on       bool          // it was logged, and not that it is over
	loggedAt time.Duration // boot clock of the last warning; zero if there was none
}

// Begins reports whether to log the trouble now. changed means that its cause is another one.
func (t *Trouble) Begins(now time.Duration, changed bool) bool {
	since := now - t.loggedAt
	if t.loggedAt != 0 && since < remindEvery && (since < warnAgain || (t.on && !changed)) {
		return false
	}
	t.on, t.loggedAt = true, now
	return true
}

// Ends reports whether to log that the trouble is over.
func (t *Trouble) Ends() bool {
	was := t.on
	t.on = false
	return was
}
