// Package schedulertest lets a test hold a scheduler up, as a node does that is short of processor time.
package schedulertest

import "moniker/sshfront/internal/scheduler"

// Stall makes s wake nothing until resume is called.
func Stall(s *scheduler.Scheduler) (resume func()) {
	stalled, resumed := make(chan struct{}), make(chan struct{})
	s.Wake(scheduler.Events, scheduler.Shared, func() {
		close(stalled)
		<-resumed
	})
	<-stalled
	return func() { close(resumed) }
}
