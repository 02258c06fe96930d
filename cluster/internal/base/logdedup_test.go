package base

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
)

func TestRepeatedMessageIsLoggedOnceInTenSeconds(t *testing.T) {
	clock := new(testClock)
	var out bytes.Buffer
	l := NewDedupLog(hclog.New(&hclog.LoggerOptions{Output: &out, Level: hclog.Info, DisableTime: true}), clock)
	lines := func() []string {
		defer out.Reset()
		return strings.Split(strings.TrimSpace(out.String()), "\n")
	}
	for i := range 5 {
		l.Warn("failed to contact", "try", i)
		l.Named("x").With("k", "v").Warn("failed to contact", "try", i)
	}
	l.Error("failed to contact") // another level
	l.Debug("not at this level")
	l.Info("leading")
	if got := lines(); len(got) != 3 || !strings.Contains(got[0], "try=0") || !strings.Contains(got[2], "leading") {
		t.Errorf("%q", got)
	}
	clock.at += dedupTime - 1
	l.Warn("failed to contact")
	clock.at += 1
	args := make([]any, 0, 10)
	l.Warn("failed to contact", append(args, "try", 11)...)
	if got := lines(); len(got) != 1 || !strings.Contains(got[0], `try=11`) || !strings.Contains(got[0], `dropped=10`) {
		t.Errorf("%q", got)
	}
	clock.at += dedupTime
	l.Warn("failed to contact")
	if got := lines(); len(got) != 1 || strings.Contains(got[0], "dropped") {
		t.Errorf("%q", got)
	}
}

func TestDedupLogIsBounded(t *testing.T) {
	l := NewDedupLog(hclog.NewNullLogger(), new(testClock)).(dedupLog)
	for i := range 10 * maxMessages {
		l.Log(hclog.Error, fmt.Sprint(i))
	}
	if got := len(l.history.messages); got > maxMessages {
		t.Errorf("%d texts are remembered", got)
	}
}

type testClock struct {
	Clock
	at time.Duration
}

func (c *testClock) Mono() time.Duration { return c.at }
