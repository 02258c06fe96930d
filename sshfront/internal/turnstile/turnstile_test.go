package turnstile

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
)

func TestFewPassAndTheNewestMostlyGoesFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var gate Turnstile
		var order []int
		for i := range width + 8 {
			go func() { gate.enter(); order = append(order, i-width) }()
			synctest.Wait()
		}
		if len(order) != width {
			t.Fatalf("%d pass at a time", len(order))
		}
		order = nil
		for range 8 {
			gate.leave()
			synctest.Wait()
		}
		if want := []int{0, 7, 6, 5, 1, 4, 3, 2}; !slices.Equal(order, want) {
			t.Errorf("they pass in the order %v, and not %v", order, want)
		}
	})
}

func TestACrowdPassesAndLeavesNothingBehind(t *testing.T) {
	var gate Turnstile
	var crowd sync.WaitGroup
	for range 1000 {
		crowd.Go(gate.Pass)
	}
	crowd.Wait()
	if gate.passing != 0 || gate.waiting != nil {
		t.Errorf("%d still pass, and %d wait", gate.passing, len(gate.waiting))
	}
}
