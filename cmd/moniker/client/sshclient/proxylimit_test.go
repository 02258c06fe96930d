package sshclient

import (
	"io"
	"testing"
	"testing/synctest"
	"time"
)

func TestProxyLimiterThrottlesStartsAndBacksOffAfterDenials(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, began := newProxyLimiter(), time.Now()
		for range startBurst + 3 {
			must(t, p.wait(t.Context()))
		}
		if took := time.Since(began); took != 3*startInterval {
			t.Fatalf("three starts after the burst took %s", took)
		}
		for range 2 {
			for _, seconds := range []time.Duration{15, 30, 60, 120, 240, 480, 600, 600} {
				began = time.Now()
				p.recordLoginFailure(io.EOF)
				p.recordLoginFailure(io.EOF)
				for p.wait(t.Context()) == io.EOF {
				}
				if late := time.Since(began) - seconds*time.Second; late < 0 || late > startInterval {
					t.Errorf("a backoff of %d s took %s", seconds, time.Since(began))
				}
			}
			p.resetBackoff()
		}
	})
}
