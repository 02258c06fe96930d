package session

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
)

func TestBlockedFunctionsDoNotDelayWorkerPool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var pool workerPool
		var ran atomic.Int64
		unblock := make(chan struct{})
		defer close(unblock)
		for range 500 {
			pool.submit(func() { <-unblock })
			pool.submit(func() { ran.Add(1) })
		}
		synctest.Wait()
		if ran.Load() != 500 {
			t.Errorf("%d of 500 functions ran", ran.Load())
		}
	})
}

func TestIterationsNeverOverlapAndMissNoWakeUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var running atomic.Bool
		handled := 0 // The race detector checks that each iteration happens before the next.
		b := &inbox{workers: new(workerPool)}
		b.iterate = func() {
			wakeUps := b.wakeUps.Load()
			if running.Swap(true) {
				t.Error("two iterations overlap")
			}
			b.runCallbacks()
			running.Store(false)
			b.acknowledge(wakeUps)
		}
		var posters sync.WaitGroup
		for range 8 {
			posters.Go(func() {
				for range 1000 {
					b.post(func() { handled++ })
				}
			})
		}
		posters.Wait()
		synctest.Wait()
		if handled != 8000 {
			t.Errorf("%d of 8000 callbacks ran", handled)
		}
	})
}
