package rig

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestPollingSpendsAQuarterOfItsTimeCheckingTheCondition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		calls := 0
		if WaitUntil(10*time.Second, func() bool { calls++; time.Sleep(50 * time.Millisecond); return false }) || calls < 50 || calls > 52 {
			t.Errorf("%d calls of 50 ms in 10 s", calls)
		}
	})
}

func TestPollingRechecksConditionAfterDeadline(t *testing.T) {
	for name, holds := range map[string]func(time.Duration, func() bool) bool{
		"WaitUntil":             WaitUntil,
		"WaitUntilWithInterval": func(within time.Duration, ok func() bool) bool { return WaitUntilWithInterval(within, time.Hour, ok) },
	} {
		synctest.Test(t, func(t *testing.T) {
			calls := 0
			if !holds(time.Second, func() bool { calls++; time.Sleep(time.Minute); return calls > 1 }) {
				t.Errorf("%s gave up after a call that began before the deadline", name)
			}
		})
	}
}
