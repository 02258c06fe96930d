package scheduler

import "time"

// All long scans on a node share a rate limit of scanRate steps per second, with a burst of scanBurst steps. A step
// reads about 10,000 messages.
const (
	scanRate  = 4
	scanBurst = 10
)

// ReserveScanStep reserves the next step of a long history scan and returns the time at which the step may start.
// Scans have their own rate limit, because one step lasts many scheduler rounds. With only a per-round quota, the
// steps of many users would overlap and occupy all cores.
func (s *Scheduler) ReserveScanStep() time.Time { return time.Now().Add(s.scans.Reserve().Delay()) }
