package scheduler

import "time"

// All long searches of a node together take scanRate steps a second, after scanBurst without a pause. A step reads
// about 10,000 messages.
const (
	scanRate  = 4
	scanBurst = 10
)

// NextScan reserves the next step of a search through many messages, and returns its time. A step outlasts many
// rounds, so a quota would not keep the users who return on one morning from taking all cores.
func (s *Scheduler) NextScan() time.Time { return time.Now().Add(s.scans.Reserve().Delay()) }
