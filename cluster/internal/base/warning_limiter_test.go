package base

import (
	"testing"
	"time"
)

func TestWarningLimiterSuppressesRepeatedWarnings(t *testing.T) {
	var x WarningLimiter
	now := time.Minute
	for _, step := range []struct {
		after         time.Duration
		changed, want bool
	}{
		{0, false, true}, {time.Minute, false, false}, {time.Minute, true, false}, {time.Hour, false, false},
		{0, true, true}, {23 * time.Hour, false, false}, {time.Hour, false, true},
	} {
		now += step.after
		if got := x.ShouldWarn(now, step.changed); got != step.want {
			t.Errorf("at %v, changed %v: logged %v", now, step.changed, got)
		}
	}
	if !x.ShouldLogRecovery() || x.ShouldLogRecovery() {
		t.Error("the end is not logged once")
	}
	if x.ShouldWarn(now+time.Minute, false) || x.ShouldLogRecovery() || !x.ShouldWarn(now+time.Hour, false) {
		t.Error("a trouble that comes and goes is logged each time")
	}
}
