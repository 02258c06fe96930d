package retention

import (
	"slices"

	"moniker/fsm/archival"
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

// margin is the part of retention.bytes that is freed beyond the limit, so that a full archive does not
// need an erasure every minute.
const margin = 100

// share returns how many bytes each place may keep, so that the largest places lose first. It reports false
// if all fit into limit.
func share(places []archival.Usage, limit int64) (most int64, over bool) {
	sizes, total := make([]int64, len(places)), int64(0)
	for i, u := range places {
		sizes[i], total = u.Bytes, total+u.Bytes
	}
	if total <= limit {
		return 0, false
	}
	slices.Sort(sizes)
	left := limit - limit/margin
	for i, size := range sizes {
		most = left / int64(len(sizes)-i)
		if size > most {
			break
		}
		left -= size
	}
	return most, true
}
