// Package schedulertest lets tests stall a scheduler, to simulate a node that is short of CPU time.
package schedulertest

import "moniker/sshfront/limit/scheduler"

// Stall blocks the scheduler until resume is called.
func Stall(s *scheduler.Scheduler) (resume func()) {
	stalled, resumed := make(chan struct{}), make(chan struct{})
	s.Wake(scheduler.Events, scheduler.SharedQueue, func() {
		close(stalled)
		<-resumed
	})
	<-stalled
	return func() { close(resumed) }
}
