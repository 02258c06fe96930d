package retention

import (
	"slices"
	"time"

	"moniker/fsm/id"
)

const (
	// slack is how far stamps may be out of order, or ahead of the present, and still count as right.
	slack = id.Wall(id.Minute)
	// earliest is the beginning of 1999. An earlier stamp is from a clock that was never set.
	earliest = id.Wall(915_148_800 * id.Second)
)

// present returns the latest time that more than half of the clocks have reached, and the leader's newest stamp
// too, because the messages of a leader whose clock is behind would expire at once. It reports false if the clocks
// are fewer than a majority of the voters.
func present(clocks []id.Wall, voters int, stamp id.Wall) (now id.Wall, known bool) {
	if len(clocks) <= voters/2 {
		return 0, false
	}
	return min(slices.Sorted(slices.Values(clocks))[(len(clocks)-1)/2], stamp), true
}

// ageing finds the floor of an age in messages that it is shown in their order.
//
// Ids have the true order, and stamps are those of changing leaders. A stamp that is absurd, in the
// future, or before an earlier one says nothing about its message. That message expires with the next one
// whose stamp is right, because it is older than that. The message before a step back stays as long,
// so that the next look sees the step, too.
type ageing struct {
	now, cutoff id.Wall

	latest id.Wall  // of the stamps that count
	sure   id.Event // has expired
	last   id.Event // has expired, unless the next stamp steps back
}

// add takes the next message. It reports false when later ones cannot matter.
func (a *ageing) add(at id.Event, stamp id.Wall) (more bool) {
	switch {
	case stamp < earliest || stamp > a.now+slack:
	case stamp < a.latest-slack:
		a.last = a.sure
	case stamp >= a.cutoff:
		return false
	default:
		a.sure = a.last
		a.last = at
		a.latest = max(a.latest, stamp)
	}
	return true
}

// floor returns the newest message that has expired, or zero.
func (a *ageing) floor() id.Event { return a.last }

// distrustJump is how long the operator of a single node has to correct a clock that has jumped ahead.
const distrustJump = 24 * time.Hour

// steadyClock is the wall clock of a node that has no other one to compare with. It follows a jump ahead only
// when that has lasted for distrustJump.
type steadyClock struct {
	booted  id.Wall       // the wall clock minus the boot clock, when it was last trusted
	trusted time.Duration // the boot clock then
}

func newSteadyClock(wall id.Wall, boot time.Duration) steadyClock {
	return steadyClock{booted: wall - id.Wall(boot.Microseconds()), trusted: boot}
}

// read takes the present readings of both clocks, and returns the time to go by.
func (c *steadyClock) read(wall id.Wall, boot time.Duration) id.Wall {
	expected := c.booted + id.Wall(boot.Microseconds())
	if wall > expected+slack && boot-c.trusted < distrustJump {
		return expected
	}
	*c = newSteadyClock(wall, boot)
	return wall
}
