package main

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestCapacitySearchEndsWithinATenthOfTheCapacity(t *testing.T) {
	for _, limit := range []int{5, 500, 1_000_000} {
		for _, earlier := range []int{0, 1, 30, 400, 2000} {
			for capacity := range 1500 {
				var tried []int
				good := 0
				got := searchCapacity(earlier, limit, func(rate int) bool {
					if rate < 1 || rate > limit || slices.Contains(tried, rate) || (good > 0 && rate > maxRateFactor*good) || len(tried) > 20 {
						t.Fatalf("capacity %d, limit %d, earlier %d: tried %d after %v", capacity, limit, earlier, rate, tried)
					}
					tried = append(tried, rate)
					if rate <= capacity {
						good = rate
					}
					return rate <= capacity
				})
				if want := min(capacity, limit); got > want || float64(got)*capacityPrecision < float64(want) {
					t.Fatalf("capacity %d, limit %d, earlier %d: got %d after %v", capacity, limit, earlier, got, tried)
				}
			}
		}
	}
}

func TestCapacitySearchConfirmsEarlierResultInTwoSteps(t *testing.T) {
	var tried []int
	got := searchCapacity(200, 500, func(rate int) bool {
		tried = append(tried, rate)
		return rate <= 205
	})
	if got != 200 || !slices.Equal(tried, []int{200, 220}) {
		t.Errorf("got %d after %v", got, tried)
	}
}

func TestRateIsSustainedOnlyWithoutLateOrLostDeliveries(t *testing.T) {
	const ms = time.Millisecond
	for name, test := range map[string]struct {
		listeners []time.Duration
		want      bool
		took      time.Duration
	}{
		"in time":                  {[]time.Duration{ms, ms, maxDelay - ms}, true, 4 * time.Second},
		"late, which ends the try": {[]time.Duration{ms, ms, maxDelay}, false, time.Second},
		"lost":                     {[]time.Duration{ms, ms, -1}, false, 4*time.Second + lossTimeout},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			got := fakeConversation(test.listeners).sustains(10, 4*time.Second)
			if took := time.Since(began).Round(time.Second); got != test.want || took != test.took {
				t.Errorf("%s: %t after %s", name, got, took)
			}
		})
	}
}
