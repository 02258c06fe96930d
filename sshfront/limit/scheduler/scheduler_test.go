package scheduler

import (
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestSchedulerPassWakesFullQuotaOfEachWorkClass(t *testing.T) {
	const cores = 3
	s := &Scheduler{running: true} // the test runs the rounds itself
	var woken [numClasses]int
	for c := range numClasses {
		s.Wake(c, SharedQueue, slices.Repeat([]func(){func() { woken[c]++ }}, 1000)...)
	}
	round, _ := s.nextRound(cores)
	for _, wake := range slices.Concat(round...) {
		wake()
	}
	for c, n := range woken {
		if n == 0 || n != cores*quota[c] {
			t.Errorf("a round wakes %d of class %d", n, c)
		}
	}
}

func TestQueuesAreFIFOAndServedRoundRobin(t *testing.T) {
	var qs queueSet
	order := ""
	for _, name := range []string{"abcdefg", "12", "X"} {
		for _, letter := range name {
			qs.add(name, []func(){func() { order += string(letter) }})
		}
	}
	for !qs.isEmpty() {
		for _, wake := range slices.Concat(qs.dequeue(nil, 2)...) {
			wake()
		}
		order += " "
	}
	if order != "ab 12 Xc de fg " || len(qs.byName) > 0 {
		t.Errorf("the rounds are %q, and %d queues are left", order, len(qs.byName))
	}
}

func TestQueueDoesNotWriteToCallersSlice(t *testing.T) {
	var qs queueSet
	kept := []func(){func() {}, nil}
	qs.add("a", kept[:1])
	qs.add("a", []func(){func() {}})
	if kept[1] != nil {
		t.Error("the queue has appended to the caller's slice")
	}
}

// Each woken goroutine blocks forever, like the goroutine of a stuck client. All of them must run, but only a few may
// be runnable at once.
func TestMassWakeUpKeepsRunQueueShort(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	for _, c := range []Class{Events, Login} {
		synctest.Test(t, func(t *testing.T) {
			const crowd = 3000
			var runnable, ran atomic.Int64
			var longest int64
			wake := func() {
				longest = max(longest, runnable.Add(1))
				go func() {
					runnable.Add(-1)
					ran.Add(1)
					<-t.Context().Done()
				}()
			}
			s := New()
			s.Wake(c, SharedQueue, slices.Repeat([]func(){wake}, crowd)...)
			synctest.Wait()
			if ran.Load() != crowd || longest > crowd/10 || s.running {
				t.Errorf("class %d: %d have run, %d were runnable at once, and the scheduler runs: %v", c, ran.Load(), longest, s.running)
			}
		})
	}
}

func TestBurstOfWaitersDoesNotStarveLaterGoroutine(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	synctest.Test(t, func(t *testing.T) {
		const crowd = 200
		s := New()
		var arrived, passed, early atomic.Int64
		for range crowd {
			go func() {
				if arrived.Add(1) == crowd {
					early.Store(passed.Load())
				}
				s.Wait(Login, SharedQueue)
				passed.Add(1)
			}()
		}
		synctest.Wait()
		if early.Load() > crowd/4 || passed.Load() != crowd {
			t.Errorf("%d have passed before the last goroutine ran, and %d in all", early.Load(), passed.Load())
		}
	})
}

func TestNoWakeUpIsLostAcrossSchedulerRestarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // synctest fails the test if a goroutine stays blocked
		s := New()
		var all sync.WaitGroup
		for i := range 20 {
			all.Go(func() {
				for range 20 * i {
					s.Wait(Class(i)%numClasses, SharedQueue)
				}
			})
		}
		all.Wait()
	})
}

func TestHistoryScansAreRateLimitedAfterBurst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := New()
		for step := 1; step <= 2*scanBurst; step++ {
			want := time.Duration(max(step-scanBurst, 0)) * time.Second / scanRate
			if got := time.Until(s.ReserveScanStep()); got != want {
				t.Errorf("step %d is due in %v, and not in %v", step, got, want)
			}
		}
	})
}
