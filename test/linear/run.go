package linear

import (
	"fmt"
	"runtime/debug"
	"testing"
	"testing/synctest"
	"time"
)

// Run executes a plan in its own synctest bubble and returns the recorded history, which can be passed to Check.
func Run(t *testing.T, p Plan) (h *History) {
	defer func() {
		if r := recover(); r != nil {
			panic(fmt.Sprintf("seed %d: %v\n%s", p.Seed, r, debug.Stack()))
		}
	}()
	synctest.Test(t, func(t *testing.T) { h = runPlan(t, p) })
	return h
}

// pause sleeps in virtual time. It must be called inside a synctest bubble.
func pause(d time.Duration) { time.Sleep(d) }
