package retention

import (
	"slices"
	"time"

	"moniker/fsm/id"
)

const (
	// clockTolerance is how far a timestamp may be out of order or in the future and still be trusted.
	clockTolerance = id.Wall(id.Minute)
	// minValidTimestamp is the start of 1999. An earlier timestamp comes from a clock that was never set.
	minValidTimestamp = id.Wall(915_148_800 * id.Second)
)

// majorityTime returns the latest time that more than half of the clocks have reached. The result is capped at stamp,
// the leader's newest timestamp, because new messages would otherwise expire immediately if the leader's clock is
// behind. known is false if there are fewer clocks than a majority of the voters.
func majorityTime(clocks []id.Wall, voters int, stamp id.Wall) (now id.Wall, known bool) {
	if len(clocks) <= voters/2 {
		return 0, false
	}
	return min(slices.Sorted(slices.Values(clocks))[(len(clocks)-1)/2], stamp), true
}

// ageScanner finds the low watermark for a retention period. It is fed messages in id order.
//
// Message ids give the true order, whereas timestamps come from the clocks of different leaders. A timestamp is not
// trusted if it is implausibly old, in the future, or earlier than a preceding timestamp. A message with such a
// timestamp expires together with the next message that has a trusted timestamp. Where timestamps jump backward, the
// last message before the jump is kept just as long, so that later passes can still see the jump.
type ageScanner struct {
	now, cutoff id.Wall

	latest    id.Wall  // the latest trusted timestamp
	confirmed id.Event // the newest message that has certainly expired
	tentative id.Event // the newest message that has expired, assuming that the next message does not have an earlier timestamp
}

// add processes the next message. It returns false once later messages cannot change the result.
func (a *ageScanner) add(at id.Event, stamp id.Wall) (more bool) {
	switch {
	case stamp < minValidTimestamp || stamp > a.now+clockTolerance:
	case stamp < a.latest-clockTolerance:
		a.tentative = a.confirmed
	case stamp >= a.cutoff:
		return false
	default:
		a.confirmed = a.tentative
		a.tentative = at
		a.latest = max(a.latest, stamp)
	}
	return true
}

// lowWatermark returns the newest message that has expired, or zero.
func (a *ageScanner) lowWatermark() id.Event { return a.tentative }

// clockJumpDelay is how long a forward clock jump is ignored on a single node, which gives the operator time to
// correct the clock.
const clockJumpDelay = 24 * time.Hour

// steadyClock is the wall clock for a node that has no peers to compare with. It accepts a forward jump only after
// the jump has persisted for clockJumpDelay.
type steadyClock struct {
	booted  id.Wall       // wall clock minus boot clock at the last trusted reading
	trusted time.Duration // boot clock at the last trusted reading
}

func newSteadyClock(wall id.Wall, boot time.Duration) steadyClock {
	return steadyClock{booted: wall - id.Wall(boot.Microseconds()), trusted: boot}
}

// read returns the time that retention should use, given the current wall clock and boot clock readings.
func (c *steadyClock) read(wall id.Wall, boot time.Duration) id.Wall {
	expected := c.booted + id.Wall(boot.Microseconds())
	if wall > expected+clockTolerance && boot-c.trusted < clockJumpDelay {
		return expected
	}
	*c = newSteadyClock(wall, boot)
	return wall
}
