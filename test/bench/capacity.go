package main

import (
	"fmt"
	"math"
	"os"
	"time"
)

const (
	maxDelay = 250 * time.Millisecond // a server sustains a rate if its p99 is below this

	firstRate         = 25  // messages a second at which a search begins without an earlier result
	capacityPrecision = 1.1 // ratio of the lowest failed rate to the result at which a search ends
	maxRateFactor     = 2   // largest ratio of two successive rates, because an overloaded server may drop its users
)

// searchCapacity returns the highest rate up to limit that the server sustains, or zero if it sustains none. It raises or
// lowers the rate until it has both a success and a failure, and then bisects. If the result of an earlier search is
// not zero, the search begins there and with small steps.
func searchCapacity(earlier, limit int, sustains func(perSecond int) bool) int {
	rate, factor := firstRate, float64(maxRateFactor)
	if earlier > 0 {
		rate, factor = earlier, capacityPrecision
	}
	good, bad := 0, 0
	for rate = min(rate, limit); ; factor = min(factor*factor, maxRateFactor) {
		if sustains(rate) {
			good = rate
		} else {
			bad = rate
		}
		switch {
		case good == limit || (bad > 0 && bad <= max(good+1, int(float64(good)*capacityPrecision))):
			return good
		case bad == 0:
			rate = min(max(good+1, int(float64(good)*factor)), limit)
		case good == 0:
			rate = min(bad-1, int(math.Ceil(float64(bad)/factor)))
		default:
			rate = max(good+1, int(math.Sqrt(float64(good*bad))))
		}
	}
}

// sustains posts at a rate, and reports whether every delivery arrives and the p99 is below maxDelay. It stops posting
// as soon as too many deliveries are late.
func (c *conversation) sustains(perSecond int, duration time.Duration) bool {
	probes := 0
	for listener := range c.pool.keyboards {
		if c.isProbe(listener) {
			probes++
		}
	}
	allowedLate := messageCount(perSecond, duration) * probes / 100
	began := time.Now()
	c.talk(perSecond, duration, func(r round) bool { return r.late > allowedLate })
	keptRate := time.Since(began) < duration+maxDelay // starved clients post fewer messages a second
	r := c.endRound()
	p99 := percentile(r.delays, 99)
	ok := keptRate && r.lost == 0 && p99 < maxDelay
	fmt.Fprintf(os.Stderr, "\t\t%d lines a second: p99 %.0f ms, %d lost, sustained: %t\n", perSecond, millis(p99), r.lost, ok)
	return ok
}
